import type { ClusterPort } from "../../../src/ports/cluster-port.ts";

/** Replaces one request. It may call `send`, and may throw. */
type Interceptor = (send: () => Promise<unknown>) => Promise<unknown>;

/** Counts the requests of a cluster port, and intercepts one of them. */
export interface NumberedRequests {
  readonly wrap: (cluster: ClusterPort) => ClusterPort;
  /** Restarts the count at 0, and intercepts request number `at` once. */
  arm(at: number, deed: Interceptor): void;
  /** Whether the intercepted request has been made. */
  hasCome(): boolean;
  /** Fails all further requests, as if the process had been killed. */
  cut(): void;
}

/** Thrown to simulate that the process was killed. */
export class Killed extends Error {
  override readonly name = "Killed";
}

export function numberRequests(): NumberedRequests {
  let armed: { readonly at: number; readonly deed: Interceptor } | undefined;
  let next = 0;
  let isCut = false;
  async function pass<Answer>(send: () => Promise<Answer>): Promise<Answer> {
    if (isCut) throw new Killed();
    const number = next;
    next += 1;
    if (armed?.at !== number) return send();
    const { deed } = armed;
    armed = undefined;
    let answer: { readonly value: Answer } | undefined;
    await deed(async () => {
      answer = { value: await send() };
    });
    return answer === undefined ? send() : answer.value;
  }
  return {
    wrap: (cluster) => numbered(cluster, pass),
    arm(at, deed) {
      armed = { at, deed };
      next = 0;
    },
    hasCome: () => armed === undefined,
    cut() {
      isCut = true;
    },
  };
}

type Pass = <Answer>(send: () => Promise<Answer>) => Promise<Answer>;

function numbered(cluster: ClusterPort, pass: Pass): ClusterPort {
  return {
    // Not counted, because discovery is usually cached.
    findKind: async (kind) => cluster.findKind(kind),
    read: async (ref) => pass(async () => cluster.read(ref)),
    readMany: async (refs) => pass(async () => cluster.readMany(refs)),
    list: async (selection) => pass(async () => cluster.list(selection)),
    readCapabilities: async (isFresh) => cluster.readCapabilities(isFresh),
    findKindsOf: async (labelSelector, group) =>
      pass(async () => cluster.findKindsOf(labelSelector, group)),
    apply: async (request) => pass(async () => cluster.apply(request)),
    create: async (request) => pass(async () => cluster.create(request)),
    probeCreate: async (request) => pass(async () => cluster.probeCreate(request)),
    patchOwnership: async (request) => pass(async () => cluster.patchOwnership(request)),
    delete: async (request) => pass(async () => cluster.delete(request)),
    watch: (selection, onChange) => cluster.watch(selection, onChange),
    recordEvent: async (event) => pass(async () => cluster.recordEvent(event)),
    requestCounts: () => cluster.requestCounts(),
    close: async () => cluster.close(),
  };
}
