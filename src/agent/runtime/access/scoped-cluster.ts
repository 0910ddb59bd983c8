import type { AccessPolicy } from "../../../core/config/access/policy.ts";
import type { Permission } from "../../../core/config/install/rbac.ts";
import { ClusterError } from "../../../core/model/base/errors.ts";
import type { JsonObject } from "../../../core/model/object/json.ts";
import {
  groupOf,
  idOfSelection,
  kindKey,
  type ObjectId,
  type ObjectKey,
  type ObjectRef,
  objectKey,
} from "../../../core/model/object/object-id.ts";
import {
  type Observation,
  type Presence,
  unreadable,
} from "../../../core/model/object/observation.ts";
import type { ContainerLogRequest } from "../../../core/report/inspection.ts";
import type { ErrorStatus } from "../../../core/state/status/status-document.ts";
import type {
  ClusterPort,
  KindSearchResult,
  ObjectSelection,
  ResourceWatch,
  WatchHandler,
  WatchState,
} from "../../../ports/cluster-port.ts";
import { FallbackWatch, isForbidden, type WatchPart } from "./fallback-watch.ts";

/**
 * The maximum number of cluster-scoped objects of one kind watched by name. With more, the stack
 * needs permission to list the kind.
 */
const NAMES_MAX = 500;

/**
 * One stack's view of the cluster. It enforces the stack's access policy. Where RBAC forbids a cluster-wide
 * list, it lists the stack's own namespaces instead.
 */
export class ScopedCluster implements ClusterPort {
  readonly policy: AccessPolicy;
  readonly #cluster: ClusterPort;
  /** Namespaces that may hold members although neither Git nor the inventory names them. */
  readonly #likelyNamespaces: readonly string[];
  #recordedNamespaces: readonly string[] = [];
  /** For each kind in Git, its namespaces. A cluster-scoped kind has the empty namespace. */
  #gitNamespacesByKind = new Map<string, Set<string>>();
  /**
   * Cluster-scoped objects by kind and name. The value says whether the object is still in Git.
   * Objects that have left Git stay here, so that they are still watched and can be pruned.
   */
  readonly #clusterScopedNames = new Map<string, Map<string, boolean>>();
  readonly #isNamespacedByKind = new Map<string, boolean>();
  readonly #watches = new Set<ResourceWatch>();

  constructor(cluster: ClusterPort, policy: AccessPolicy, likelyNamespaces: readonly string[]) {
    this.#cluster = cluster;
    this.policy = policy;
    this.#likelyNamespaces = [...likelyNamespaces, ...policy.namespaces];
  }

  /** Sets the objects of the active revision. */
  setDesired(refs: Iterable<ObjectRef>): void {
    this.#gitNamespacesByKind = new Map();
    for (const names of this.#clusterScopedNames.values()) {
      if (names.size > NAMES_MAX) names.clear();
      for (const name of names.keys()) names.set(name, false);
    }
    for (const { id } of refs) {
      const kind = kindKey(id);
      const namespaces = this.#gitNamespacesByKind.get(kind) ?? new Set<string>();
      this.#gitNamespacesByKind.set(kind, namespaces.add(id.namespace));
      if (id.namespace !== "") continue;
      const names = this.#clusterScopedNames.get(kind) ?? new Map<string, boolean>();
      this.#clusterScopedNames.set(kind, names.set(id.name, true));
    }
    this.#rescope();
  }

  /** Sets the namespaces that the inventory records. */
  setRecordedNamespaces(namespaces: readonly string[]): void {
    if (namespaces.join() === this.#recordedNamespaces.join()) return;
    this.#recordedNamespaces = namespaces;
    this.#rescope();
  }

  /** Returns an error for each forbidden watch that is needed to detect drift or health. */
  findErrors(): readonly ErrorStatus[] {
    return [...this.#watches].flatMap((watch) => {
      const kind = kindKey(idOfSelection(watch.selection));
      const isNeeded =
        watch instanceof FallbackWatch
          ? this.#gitNamespacesByKind.has(kind)
          : kind === "Pod" || kind === "ReplicaSet.apps";
      return isNeeded && isForbidden(watch.state())
        ? { id: kind, code: "forbidden", message: watch.state().reason }
        : [];
    });
  }

