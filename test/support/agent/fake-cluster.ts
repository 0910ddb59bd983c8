import type { Permission } from "../../../src/core/config/install/rbac.ts";
import { ClusterError } from "../../../src/core/model/base/errors.ts";
import { isStoreSecretName } from "../../../src/core/model/base/stack-object-name.ts";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { idOf, resourceVersionOf, uidOf } from "../../../src/core/model/object/live-object.ts";
import {
  kindKey,
  type ObjectKey,
  type ObjectRef,
  objectKey,
} from "../../../src/core/model/object/object-id.ts";
import type { Observation } from "../../../src/core/model/object/observation.ts";
import { type Presence, unreadable } from "../../../src/core/model/object/observation.ts";
import type {
  ApplyRequest,
  ApplyResult,
  ClusterEvent,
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
  WriteGuard,
} from "../../../src/ports/cluster-port.ts";
import { withoutElasticGroups } from "../plan/graph-builders.ts";
import { createObject } from "./fake-create.ts";
import { findFakeKind, findFakeKinds, isSelected } from "./fake-kinds.ts";
import { mirrorMap } from "./mirror-map.ts";
import { applyJsonPatch, applyObject, isOutdated } from "./server-side-apply.ts";
import { WRITE_CHANNEL } from "./write-channel.ts";

/**
 * An in-memory cluster. Each request is recorded as a line (`apply ConfigMap/shop/a`, `dry-run …`,
 * `patch …`, `read …`, `list Pod`, `event Held …`, and `probe …` for a dry-run create). `onRequest`
 * runs before the response, and may throw an API error or change the cluster.
 */
