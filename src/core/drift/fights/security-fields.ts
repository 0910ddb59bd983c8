import { isJsonList, isJsonObject, type Json } from "../../model/object/json.ts";
import type { ObjectId } from "../../model/object/object-id.ts";
import { escapedSegments } from "../../model/object/pointer.ts";
import type { Drift } from "../drift.ts";

/** The API groups in which every kind affects permissions: RBAC and admission. */
export const SECURITY_GROUPS: ReadonlySet<string> = new Set([
  "rbac.authorization.k8s.io",
  "admissionregistration.k8s.io",
]);

const SECURITY_FIELDS: ReadonlySet<string> = new Set(["image", "securityContext"]);

/** Top-level fields that never contain a pod spec. */
const FIELDS_WITHOUT_POD_SPEC: ReadonlySet<string> = new Set([
  "metadata",
  "data",
  "binaryData",
  "stringData",
]);

/** A value nested deeper than this is assumed to contain a security field. */
const DEPTH_MAX = 32;

/**
 * Whether the drift affects RBAC, admission, a network policy of any vendor, or the field `image`
 * or `securityContext`. A value that contains one of those fields, such as a container, counts too.
 * `fights.onBudget: stop` does not apply to such drift, so it is still reverted after a fight
 * exceeds its limit of reverts (`fights.budget`).
 */
export function affectsSecurity(drift: Pick<Drift, "id" | "path" | "desired" | "live">): boolean {
  const { id, path, desired, live } = drift;
  if (isSecurityKind(id)) return true;
  const segments = escapedSegments(path);
  const [topLevelField] = segments;
  if (topLevelField === undefined || FIELDS_WITHOUT_POD_SPEC.has(topLevelField)) return false;
  return (
    segments.some((each) => SECURITY_FIELDS.has(each)) ||
    [desired, live].some((each) => containsSecurityField(each, 0))
  );
}

/** Whether the object is part of RBAC or admission, or is a network policy of any vendor. */
export function isSecurityKind({ group, kind }: ObjectId): boolean {
  return SECURITY_GROUPS.has(group) || kind.endsWith("NetworkPolicy");
}

function containsSecurityField(value: Json | undefined, depth: number): boolean {
  if (depth > DEPTH_MAX) return true;
  if (isJsonList(value)) return value.some((each) => containsSecurityField(each, depth + 1));
  if (!isJsonObject(value)) return false;
  return Object.entries(value).some(
    ([name, each]) => SECURITY_FIELDS.has(name) || containsSecurityField(each, depth + 1),
  );
}
