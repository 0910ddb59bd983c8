import type { JsonObject } from "../../model/object/json.ts";
import { isBuiltInKind } from "../../model/object/kind-family.ts";
import { idOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectId } from "../../model/object/object-id.ts";
import type { HealthRules } from "../health-rule.ts";

/** The namespaces of these objects. A Namespace contributes its own name. */
export function namespacesOf(ids: readonly ObjectId[]): readonly string[] {
  const names = new Set(ids.map((id) => (id.kind === "Namespace" ? id.name : id.namespace)));
  return [...names].filter((each) => each !== "").toSorted();
}

/**
 * The namespaces to search for a custom resource's workloads. An owner reference cannot cross
 * namespaces. A cluster-scoped resource may own objects anywhere, so its search is limited to the
 * stack's namespaces.
 */
export function findWorkloadNamespaces(
  object: JsonObject,
  stackNamespaces: readonly string[],
  rules: HealthRules,
): readonly string[] {
  if (isBuiltInKind(object)) return [];
  const id = idOf(object);
  if (rules.get(kindKey(id))?.workloads === "ignored") return [];
  return id.namespace === "" ? stackNamespaces : [id.namespace];
}