export class FakeCluster implements ClusterPort {
  readonly objects = new Map<ObjectKey, JsonObject>();
  readonly requests: string[] = [];
  readonly events: ClusterEvent[] = [];
  /** Namespaces in which objects can be created. */
  readonly namespaces = new Set(["shop"]);
  /** Kinds (`Boat.sea.example`) that are not served. */
  readonly unservedKinds = new ObservedSet(() => this.#notifyStateChange());
  /** Kinds whose list currently fails. */
  readonly unlistableKinds = new ObservedSet(() => this.#notifyStateChange());
  /** The message of such a failure, if it is more than the code. */
  listErrorMessage: string | undefined;
  #listErrorCode: "forbidden" | "unreachable" = "forbidden";
  /**
   * Groups whose aggregated API server does not respond. Their kinds must also be in `unservedKinds`.
   */
  readonly unavailableGroups = new Set<string>();
  #isListing = false;
  /** Called for each request before its `mayWrite` callback is checked. */
  onQueued: (line: string) => void = () => undefined;
  /** While true, watches deliver no changes. */
  isWatchBehind = false;
  onRequest: (line: string) => void | Promise<void> = () => undefined;
  /** Answers access reviews. */
  allows: (permission: Permission) => boolean = () => true;
  readonly #watches = new Set<FakeWatch>();

  /** While true, the initial lists have not completed. */
  get isListing(): boolean {
    return this.#isListing;
  }

  set isListing(value: boolean) {
    this.#isListing = value;
    this.#notifyStateChange();
  }

  get listErrorCode(): "forbidden" | "unreachable" {
    return this.#listErrorCode;
  }

  set listErrorCode(value: "forbidden" | "unreachable") {
    this.#listErrorCode = value;
    this.#notifyStateChange();
  }

  /** Stores an object as if another client had written it. */
  put(object: JsonObject): void {
    this.objects.set(objectKey(idOf(object)), object);
    this.#deliverChanges();
  }

  remove(id: string): void {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- a key that does not exist removes nothing
    this.objects.delete(id as ObjectKey);
    this.#deliverChanges();
  }

  /** Delivers the changes that watches held back, and completes the lists. */
  catchUp(): void {
    this.isWatchBehind = false;
    this.isListing = false;
    for (const watch of this.#watches) watch.relist();
  }

  /** The write requests so far, without events and stored revisions. */
  writes(): readonly string[] {
    return this.requests.filter(
      (line) => /^(?:apply|patch|delete) /.test(line) && !isAboutRevisions(line),
    );
  }

  async findKind(kind: Parameters<ClusterPort["findKind"]>[0]): Promise<ServedKind | undefined> {
    return Promise.resolve(findFakeKind(kind, this.unservedKinds));
  }

  async read(ref: ObjectRef): Promise<Presence> {
    await this.#recordRequest(`read ${withoutElasticGroups(objectKey(ref.id))}`);
    if (this.unservedKinds.has(kindKey(ref.id))) return { kind: "not-served" };
    const object = this.objects.get(objectKey(ref.id));
    return object === undefined ? { kind: "absent" } : { kind: "present", object };
  }

  async readMany(
    refs: readonly ObjectRef[],
    read = async (ref: ObjectRef): Promise<Observation> => this.read(ref).catch(unreadable),
  ): Promise<ReadonlyMap<ObjectKey, Observation>> {
    const observations = await Promise.all(
      refs.map(async (ref) => [objectKey(ref.id), await read(ref)] as const),
    );
    return new Map(observations);
  }

  async list(selection: ObjectSelection): Promise<readonly JsonObject[]> {
    await this.#recordRequest(`list ${selection.kind}`);
    return [...this.select(selection).values()];
  }

  async readCapabilities(): ReturnType<ClusterPort["readCapabilities"]> {
    return { kubeVersion: "v1.34.0", apiVersions: ["v1"], unavailableGroups: [] };
  }

  async findKindsOf(labelSelector: string, group?: string): Promise<KindSearchResult> {
    await this.#recordRequest("find kinds");
    return findFakeKinds(this, labelSelector, group);
  }

  async apply({ ref, body, isDryRun, mayWrite }: ApplyRequest): Promise<ApplyResult> {
    const key = objectKey(ref.id);
    await this.#recordRequest(
      `${isDryRun ? "dry-run" : "apply"} ${withoutElasticGroups(key)}`,
      mayWrite,
    );
    const live = this.objects.get(key);
    if (isOutdated(live, body)) throw new ClusterError("conflict", `${key}: has changed`);
    if (ref.id.namespace !== "" && !this.namespaces.has(ref.id.namespace)) {
      throw new ClusterError("missing-namespace", `${key}: its namespace is missing`);
    }
    const isNamespace = ref.id.kind === "Namespace";
    const object = {
      ...applyObject(live, body),
      ...(isNamespace && { status: { phase: "Active" } }),
    };
    if (!isDryRun) {
      if (isNamespace) this.namespaces.add(ref.id.name);
      WRITE_CHANNEL.publish({ verb: "apply", key, content: body });
      this.put(object);
    }
    return { object, isCreated: live === undefined };
  }

  async create(request: CreateRequest): Promise<JsonObject> {
    const key = objectKey(request.ref.id);
    await this.#recordRequest(`create ${withoutElasticGroups(key)}`, request.mayWrite);
    const object = createObject(this, request);
    WRITE_CHANNEL.publish({ verb: "create", key, content: request.body });
    this.put(object);
    return object;
  }

  async dryRunCreate(request: {
    readonly ref: ObjectRef;
    readonly body: JsonObject;
  }): Promise<JsonObject> {
    await this.#recordRequest(`probe ${withoutElasticGroups(objectKey(request.ref.id))}`);
    return request.body;
  }

  async patchMetadata(
    request: WriteGuard & {
      readonly ref: ObjectRef;
      readonly patch: readonly JsonPatchOperation[];
    },
  ): Promise<JsonObject> {
    const key = objectKey(request.ref.id);
    await this.#recordRequest(`patch ${withoutElasticGroups(key)}`, request.mayWrite);
    const live = this.objects.get(key);
    const version = request.patch.find(({ path }) => path === "/metadata/resourceVersion")?.value;
    if (live === undefined || version !== resourceVersionOf(live)) {
      throw new ClusterError("conflict", `${key}: has changed`);
    }
    const object = applyJsonPatch(live, request.patch);
    WRITE_CHANNEL.publish({ verb: "patch", key, content: object });
    this.put(object);
    return object;
  }

  async delete({ ref, uid, resourceVersion, mayWrite }: DeleteRequest): Promise<void> {
    const key = objectKey(ref.id);
    await this.#recordRequest(`delete ${withoutElasticGroups(key)}`, mayWrite);
    const live = this.objects.get(key);
    if (live === undefined) throw new ClusterError("conflict", `${key}: is gone`);
    if (uidOf(live) !== uid || resourceVersionOf(live) !== resourceVersion) {
      throw new ClusterError("conflict", `${key}: has changed`);
    }
    WRITE_CHANNEL.publish({ verb: "delete", key });
    this.remove(key);
  }

  watch(selection: ObjectSelection, onChange: WatchHandler): ResourceWatch {
    const watch = new FakeWatch(selection, this, onChange);
    this.#watches.add(watch);
    return watch;
  }

  async isAllowed(permission: Permission): Promise<boolean> {
    await this.#recordRequest(
      `review ${permission.verb} ${permission.resource}/${permission.name}`,
    );
    return this.allows(permission);
  }

  async recordEvent({ mayWrite, ...event }: ClusterEvent): Promise<void> {
    this.events.push(event);
    await this.#recordRequest(
      `event ${event.reason} ${withoutElasticGroups(objectKey(event.regarding.id))}`,
      mayWrite,
    );
  }

