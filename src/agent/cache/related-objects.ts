import { Index } from "../../core/model/base/collections.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import type { ObjectKey } from "../../core/model/object/object-id.ts";
import type { RelatedReads } from "../../core/rollout/pods/related-reads.ts";
import type { ClusterPort, ObjectSelection } from "../../ports/cluster-port.ts";
import { kindAndNamespaceOf, scopeKey } from "../runtime/selections.ts";
import type { Watches } from "./watches.ts";

/**
 * Tracks the other objects that are needed to assess an object's rollout, such as the StorageClass
 * of a pending PVC. The object's live state determines what to watch.
 */
export class RelatedObjects {
  readonly #watches: Watches;
  readonly #selections = new Map<ObjectKey, readonly ObjectSelection[]>();
  /** The tracked objects, by the kind and namespace of each of their selections. */
  readonly #dependents = new Index<ObjectKey>();

  constructor(watches: Watches) {
    this.#watches = watches;
  }

  get selections(): readonly ObjectSelection[] {
    return [...this.#selections.values()].flat();
  }

  get needsNewWatch(): boolean {
    return this.selections.some((each) => this.#watches.stateOf(each) === undefined);
  }

  /** The objects whose rollout status may depend on the given object. */
  dependentsOf(key: ObjectKey): Iterable<ObjectKey> {
    if (this.#selections.size === 0) return [];
    const { kind, namespace } = kindAndNamespaceOf(key);
    return this.#dependents.get(`${kind} ${namespace}`);
  }

  /**
   * Registers an object's related selections and returns the related objects. Returns `undefined`
   * unless every required watch is synced, because a partial result would mislead: for example, a
   * subset of the pods cannot show the lowest running version.
   */
  track(key: ObjectKey, related: RelatedReads | undefined): readonly JsonObject[] | undefined {
    for (const each of this.#selections.get(key) ?? []) {
      this.#dependents.delete(scopeKey(each), key);
    }
    this.#selections.delete(key);
    if (related === undefined) return undefined;
    const selections = selectionsOf(related);
    this.#selections.set(key, selections);
    for (const each of selections) this.#dependents.add(scopeKey(each), key);
    const states = selections.map((each) => this.#watches.stateOf(each));
    const isIncomplete = related.sources.some(
      ({ isOptional }, index) => isOptional !== true && states[index]?.kind !== "synced",
    );
    if (isIncomplete) return undefined;
    return related.pick(states.flatMap((state) => [...(state?.objects.values() ?? [])]));
  }
}

/**
 * Lists the related objects from the API server. Returns `undefined` if a required list is
 * forbidden. @throws {ClusterError}
 */
export async function listRelated(
  related: RelatedReads,
  cluster: ClusterPort,
): Promise<readonly JsonObject[] | undefined> {
  const lists = await Promise.all(
    selectionsOf(related).map(async (selection, index) =>
      cluster.list(selection).catch((error: unknown) => {
        if (!(error instanceof ClusterError) || error.code !== "forbidden") throw error;
        return related.sources[index]?.isOptional === true ? [] : undefined;
      }),
    ),
  );
  return lists.every((each) => each !== undefined) ? related.pick(lists.flat()) : undefined;
}

function selectionsOf({ sources }: RelatedReads): readonly ObjectSelection[] {
  return sources.map(({ apiVersion, kind, namespace, name, isDenialSilent }) => ({
    apiVersion,
    kind,
    namespace,
    name,
    labelSelector: "",
    ...(isDenialSilent === true && { isOptional: true }),
  }));
}
