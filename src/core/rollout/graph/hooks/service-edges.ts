import type { Manifest } from "../../../manifests/manifest.ts";
import { mapValues } from "../../../model/base/collections.ts";
import { objectAt } from "../../../model/object/json.ts";
import { podTemplateOrPodOf } from "../../../model/object/kind-family.ts";
import { indexLabels, selectByLabels } from "../../../model/object/label-index.ts";
import { kindKey, type ObjectKey, objectKey } from "../../../model/object/object-id.ts";
import type { Edge, RolloutPosition } from "../model/edge.ts";
import { structureEdge } from "../structure/edges.ts";

/** An object at its own stage, and the object whose stage it takes: itself, or its earliest dependent. */
export interface Placement {
  readonly own: RolloutPosition;
  readonly root: RolloutPosition;
}

/**
 * Adds edges from a hook to the Services of the workloads that go ahead for it, because it reaches them through
 * those. A Service stays where it is if Git puts it in a later wave than the workload, or after anything else.
 */
export function findServiceEdges(
  manifests: readonly Manifest[],
  placements: ReadonlyMap<ObjectKey, Placement>,
  dependencies: ReadonlyMap<ObjectKey, readonly Edge[]>,
): readonly Edge[] {
  const workloads = manifests.flatMap(({ id, body }) => {
    const placement = placements.get(objectKey(id));
    const labels = objectAt(podTemplateOrPodOf(body), "metadata", "labels");
    const isAhead = placement !== undefined && isHookPrerequisite(placement);
    return isAhead && labels !== undefined && id.group !== "batch" ? { ...placement, labels } : [];
  });
  const indexes = mapValues(
    Map.groupBy(workloads, ({ own }) => own.id.namespace),
    (group) => indexLabels(group, ({ labels }) => labels),
  );
  return manifests.flatMap(({ id, body, hook }) => {
    const index = kindKey(id) === "Service" && !hook ? indexes.get(id.namespace) : undefined;
    const matchLabels = objectAt(body, "spec", "selector") ?? {};
    const service = index && placements.get(objectKey(id));
    if (!index || !service || Object.keys(matchLabels).length === 0) return [];
    return selectByLabels(index, { matchLabels })
      .filter(({ own, root }) => service.root.stage > root.stage && service.own.stage <= own.stage)
      .filter(({ own }) =>
        (dependencies.get(service.own.key) ?? []).every(
          ({ target }) => kindKey(target) === "Namespace" || objectKey(target) === own.key,
        ),
      )
      .map(({ root }) => structureEdge(root.id, id));
  });
}

export function isHookPrerequisite({ own, root }: Placement): boolean {
  return root.hook !== undefined && own.hook === undefined && own.stage > root.stage;
}