  /** What RBAC says. The access policy is not asked. */
  async isAllowed(permission: Permission): Promise<boolean> {
    return (await this.#cluster.isAllowed?.(permission)) ?? true;
  }

  watch(selection: ObjectSelection, onChange: WatchHandler): ResourceWatch {
    const reason = this.#findReadDenial(idOfSelection(selection));
    if (reason !== undefined) return deniedWatch(selection, reason);
    const watch = isClusterWide(selection)
      ? new FallbackWatch(selection, {
          cluster: this.#cluster,
          onChange,
          findParts: () => this.#partsOf(selection),
          mayWatchAll: this.#mayListAll(selection),
        })
      : this.#cluster.watch(selection, onChange);
    if (selection.isOptional !== true) this.#watches.add(watch);
    return {
      selection,
      state: () => watch.state(),
      relist: () => watch.relist(),
      stop: () => {
        this.#watches.delete(watch);
        watch.stop();
      },
    };
  }

  async list(selection: ObjectSelection): Promise<readonly JsonObject[]> {
    const reason = this.#findReadDenial(idOfSelection(selection));
    if (reason !== undefined) throw policyDenial(reason);
    if (!isClusterWide(selection)) return this.#cluster.list(selection);
    const { lists, denials } = await this.#listParts(selection, []);
    const knownNamespaces = this.#knownNamespaces();
    // Callers treat a list as proof of absence, so it must succeed for every object listed by name,
    // and in every namespace that the stack is known to use.
    const fatalDenial = denials.find(
      ({ part }) =>
        part.name !== "" || (part.namespace !== "" && knownNamespaces.has(part.namespace)),
    );
    const denial = fatalDenial ?? (lists.length === 0 ? denials[0] : undefined);
    if (denial !== undefined) throw denial.error;
    return lists.flat();
  }

  /**
   * Lists a kind cluster-wide or, if that is forbidden, in those of the stack's namespaces where it
   * is permitted.
   *
   * @param extraNamespaces Other namespaces to try.
   */
  async listPermitted(
    selection: ObjectSelection,
    extraNamespaces: readonly string[] = [],
  ): Promise<{ readonly objects: readonly JsonObject[]; readonly isComplete: boolean }> {
    const { lists, isComplete } = await this.#listParts(selection, extraNamespaces);
    return { objects: lists.flat(), isComplete };
  }

  /**
   * A view whose `list` skips forbidden namespaces, as the watches of the stack's objects do.
   * Generated roles grant a kind only in the namespaces that contain it.
   */
  readonly permittedView: Pick<ClusterPort, "findKind" | "list"> = {
    findKind: async (kind) => this.findKind(kind),
    list: async (selection) => {
      const { lists, denials } = await this.#listParts(selection, []);
      if (lists.length === 0 && denials[0] !== undefined) throw denials[0].error;
      return lists.flat();
    },
  };

  async findKindsOf(labelSelector: string, group?: string): Promise<KindSearchResult> {
    return this.#cluster.findKindsOf(labelSelector, group, this.#namespacesToSearch());
  }

  async read(ref: ObjectRef): Promise<Presence> {
    const reason = this.#findReadDenial(ref.id);
    if (reason !== undefined) throw policyDenial(reason);
    return this.#cluster.read(ref);
  }

  async readMany(
    refs: readonly ObjectRef[],
    read?: (ref: ObjectRef) => Promise<Observation>,
  ): Promise<ReadonlyMap<ObjectKey, Observation>> {
    const denied = new Map<ObjectKey, Observation>();
    const allowedRefs: ObjectRef[] = [];
    for (const ref of refs) {
      const reason = this.#findReadDenial(ref.id);
      if (reason === undefined) allowedRefs.push(ref);
      else denied.set(objectKey(ref.id), unreadable(policyDenial(reason)));
    }
    const observations = await this.#cluster.readMany(allowedRefs, read);
    return denied.size === 0 ? observations : new Map([...observations, ...denied]);
  }

  findKind: ClusterPort["findKind"] = async (kind) => {
    const servedKind = await this.#cluster.findKind(kind);
    if (servedKind !== undefined) {
      this.#isNamespacedByKind.set(kindKey(kind), servedKind.isNamespaced);
    }
    return servedKind;
  };

  apply: ClusterPort["apply"] = async (request) =>
    this.#cluster.apply(await this.#allowed(request));
  create: ClusterPort["create"] = async (request) =>
    this.#cluster.create(await this.#allowed(request));
  dryRunCreate: ClusterPort["dryRunCreate"] = async (request) =>
    this.#cluster.dryRunCreate(await this.#allowed(request));
  patchMetadata: ClusterPort["patchMetadata"] = async (request) =>
    this.#cluster.patchMetadata(await this.#allowed(request));
  delete: ClusterPort["delete"] = async (request) =>
    this.#cluster.delete(await this.#allowed(request));

  async *readLog(
    request: ContainerLogRequest,
    signal: AbortSignal,
  ): AsyncIterable<readonly string[]> {
    yield* this.#cluster.readLog?.(request, signal) ?? [];
  }

  recordEvent: ClusterPort["recordEvent"] = async (event) => this.#cluster.recordEvent(event);
  readCapabilities: ClusterPort["readCapabilities"] = async (isFresh) =>
    this.#cluster.readCapabilities(isFresh);
  requestCounts: ClusterPort["requestCounts"] = () => this.#cluster.requestCounts();
  close: ClusterPort["close"] = async () => this.#cluster.close();

  /** Returns a write request if the policy allows it. @throws {ClusterError} */
  async #allowed<Request extends { readonly ref: ObjectRef; readonly isRelease?: true }>(
    request: Request,
  ): Promise<Request> {
    const { id } = request.ref;
    const isLimited = this.policy.limitsNamespaces;
    // Look up the kind's real scope before checking the policy: the server ignores the namespace
    // of a cluster-scoped object.
    const served = isLimited ? await this.findKind({ group: id.group, kind: id.kind }) : undefined;
    if (isLimited && served === undefined) {
      const message = `${objectKey(id)}: the cluster does not serve ${id.kind}`;
      throw new ClusterError("unknown-kind", message);
    }
    const scopedId = served?.isNamespaced === false ? { ...id, namespace: "" } : id;
    const reason = request.isRelease
      ? this.policy.denyMember(scopedId)
      : this.policy.denyWrite(scopedId);
    if (reason !== undefined) throw new ClusterError("forbidden", describeDenial(id, reason));
    return request;
  }

