import { Index, setOrDelete } from "../../core/model/base/collections.ts";
import { compareText } from "../../core/model/base/text.ts";
import { type JsonObject, objectAt } from "../../core/model/object/json.ts";
import { matchesLabelSelector } from "../../core/model/object/label-index.ts";
import { idOf, uidOf } from "../../core/model/object/live-object.ts";
import type { ObjectKey, ObjectRef } from "../../core/model/object/object-id.ts";
import type { VersionPaths } from "../../core/rollout/graph/declared-version.ts";
import { podSelectionOf } from "../../core/rollout/pods/selector.ts";
import type { RolloutStatus } from "../../core/rollout/rollout-status.ts";
import type { ObjectSelection } from "../../ports/cluster-port.ts";
import { isForbidden } from "../runtime/access/fallback-watch.ts";
import { kindAndNamespaceOf, podSelection } from "../runtime/selections.ts";
import type { Watches } from "./watches.ts";

type Pods = Pick<RolloutStatus, "pods" | "replicaSets" | "endedPod" | "awaitsPodList">;

const NO_PODS: Pods = { pods: [], replicaSets: [] };

/** The watches that show the pods of an object. */
export function podSelections(object: JsonObject, paths: VersionPaths): readonly ObjectSelection[] {
  const selection = podSelectionOf(object, paths);
  if (selection === undefined) return [];
  const { namespace } = idOf(object);
  const pods = podSelection("Pod", namespace);
  return selection.hasReplicaSets ? [pods, podSelection("ReplicaSet", namespace)] : [pods];
}

/** The watches that show the pods of an object that has not been read yet. */
export function podSelectionsOfRef(
  { id, apiVersion }: ObjectRef,
  paths: VersionPaths,
): readonly ObjectSelection[] {
  const metadata = { name: id.name, namespace: id.namespace };
  return podSelections({ apiVersion, kind: id.kind, metadata }, paths);
}

/** Pods and ReplicaSets by label, and the workloads that select them. */
export class PodIndex {
  /** The pods and ReplicaSets. */
  readonly #objects = new Map<ObjectKey, JsonObject>();
  readonly #objectsByLabel = new Index<ObjectKey>();
  /** Each workload is indexed under the rarest of its `indexKeys`. */
  readonly #workloads = new Map<
    ObjectKey,
    { readonly label: string; readonly selector: JsonObject }
  >();
  readonly #workloadsByLabel = new Index<ObjectKey>();

  readonly #watches: Watches;

  constructor(watches: Watches) {
    this.#watches = watches;
  }

  get keys(): Iterable<ObjectKey> {
    return this.#objects.keys();
  }

  /**
   * Updates a pod or ReplicaSet from its watch. @returns the workloads that select it, or did so
   * before.
   */
  update(key: ObjectKey): readonly ObjectKey[] {
    const isPod = key.startsWith("Pod/");
    if (!isPod && !key.startsWith("ReplicaSet.apps/")) return [];
    const { namespace } = kindAndNamespaceOf(key);
    const object = this.#watches
      .stateOf(podSelection(isPod ? "Pod" : "ReplicaSet", namespace))
      ?.objects.get(key);
    const previous = this.#objects.get(key);
    if (!setOrDelete(this.#objects, key, object)) return [];
    const affectedWorkloads: ObjectKey[] = [];
    for (const oldOrNew of [previous, object].filter((each) => each !== undefined)) {
      const labels = objectAt(oldOrNew, "metadata", "labels");
      for (const label of indexKeys(namespace, labels)) {
        if (oldOrNew === previous) this.#objectsByLabel.delete(label, key);
        else this.#objectsByLabel.add(label, key);
        for (const workload of this.#workloadsByLabel.get(label)) {
          if (matchesLabelSelector(labels, this.#workloads.get(workload)?.selector ?? null)) {
            affectedWorkloads.push(workload);
          }
        }
      }
    }
    return affectedWorkloads;
  }

  /**
   * Returns the pods and ReplicaSets that a workload selects, and registers the workload for
   * `update`.
   */
  track(key: ObjectKey, workload: JsonObject | undefined, paths: VersionPaths): Pods {
    const previous = this.#workloads.get(key);
    if (previous !== undefined) this.#workloadsByLabel.delete(previous.label, key);
    this.#workloads.delete(key);
    const selection = workload && podSelectionOf(workload, paths);
    if (workload === undefined || selection === undefined) return NO_PODS;
    const { selector, hasReplicaSets } = selection;
    const label = indexKeys(
      kindAndNamespaceOf(key).namespace,
      objectAt(selector, "matchLabels"),
    ).reduce((rarest, each) =>
      this.#countWithLabel(each) < this.#countWithLabel(rarest) ? each : rarest,
    );
    this.#workloads.set(key, { label, selector });
    this.#workloadsByLabel.add(label, key);
    const selectedObjects: Record<"pods" | "replicaSets", JsonObject[]> = {
      pods: [],
      replicaSets: [],
    };
    for (const each of [...this.#objectsByLabel.get(label)].toSorted(compareText)) {
      const object = this.#objects.get(each);
      if (
        object === undefined ||
        !matchesLabelSelector(objectAt(object, "metadata", "labels"), selector)
      ) {
        continue;
      }
      if (each.startsWith("Pod/")) selectedObjects.pods.push(object);
      else if (hasReplicaSets) selectedObjects.replicaSets.push(object);
    }
    const endedPod = this.#watches.endedPods.get(uidOf(workload));
    const awaitsPodList = podSelections(workload, paths).some((each) => this.#awaitsList(each));
    return {
      ...selectedObjects,
      ...(endedPod && { endedPod }),
      ...(awaitsPodList && { awaitsPodList }),
    };
  }

  /** A watch that fails later keeps its last objects. A forbidden list is not awaited, because it may never come. */
  #awaitsList(selection: ObjectSelection): boolean {
    const state = this.#watches.stateOf(selection);
    return state?.objects.size === 0 && state.kind !== "synced" && !isForbidden(state);
  }

  #countWithLabel(label: string): number {
    return this.#objectsByLabel.get(label).size + this.#workloadsByLabel.get(label).size;
  }
}

/** Returns one index key per label, plus the bare namespace for selectors without `matchLabels`. */
function indexKeys(namespace: string, labels: JsonObject | undefined): readonly string[] {
  return [
    ...Object.entries(labels ?? {}).map(
      ([name, value]) => `${namespace} ${name}=${JSON.stringify(value)}`,
    ),
    namespace,
  ];
}
