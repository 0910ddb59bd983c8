import { type JsonObject, objectAt, textAt } from "../../model/object/json.ts";

/** The `spec` of the OCIRepository that a HelmRelease declares in `spec.chart`, if it does. */
export function inlineRepositoryOf(body: JsonObject): JsonObject | undefined {
  const chart = objectAt(body, "spec", "chart");
  return textAt(chart, "kind") === "OCIRepository" ? objectAt(chart, "spec") : undefined;
}
