import { type JsonObject, listAt, objectAt, textAt } from "../../model/object/json.ts";
import { workloadFamilyOf } from "../../model/object/kind-family.ts";
import { idOf } from "../../model/object/live-object.ts";
import { type VersionPaths, versionRuleOf } from "../graph/declared-version.ts";

/** How to list the candidate pods of an object. */
export interface PodSelection {
  /** A `metav1.LabelSelector`. */
  readonly selector: JsonObject;
  /** The object is a Deployment, so its ReplicaSets must be listed too, with the same selector. */
  readonly hasReplicaSets: boolean;
}

/**
 * The selector for an object's candidate pods, or `undefined` if it has none. `findLivePods` then
 * checks ownership.
 */
export function podSelectionOf(object: JsonObject, paths?: VersionPaths): PodSelection | undefined {
  const family = workloadFamilyOf(object);
  if (family === "Pod") return undefined;
  if (family === "CronJob") return { selector: ALL_JOB_PODS_SELECTOR, hasReplicaSets: false };
  if (family !== undefined) {
    const selector = objectAt(object, "spec", "selector") ?? MATCH_NOTHING;
    return { selector, hasReplicaSets: family === "Deployment" };
  }
  const { podLabel } = versionRuleOf(object, paths);
  if (podLabel === undefined) return undefined;
  return { selector: { matchLabels: { [podLabel]: idOf(object).name } }, hasReplicaSets: false };
}

/** Selects the pods of all Jobs. A CronJob has no selector of its own. */
const ALL_JOB_PODS_SELECTOR: JsonObject = {
  matchExpressions: [{ key: "job-name", operator: "Exists" }],
};

/** Selects no pods, because no label has an empty key. */
const MATCH_NOTHING: JsonObject = { matchExpressions: [{ key: "", operator: "Exists" }] };

/**
 * A `metav1.LabelSelector` as the text of a `labelSelector` query.
 *
 * @returns empty for a selector that selects everything or that is missing.
 * @see https://kubernetes.io/docs/concepts/overview/working-with-objects/labels/#label-selectors
 */
export function formatLabelSelector(selector: JsonObject | undefined): string {
  const equalities = Object.entries(objectAt(selector, "matchLabels") ?? {}).flatMap(
    ([key, value]) => (typeof value === "string" ? [`${key}=${value}`] : []),
  );
  const expressions = listAt(selector, "matchExpressions").flatMap((expression) => {
    const key = textAt(expression, "key") ?? "";
    const values = listAt(expression, "values").map(String).join(",");
    const operator = textAt(expression, "operator");
    if (operator === "In") return `${key} in (${values})`;
    if (operator === "NotIn") return `${key} notin (${values})`;
    if (operator === "Exists") return key;
    return operator === "DoesNotExist" ? `!${key}` : [];
  });
  return [...equalities, ...expressions].join(",");
}
