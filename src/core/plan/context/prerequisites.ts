import { isCrd } from "../../model/object/kind-family.ts";
import { kindKey, type ObjectId, objectKey } from "../../model/object/object-id.ts";
import { definedKind } from "../../rollout/graph/model/object-set.ts";
import type { ObjectState } from "../desired/object-state.ts";
import type { PlanContext } from "./plan-context.ts";

/**
 * The object's Namespace and CRD, if Git has them. The API server rejects the object without them.
 * They are recognized by their manifests, not by the `origin` of their edges, because a stricter
 * edge to the same target, such as that of a sync wave, replaces the original edge.
 */
export function findNamespaceAndCrd(
  { key, manifest: { id } }: ObjectState,
  { edgesFrom, states }: PlanContext,
): readonly ObjectState[] {
  return (edgesFrom.get(key) ?? []).flatMap(({ target }) => {
    const item = states.get(objectKey(target));
    return item !== undefined && isNeededBy(id, item) ? [item] : [];
  });
}

function isNeededBy(dependent: ObjectId, { manifest: { id, body } }: ObjectState): boolean {
  if (isCrd(id)) return definedKind(body) === kindKey(dependent);
  return id.group === "" && id.kind === "Namespace" && id.name === dependent.namespace;
}
