import type { ClusterPort } from "../../../src/ports/cluster-port.ts";

/** Wraps one request. If it neither calls `send` nor throws, the request is sent afterwards. */
type Interceptor = (send: () => Promise<unknown>) => Promise<unknown>;

/** Counts the requests of a cluster port, and intercepts one of them. */
export interface NumberedRequests {
  readonly wrap: (cluster: ClusterPort) => ClusterPort;
  /** Restarts the count at 0, and intercepts the request with this number once. */
  arm(requestNumber: number, interceptor: Interceptor): void;
  /** Whether the intercepted request has been made. */
  hasIntercepted(): boolean;
  /** Fails all further requests, as if the process had been killed. */
  kill(): void;
}

/** Thrown to simulate that the process was killed. */
export class Killed extends Error {
  override readonly name = "Killed";
}

export function numberRequests(): NumberedRequests {
  let pendingInterception:
    | { readonly requestNumber: number; readonly interceptor: Interceptor }
    | undefined;
  let nextRequestNumber = 0;
  let isKilled = false;
  async function intercept<Result>(send: () => Promise<Result>): Promise<Result> {
    if (isKilled) throw new Killed();
    const number = nextRequestNumber;
    nextRequestNumber += 1;
    if (pendingInterception?.requestNumber !== number) return send();
    const { interceptor } = pendingInterception;
    pendingInterception = undefined;
    let response: { readonly value: Result } | undefined;
    await interceptor(async () => {
      response = { value: await send() };
    });
    return response === undefined ? send() : response.value;
  }
  return {
    wrap: (cluster) => wrapRequests(cluster, intercept),
    arm(requestNumber, interceptor) {
      pendingInterception = { requestNumber, interceptor };
      nextRequestNumber = 0;
    },
    hasIntercepted: () => pendingInterception === undefined,
    kill() {
      isKilled = true;
    },
  };
}

type SendRequest = <Result>(send: () => Promise<Result>) => Promise<Result>;

function wrapRequests(cluster: ClusterPort, intercept: SendRequest): ClusterPort {
  return {
    // Not counted, because discovery is usually cached.
    findKind: async (kind) => cluster.findKind(kind),
    read: async (ref) => intercept(async () => cluster.read(ref)),
    readMany: async (...args) => intercept(async () => cluster.readMany(...args)),
    list: async (selection) => intercept(async () => cluster.list(selection)),
    readCapabilities: async (isFresh) => cluster.readCapabilities(isFresh),
    findKindsOf: async (...args) => intercept(async () => cluster.findKindsOf(...args)),
    apply: async (request) => intercept(async () => cluster.apply(request)),
    create: async (request) => intercept(async () => cluster.create(request)),
    dryRunCreate: async (request) => intercept(async () => cluster.dryRunCreate(request)),
    patchMetadata: async (request) => intercept(async () => cluster.patchMetadata(request)),
    delete: async (request) => intercept(async () => cluster.delete(request)),
    watch: (selection, onChange) => cluster.watch(selection, onChange),
    recordEvent: async (event) => intercept(async () => cluster.recordEvent(event)),
    requestCounts: () => cluster.requestCounts(),
    close: async () => cluster.close(),
  };
}
