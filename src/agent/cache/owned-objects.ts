import type { Warning } from "../../core/manifests/manifest.ts";
import { Index, setOrDelete, uniqueBy } from "../../core/model/base/collections.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import { haveSameItems } from "../../core/model/base/memoize.ts";
import { type JsonObject, listAt } from "../../core/model/object/json.ts";
import { idOf, uidOf } from "../../core/model/object/live-object.ts";
import { groupOf, type ObjectKey } from "../../core/model/object/object-id.ts";
import { findTemplateWorkload } from "../../core/rollout/owned/template-workload.ts";
import { OWNED_KINDS, OwnerIndex } from "../../core/rollout/pods/owner-index.ts";
import type { OwnedResources } from "../../core/rollout/rollout-status.ts";
import type { ClusterPort, ObjectSelection } from "../../ports/cluster-port.ts";
import { isForbidden } from "../runtime/access/fallback-watch.ts";
import { isNewer, kindKeyOf, scopeKey, selectionKey } from "../runtime/selections.ts";
import type { StackPorts } from "../runtime/setup.ts";
import type { QueuedChange, WorkQueue } from "../runtime/work-queue.ts";
import { type ListFailure, toOwnedResources } from "./owned-lists.ts";
import { Watches } from "./watches.ts";

/** A warning names at most this many namespaces. */
const WARNING_NAMESPACES_MAX = 3;

/** A custom resource whose workloads are tracked. It is called a root even if it has an owner. */
interface TrackedResource {
  readonly uid: string;
  readonly name: string;
  readonly hasOwner: boolean;
  /** The namespaces in which its workloads are searched for. */
  readonly namespaces: readonly string[];
  /** An existing workload from which the resource takes its pod template. */
  readonly templateWorkload: ObjectKey | undefined;
}

/**
 * Tracks the workloads and pods that a stack's custom resources own. It watches them in each
 * namespace that has a custom resource, together with any custom kinds that are intermediate
 * owners. A watch event enqueues only the owning resources.
 */
export class OwnedObjects {
  readonly #cluster: ClusterPort;
  readonly #queue: WorkQueue;
  readonly #watches: Watches;
  #index = new OwnerIndex();
  readonly #roots = new Map<ObjectKey, TrackedResource>();
  readonly #rootsByUid = new Map<string, ObjectKey>();
  readonly #rootsByNamespace = new Map<string, Set<ObjectKey>>();
  readonly #rootsByTemplateWorkload = new Index<ObjectKey>();
  /** The watched selections, by namespace. */
  #selections: ReadonlyMap<string, readonly ObjectSelection[]> = new Map();
  #failures: ReadonlyMap<string, readonly ListFailure[]> = new Map();
  /** Keyed by `apiVersion/kind`. */
  readonly #isNamespacedByKind = new Map<string, boolean>();
  #needsWatchUpdate = false;
  #warnings: readonly Warning[] | undefined;