  #findReadDenial(id: ObjectId): string | undefined {
    // A watch by name without a namespace would match that name in every namespace.
    const lacksNamespace =
      id.namespace === "" &&
      id.name !== "" &&
      this.policy.limitsNamespaces &&
      this.#isNamespacedByKind.get(kindKey(id)) === true;
    const reason = lacksNamespace ? "it names no namespace" : this.policy.denyRead(id);
    return reason === undefined ? undefined : describeDenial(id, reason);
  }

  async #listParts(
    selection: ObjectSelection,
    extraNamespaces: readonly string[],
  ): Promise<PartLists> {
    await this.findKind({ group: groupOf(selection.apiVersion), kind: selection.kind });
    const lists: (readonly JsonObject[])[] = [];
    const denials: PartLists["denials"][number][] = [];
    const tryList = async (part: ObjectSelection): Promise<void> => {
      try {
        lists.push(await this.#cluster.list(part));
      } catch (error) {
        if (!(error instanceof ClusterError) || error.code !== "forbidden") throw error;
        denials.push({ part, error });
      }
    };
    if (this.#mayListAll(selection)) await tryList(selection);
    if (lists.length > 0) return { lists, denials, isComplete: true };
    for (const { selection: part } of this.#partsOf(selection, extraNamespaces)) {
      await tryList(part);
    }
    return { lists, denials, isComplete: false };
  }

  /** Whether the access policy allows a cluster-wide list. RBAC may still forbid it. */
  #mayListAll(selection: ObjectSelection): boolean {
    return (
      this.policy.namespaces.length === 0 ||
      this.#isClusterScoped(kindKey(idOfSelection(selection)))
    );
  }

  /** Before discovery, a kind counts as cluster-scoped if Git has used it without a namespace. */
  #isClusterScoped(kind: string): boolean {
    return !(this.#isNamespacedByKind.get(kind) ?? !this.#clusterScopedNames.has(kind));
  }

  /** Splits a cluster-wide selection by namespace or, for a cluster-scoped kind, by name. */
  #partsOf(
    selection: ObjectSelection,
    extraNamespaces: readonly string[] = [],
  ): readonly WatchPart[] {
    const kind = kindKey(idOfSelection(selection));
    if (this.#isClusterScoped(kind)) {
      const names = [...(this.#clusterScopedNames.get(kind) ?? [])];
      return names.length > NAMES_MAX
        ? []
        : names.map(([name, isRequired]) => ({ selection: { ...selection, name }, isRequired }));
    }
    return this.#namespacesToSearch(extraNamespaces).map((namespace) => ({
      selection: { ...selection, namespace },
      isRequired: this.#gitNamespacesByKind.get(kind)?.has(namespace) === true,
    }));
  }

  #knownNamespaces(): ReadonlySet<string> {
    return new Set([
      ...this.#recordedNamespaces,
      ...[...this.#gitNamespacesByKind.values()].flatMap((each) => [...each]),
    ]);
  }

  #namespacesToSearch(extraNamespaces: readonly string[] = []): readonly string[] {
    return [
      ...new Set([...this.#knownNamespaces(), ...this.#likelyNamespaces, ...extraNamespaces]),
    ].filter((each) => each !== "" && this.policy.allowsNamespace(each));
  }

  #rescope(): void {
    for (const watch of this.#watches) if (watch instanceof FallbackWatch) watch.rescope();
  }
}

/** The result of a cluster-wide list, or of one list for each namespace or cluster-scoped object. */
interface PartLists {
  readonly lists: readonly (readonly JsonObject[])[];
  readonly denials: readonly { readonly part: ObjectSelection; readonly error: ClusterError }[];
  /** The cluster-wide list was permitted. */
  readonly isComplete: boolean;
}

function isClusterWide({ namespace, name }: ObjectSelection): boolean {
  return namespace === "" && name === "";
}

function describeDenial(id: ObjectId, reason: string): string {
  return `${objectKey(id)}: denied by the configuration: ${reason}`;
}

function policyDenial(reason: string): ClusterError {
  return new ClusterError("forbidden", reason, { isPolicyDenial: true });
}

function deniedWatch(selection: ObjectSelection, reason: string): ResourceWatch {
  const state: WatchState = {
    kind: "unreadable",
    code: "forbidden",
    isPolicyDenial: true,
    reason,
    objects: new Map(),
    deletedJobs: new Map(),
    resourceVersion: "",
    version: 0,
  };
  return { selection, state: () => state, relist: () => undefined, stop: () => undefined };
}