  requestCounts(): { readonly reads: number; readonly writes: number; readonly watches: number } {
    const writes = this.writes().length;
    return { reads: this.requests.length - writes, writes, watches: this.#watches.size };
  }

  async close(): Promise<void> {
    await Promise.resolve();
  }

  select({
    apiVersion,
    kind,
    namespace,
    labelSelector,
    name,
  }: ObjectSelection): ReadonlyMap<ObjectKey, JsonObject> {
    const selectedObjects = [...this.objects].filter(([, object]) => {
      const id = idOf(object);
      return (
        object["apiVersion"] === apiVersion &&
        id.kind === kind &&
        (namespace === "" || id.namespace === namespace) &&
        (name === "" || id.name === name) &&
        (labelSelector === "" || isSelected(object, labelSelector))
      );
    });
    return new Map(selectedObjects);
  }

  async #recordRequest(line: string, mayWrite = () => true): Promise<void> {
    this.onQueued(line);
    if (!mayWrite()) throw new ClusterError("conflict", `${line}: is no longer allowed`);
    this.requests.push(line);
    await this.onRequest(line);
  }

  #deliverChanges(): void {
    if (this.isWatchBehind) return;
    for (const watch of this.#watches) watch.deliver();
  }

  #notifyStateChange(): void {
    for (const watch of this.#watches) watch.relistIfStateChanged();
  }
}

/** Whether a request is for a Secret with stored revisions. */
function isAboutRevisions(line: string): boolean {
  return isStoreSecretName(/ Secret\/agents\/(.*)/.exec(line)?.[1] ?? "");
}

/** A set that calls `onChange` after each change. */
class ObservedSet extends Set<string> {
  readonly #onChange: () => void;

  constructor(onChange: () => void) {
    super();
    this.#onChange = onChange;
  }

  override add(value: string): this {
    super.add(value);
    this.#onChange();
    return this;
  }

  override delete(value: string): boolean {
    const wasDeleted = super.delete(value);
    this.#onChange();
    return wasDeleted;
  }

  override clear(): void {
    super.clear();
    this.#onChange();
  }
}

/** The newest resourceVersion among the objects. */
function newestResourceVersion(objects: Iterable<JsonObject>): string {
  const versions = [...objects].map((object) => Number(resourceVersionOf(object)));
  return String(Math.max(0, ...versions));
}

class FakeWatch implements ResourceWatch {
  readonly selection: ObjectSelection;
  readonly #cluster: FakeCluster;
  #onChange: WatchHandler | undefined;
  readonly #objects = new Map<ObjectKey, JsonObject>();
  readonly #deletedJobs = new Map<ObjectKey, JsonObject>();
  #resourceVersion = "";
  #version = 0;
  #lastStateKey = "";

  constructor(selection: ObjectSelection, cluster: FakeCluster, onChange: WatchHandler) {
    this.selection = selection;
    this.#cluster = cluster;
    this.relistIfStateChanged();
    this.#onChange = onChange;
  }

  state(): WatchState {
    const kind = this.#stateKind();
    const code = kind === "unreadable" ? this.#cluster.listErrorCode : undefined;
    return {
      kind,
      reason: code ? (this.#cluster.listErrorMessage ?? code) : "",
      code,
      objects: this.#objects,
      deletedJobs: this.#deletedJobs,
      resourceVersion: this.#resourceVersion,
      version: this.#version,
    };
  }

  deliver(): void {
    const previous = new Map(this.#objects);
    for (const key of this.#refresh()) this.#onChange?.(key, previous.get(key));
  }

  relistIfStateChanged(): void {
    const { kind, reason } = this.state();
    if (this.#lastStateKey === kind + reason) return;
    this.#lastStateKey = kind + reason;
    this.relist();
  }

  relist(): void {
    this.#refresh();
    this.#version += 1;
    this.#onChange?.(undefined);
  }

  stop(): void {
    this.#onChange = undefined;
  }

  #stateKind(): WatchState["kind"] {
    const group = this.selection.apiVersion.split("/").slice(0, -1).join("/");
    const key = kindKey({ group, kind: this.selection.kind });
    if (this.#cluster.isListing) return "syncing";
    if (this.#cluster.unservedKinds.has(key)) return "not-served";
    return this.#cluster.unlistableKinds.has(key) ? "unreadable" : "synced";
  }

  /**
   * Refreshes the cached objects, and returns the keys that changed. A kind whose list fails keeps
   * its last known objects.
   */
  #refresh(): readonly ObjectKey[] {
    if (this.#stateKind() === "unreadable") return [];
    this.#resourceVersion = newestResourceVersion(this.#cluster.objects.values());
    const objects =
      this.#stateKind() === "not-served" ? new Map() : this.#cluster.select(this.selection);
    if (this.selection.kind === "Job") {
      for (const [key, job] of this.#objects) {
        if (!objects.has(key)) this.#deletedJobs.set(key, job);
      }
    }
    const changed = mirrorMap(this.#objects, objects);
    this.#version += changed.length;
    return changed;
  }
}