  constructor(ports: Pick<StackPorts, "clock" | "cluster">, queue: WorkQueue) {
    this.#cluster = ports.cluster;
    this.#queue = queue;
    this.#watches = new Watches(ports, {
      add: (key, change) => this.#onChange(key, change),
      requestPass: () => queue.requestPass(),
    });
  }

  /** Whether `updateWatches` must be called. */
  get needsWatchUpdate(): boolean {
    return this.#needsWatchUpdate;
  }

  /** The selections that are watched for the custom resources of a namespace. */
  selectionsIn(namespace: string): readonly ObjectSelection[] {
    return this.#selections.get(namespace) ?? workloadSelectionsIn(namespace);
  }

  /** The custom resources that take their pod template from a workload. */
  dependentsOf(templateKey: ObjectKey): Iterable<ObjectKey> {
    return this.#rootsByTemplateWorkload.get(templateKey);
  }

  /** Starts and stops watches for the tracked resources. */
  async updateWatches(): Promise<void> {
    this.#needsWatchUpdate = false;
    // A root that has an owner may be an intermediate owner for another root.
    const intermediateOwners = [...this.#index.customOwners].flatMap(([uid, owner]) =>
      this.#isRootWithoutOwner(uid) ? [] : [owner],
    );
    const selections = new Map(
      [...this.#rootsByNamespace.keys()].map((each) => [each, [...workloadSelectionsIn(each)]]),
    );
    for (const { apiVersion, kind, namespace } of uniqueBy(intermediateOwners, scopeKey)) {
      const scope = (await this.#isNamespacedKind(apiVersion, kind)) ? namespace : "";
      const selection = optionalSelection({ apiVersion, kind }, scope);
      // A cluster-scoped intermediate owner may own workloads in any namespace.
      for (const each of namespace === "" ? selections.values() : [selections.get(namespace)]) {
        each?.push(selection);
      }
    }
    this.#selections = selections;
    this.#warnings = undefined;
    this.#watches.set([...selections.values()].flat());
    await this.#watches.waitForInitialLists();
  }

  /** Rebuilds the index if the watches need a resync. @returns the resources to refresh. */
  takeResync(): Iterable<ObjectKey> {
    if (!this.#watches.takeResync()) return [];
    this.#index = new OwnerIndex();
    for (const watch of this.#watches.all) {
      const state = watch.state();
      if (isForbidden(state)) continue;
      for (const [key, object] of state.objects) this.#index.set(key, object);
    }
    this.#failures = new Map(
      [...this.#selections].map(([namespace, selections]) => [
        namespace,
        selections.flatMap((each) => this.#findFailure(each)),
      ]),
    );
    this.#needsWatchUpdate = true;
    return this.#roots.keys();
  }

  /**
   * Returns what a custom resource owns. Later changes to those objects enqueue the resource's key.
   * @param resource Tracking stops if it is `undefined` or has no namespaces to search.
   * @param findLive Reads the stack's cache, which shows the stack's own writes before these
   * watches do.
   */
  track(
    key: ObjectKey,
    resource: { readonly object: JsonObject; readonly namespaces: readonly string[] } | undefined,
    findLive: (key: ObjectKey) => JsonObject | undefined,
  ): OwnedResources | undefined {
    const root = resource?.namespaces.length
      ? rootOf(resource.object, resource.namespaces)
      : undefined;
    if (!isSameRoot(this.#roots.get(key), root)) this.#setRoot(key, root);
    if (root === undefined) return undefined;
    const { uid, namespaces, templateWorkload: templateKey } = root;
    const failures = namespaces.flatMap((each) => this.#failures.get(each) ?? []);
    const template = templateKey && newerOf(this.#index.get(templateKey), findLive(templateKey));
    return toOwnedResources(this.#index.findDescendants(uid), failures, template);
  }

  /**
   * Warns about namespaces in which a missing permission hides the workloads of custom resources.
   */
  findWarnings(): readonly Warning[] {
    this.#warnings ??= this.#describeForbidden();
    return this.#warnings;
  }

  relist(): void {
    for (const watch of this.#watches.all) watch.relist();
  }

  close(): void {
    this.#watches.set([]);
  }

  #onChange(key: ObjectKey, change?: QueuedChange): void {
    const object = this.#watches
      .covering(key)
      .map((each) => each.state().objects.get(key))
      .find((each) => each !== undefined);
    const previousAncestors = this.#index.findAncestors(key);
    const haveCustomOwnersChanged = this.#index.set(key, object);
    if (haveCustomOwnersChanged) {
      this.#needsWatchUpdate = true;
      this.#queue.requestPass();
    }
    for (const uid of [...previousAncestors, ...this.#index.findAncestors(key)]) {
      const root = this.#rootsByUid.get(uid);
      if (root !== undefined) this.#queue.add(root, change);
    }
    for (const root of this.#rootsByTemplateWorkload.get(key)) this.#queue.add(root, change);
  }

  #setRoot(key: ObjectKey, root: TrackedResource | undefined): void {
    const previous = this.#roots.get(key);
    setOrDelete(this.#roots, key, root);
    this.#needsWatchUpdate = true;
    if (previous !== undefined) this.#rootsByUid.delete(previous.uid);
    if (previous?.templateWorkload) {
      this.#rootsByTemplateWorkload.delete(previous.templateWorkload, key);
    }
    for (const namespace of previous?.namespaces ?? []) {
      const keys = this.#rootsByNamespace.get(namespace);
      if (keys?.delete(key) === true && keys.size === 0) this.#rootsByNamespace.delete(namespace);
    }
    if (root === undefined) return;
    this.#rootsByUid.set(root.uid, key);
    if (root.templateWorkload) this.#rootsByTemplateWorkload.add(root.templateWorkload, key);
    for (const namespace of root.namespaces) {
      const keys = this.#rootsByNamespace.get(namespace) ?? new Set<ObjectKey>();
      this.#rootsByNamespace.set(namespace, keys.add(key));
    }
  }

  #isRootWithoutOwner(uid: string): boolean {
    const key = this.#rootsByUid.get(uid);
    return key !== undefined && this.#roots.get(key)?.hasOwner === false;
  }

  async #isNamespacedKind(apiVersion: string, kind: string): Promise<boolean> {
    const key = `${apiVersion}/${kind}`;
    const isNamespaced =
      this.#isNamespacedByKind.get(key) ??
      (await this.#cluster.findKind({ group: groupOf(apiVersion), kind }).catch(ignoreApiError))
        ?.isNamespaced;
    if (isNamespaced === undefined) return true;
    this.#isNamespacedByKind.set(key, isNamespaced);
    return isNamespaced;
  }

  /**
   * Returns a failure if the watch is forbidden or has never listed. During a later relist or
   * outage, the last known objects are used.
   */
  #findFailure(selection: ObjectSelection): readonly ListFailure[] {
    const state = this.#watches.stateOf(selection);
    if (state === undefined || state.kind === "synced" || state.kind === "not-served") return [];
    if (!isForbidden(state) && state.resourceVersion !== "") return [];
    const reason = state.reason || `${selection.kind} has not been listed yet`;
    return [{ selection, reason, isForbidden: isForbidden(state) }];
  }

  #describeForbidden(): readonly Warning[] {
    const forbiddenLists = [...this.#failures].flatMap(([namespace, failures]) =>
      failures
        .filter((each) => each.isForbidden && this.#mayHideWorkloads(each.selection, namespace))
        .map(({ selection }) => ({ kind: kindKeyOf(selection), namespace })),
    );
    if (forbiddenLists.length === 0) return [];
    const kinds = [...Map.groupBy(forbiddenLists, ({ kind }) => kind).keys()].toSorted().join(", ");
    const allNamespaces = [
      ...Map.groupBy(forbiddenLists, ({ namespace }) => namespace).keys(),
    ].toSorted();
    const omittedCount = allNamespaces.length - WARNING_NAMESPACES_MAX;
    const namespaces = `${allNamespaces.slice(0, WARNING_NAMESPACES_MAX).join(", ")}${omittedCount > 0 ? ` and ${omittedCount} more` : ""}`;
    const what = `${kinds} cannot be listed in namespace ${namespaces} (forbidden), so a custom resource there may count as rolled out before its pods are; grant list and watch on these kinds, or apply the output of lockstep install again`;
    return [{ where: "permissions", what }];
  }

  /**
   * Whether a forbidden list may hide a custom resource's workloads. The ownerReferences of an
   * unreadable intermediate owner are unknown. It is assumed to belong to a root if its name
   * contains the root's, because operators name their objects after the custom resource.
   */
  #mayHideWorkloads(selection: ObjectSelection, namespace: string): boolean {
    if (
      workloadSelectionsIn(namespace).some((each) => selectionKey(each) === selectionKey(selection))
    ) {
      return true;
    }
    const roots = [...(this.#rootsByNamespace.get(namespace) ?? [])];
    return [...this.#index.customOwners].some(
      ([uid, owner]) =>
        kindKeyOf(owner) === kindKeyOf(selection) &&
        !this.#rootsByUid.has(uid) &&
        roots.some((key) => owner.name.includes(this.#roots.get(key)?.name ?? "/")),
    );
  }
}

/** Ignores an API error, because a kind outside the stack must not fail the pass. */
function ignoreApiError(error: unknown): undefined {
  if (!(error instanceof ClusterError)) throw error;
}

function workloadSelectionsIn(namespace: string): readonly ObjectSelection[] {
  return OWNED_KINDS.map((kind) => optionalSelection(kind, namespace));
}

function optionalSelection(
  kind: Pick<ObjectSelection, "apiVersion" | "kind">,
  namespace: string,
): ObjectSelection {
  return { ...kind, namespace, labelSelector: "", name: "", isOptional: true };
}

function rootOf(object: JsonObject, namespaces: readonly string[]): TrackedResource {
  return {
    uid: uidOf(object),
    name: idOf(object).name,
    hasOwner: listAt(object, "metadata", "ownerReferences").length > 0,
    namespaces,
    templateWorkload: findTemplateWorkload(object),
  };
}

function isSameRoot(a: TrackedResource | undefined, b: TrackedResource | undefined): boolean {
  return (
    a?.uid === b?.uid &&
    a?.hasOwner === b?.hasOwner &&
    a?.templateWorkload === b?.templateWorkload &&
    haveSameItems(a?.namespaces ?? [], b?.namespaces ?? [])
  );
}

function newerOf(a: JsonObject | undefined, b: JsonObject | undefined): JsonObject | undefined {
  return a === undefined || (b !== undefined && !isNewer(a, b)) ? b : a;
}
