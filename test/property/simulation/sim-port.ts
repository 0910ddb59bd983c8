import { ClusterError } from "../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { resourceVersionOf } from "../../../src/core/model/object/live-object.ts";
import {
  type ObjectKey,
  type ObjectRef,
  objectKey,
} from "../../../src/core/model/object/object-id.ts";
import type { Observation } from "../../../src/core/model/object/observation.ts";
import { type Presence } from "../../../src/core/model/object/observation.ts";
import type {
  ApplyRequest,
  ApplyResult,
  ClusterPort,
  CreateRequest,
  DeleteRequest,
  JsonPatchOperation,
  KindSearchResult,
  ObjectSelection,
  ResourceWatch,
  ServedKind,
  WatchHandler,
  WatchState,
} from "../../../src/ports/cluster-port.ts";
import { mirrorMap } from "../../support/agent/mirror-map.ts";
import { applyJsonPatch } from "../../support/agent/server-side-apply.ts";
import { WRITE_CHANNEL } from "../../support/agent/write-channel.ts";
import type { SimServer } from "./sim-server.ts";

/** Thrown when the agent's process is killed during a request. */
export class KilledError extends Error {}

/** Callbacks that run before a request is served. */
export interface PortHooks {
  /** The agent has decided on a request, but has not sent it yet. */
  onBegin(request: Pick<SimRequest, "verb" | "key">): void;
  /** May change the cluster first, or throw an API error or `KilledError`. */
  onRequest(request: SimRequest): void;
  onRead(key: ObjectKey): void;
  /** Wraps each write that is not a dry run. */
  write(key: ObjectKey, request: JsonObject, send: () => JsonObject): JsonObject;
  /** Wraps each delete. */
  remove(
    key: ObjectKey,
    request: { readonly hasPreconditions: boolean; readonly send: () => void },
  ): void;
}

export interface SimRequest {
  readonly verb: "read" | "list" | "dry-run" | "apply" | "patch" | "delete" | "dry-run-create";
  readonly key: string;
  /** Executes the request on the server, for cases in which the agent gets no response. */
  readonly send: () => void;
}

/** The verbs that change the cluster. */
export const WRITE_VERBS: ReadonlySet<SimRequest["verb"]> = new Set(["apply", "patch", "delete"]);

/**
 * One agent process's connection to the cluster. Each watch may lag, but reads are always current.
 */
export class SimPort implements ClusterPort {
  readonly watches = new Set<SimWatch>();
  /** Whether the agent's process has been killed. */
  isDead = false;
  readonly #server: SimServer;
  readonly #hooks: PortHooks;

  constructor(server: SimServer, hooks: PortHooks) {
    this.#server = server;
    this.#hooks = hooks;
  }

  async findKind(kind: Parameters<ClusterPort["findKind"]>[0]): Promise<ServedKind> {
    const hasStatus = kind.group !== "";
    return Promise.resolve({
      group: kind.group,
      version: kind.version ?? "v1",
      kind: kind.kind,
      plural: `${kind.kind.toLowerCase()}s`,
      isNamespaced: true,
      facts: { hasStatusSubresource: hasStatus, declaresObservedGeneration: hasStatus },
    });
  }

  async read(ref: ObjectRef): Promise<Presence> {
    const key = objectKey(ref.id);
    await this.#request("read", key);
    this.#hooks.onRead(key);
    const object = this.#server.read(key);
    return object === undefined ? { kind: "absent" } : { kind: "present", object };
  }

  async readMany(refs: readonly ObjectRef[]): Promise<ReadonlyMap<ObjectKey, Observation>> {
    const observed = await Promise.all(
      refs.map(async (ref) => [objectKey(ref.id), await this.read(ref)] as const),
    );
    return new Map(observed);
  }

