import { findOperatorTargets, OPERATORS } from "../../../catalogue/delivery/operators.ts";
import { kindKey, objectKey } from "../../../model/object/object-id.ts";
import { type Edge, makeEdge } from "../model/edge.ts";
import type { ObjectSet } from "../model/object-set.ts";

export const TAKEOVER_ORIGIN = "structure:taken-over";

/**
 * Orders a resource after the objects that its operator takes over, such as a Canary after its Service. The
 * operator would create a missing one as its own, and its finalizer fails without it.
 */
export function findTakeoverEdges(set: ObjectSet): readonly Edge[] {
  return OPERATORS.flatMap((operator) =>
    (set.byKind.get(operator.kind) ?? []).flatMap((resource) =>
      findOperatorTargets(operator, resource)
        .filter(
          (id) =>
            operator.targets.get(kindKey(id))?.takesOver !== undefined &&
            set.byKey.has(objectKey(id)),
        )
        .map((target) =>
          makeEdge(
            { dependent: resource.id, target, gate: { kind: "exists" }, origin: TAKEOVER_ORIGIN },
            { isOptional: true },
          ),
        ),
    ),
  );
}
