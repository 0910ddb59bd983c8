import { textAt } from "../../model/object/json.ts";
import { isCrd } from "../../model/object/kind-family.ts";
import { type ObjectId, objectKey } from "../../model/object/object-id.ts";
import type { ObjectState } from "../desired/object-state.ts";
import type { PlanContext } from "./plan-context.ts";

/**
 * The object's Namespace and CRD, if Git has them. The API server rejects the object without them. The origin
 * of an edge does not identify them, because a stricter edge, such as that of a sync wave, replaces it.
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

function isNeededBy({ group, kind, namespace }: ObjectId, { manifest }: ObjectState): boolean {
  const { id, body } = manifest;
  if (!isCrd(id)) return id.group === "" && id.kind === "Namespace" && id.name === namespace;
  return textAt(body, "spec", "group") === group && textAt(body, "spec", "names", "kind") === kind;
}