  async list(selection: ObjectSelection): Promise<readonly JsonObject[]> {
    await this.#request("list", `${selection.kind} ${selection.labelSelector}`);
    return [...this.#server.select(selection).values()];
  }

  async readCapabilities(): ReturnType<ClusterPort["readCapabilities"]> {
    return { kubeVersion: "v1.34.0", apiVersions: ["v1"], unavailableGroups: [] };
  }

  async findKindsOf(labelSelector: string): Promise<KindSearchResult> {
    await this.#request("list", labelSelector);
    return { kinds: this.#server.kindsOf(labelSelector), forbiddenKinds: [], unavailableKinds: [] };
  }

  async apply({ ref, body, isDryRun }: ApplyRequest): Promise<ApplyResult> {
    const key = objectKey(ref.id);
    const send = (): JsonObject =>
      isDryRun
        ? this.#server.apply(body, { isDryRun: true })
        : this.#hooks.write(key, body, () => this.#server.apply(body, { isDryRun: false }));
    await this.#request(isDryRun ? "dry-run" : "apply", key, send);
    const isCreated = this.#server.read(key) === undefined;
    const object = send();
    if (!isDryRun) WRITE_CHANNEL.publish({ verb: "apply", key, content: body });
    return { object, isCreated };
  }

  /** The agent calls this only for objects that have no manifest. Only its Secrets are stored. */
  async create({ ref, body }: CreateRequest): Promise<JsonObject> {
    const key = objectKey(ref.id);
    if (!isStoreKey(key)) return body;
    await this.#request("apply", key);
    if (this.#server.read(key) !== undefined) {
      throw new ClusterError("conflict", `${key}: exists already`);
    }
    return this.#server.apply(body, { isDryRun: false });
  }

  async isAllowed(): Promise<boolean> {
    return Promise.resolve(true);
  }

  async dryRunCreate({ ref, body }: { ref: ObjectRef; body: JsonObject }): Promise<JsonObject> {
    await this.#request("dry-run-create", objectKey(ref.id));
    return body;
  }

  async patchMetadata(request: {
    readonly ref: ObjectRef;
    readonly patch: readonly JsonPatchOperation[];
  }): Promise<JsonObject> {
    const key = objectKey(request.ref.id);
    const send = (): JsonObject => {
      const live = this.#server.read(key);
      const version = request.patch.find(({ path }) => path === "/metadata/resourceVersion")?.value;
      if (live === undefined || version !== resourceVersionOf(live)) {
        throw new ClusterError("conflict", `${key}: has changed`);
      }
      const after = applyJsonPatch(live, request.patch);
      this.#server.patch(key, after);
      return after;
    };
    await this.#request("patch", key, send);
    const object = send();
    WRITE_CHANNEL.publish({ verb: "patch", key, content: object });
    return object;
  }

  async delete({ ref, uid, resourceVersion }: DeleteRequest): Promise<void> {
    const key = objectKey(ref.id);
    const hasPreconditions = uid !== "" && resourceVersion !== "";
    const send = (): void =>
      this.#hooks.remove(key, {
        hasPreconditions,
        send: () => this.#server.delete(key, { uid, resourceVersion }),
      });
    await this.#request("delete", key, send);
    send();
    WRITE_CHANNEL.publish({ verb: "delete", key });
  }

  /** Updates each watch that is not lagging, and calls its handler. */
  deliver(): void {
    for (const watch of this.watches) watch.deliver();
  }

  watch(selection: ObjectSelection, onChange: WatchHandler): ResourceWatch {
    const watch = new SimWatch(selection, this.#server, onChange);
    this.watches.add(watch);
    return watch;
  }

  async recordEvent(): Promise<void> {
    await Promise.resolve();
  }

  requestCounts(): { readonly reads: number; readonly writes: number; readonly watches: number } {
    return { reads: 0, writes: 0, watches: this.watches.size };
  }

  async close(): Promise<void> {
    await Promise.resolve();
  }

  async #request(
    verb: SimRequest["verb"],
    key: string,
    send: () => unknown = () => undefined,
  ): Promise<void> {
    if (isStoreKey(key)) {
      if (this.isDead) throw new KilledError();
      return;
    }
    this.#hooks.onBegin({ verb, key });
    await Promise.resolve();
    if (this.isDead) throw new KilledError();
    this.#hooks.onRequest({ verb, key, send: () => void send() });
    if (this.isDead) throw new KilledError();
    this.deliver();
  }
}

/**
 * Whether the object belongs to the store of revisions. Its requests draw no random events, so a
 * seed plays the same scenario with and without it. The family scenarios interrupt them.
 */
function isStoreKey(key: string): boolean {
  return /^Secret\/agents\/lockstep-(?:digest-keys|shop\.revisions)/.test(key);
}

/** One watch. While it lags, it keeps its old objects. */
export class SimWatch implements ResourceWatch {
  readonly selection: ObjectSelection;
  isLagging = false;
  isStopped = false;
  readonly #server: SimServer;
  #onChange: WatchHandler | undefined;
  readonly #objects = new Map<ObjectKey, JsonObject>();
  #deliveredSerial = -1;
  #state: WatchState = { ...EMPTY_WATCH_STATE, objects: this.#objects };

  constructor(selection: ObjectSelection, server: SimServer, onChange: WatchHandler) {
    this.selection = selection;
    this.#server = server;
    this.deliver();
    this.#onChange = onChange;
  }

  deliver(): void {
    // A ConfigMap watch never lags, because the rollback checks assume that a pass starts with the
    // current state ConfigMap.
    const isPaused = this.isStopped || (this.isLagging && this.selection.kind !== "ConfigMap");
    if (isPaused || this.#deliveredSerial === this.#server.serial) return;
    this.#deliveredSerial = this.#server.serial;
    const changed = mirrorMap(this.#objects, this.#server.select(this.selection));
    const version = this.#state.version + changed.length;
    this.#state = { ...this.#state, resourceVersion: this.#server.resourceVersion(), version };
    for (const key of changed) this.#onChange?.(key);
  }

  state(): WatchState {
    return this.#state;
  }

  relist(): void {
    this.isLagging = false;
    this.deliver();
    this.#onChange?.(undefined);
  }

  stop(): void {
    this.isStopped = true;
    this.#onChange = undefined;
  }
}

const EMPTY_WATCH_STATE: WatchState = {
  kind: "synced",
  reason: "",
  objects: new Map(),
  deletedJobs: new Map(),
  resourceVersion: "0",
  version: 0,
};
