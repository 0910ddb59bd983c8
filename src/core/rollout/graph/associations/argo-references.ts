import { type Json, textAt, valueAt } from "../../../model/object/json.ts";

/** Argo Rollouts' reference types that do not use the fields `kind`, `namespace` and `name`. */
export type ArgoReferenceFormat = "AnalysisTemplateRef" | "IstioVirtualService";

/**
 * Converts an Argo Rollouts reference to `kind`, `namespace` and `name`.
 *
 * @see https://github.com/argoproj/argo-rollouts/blob/HEAD/utils/istio/istio.go for the form
 * `name.namespace`
 */
export function toPlainReference(value: Json, format: ArgoReferenceFormat): Json {
  if (format === "AnalysisTemplateRef") {
    const name = textAt(value, "templateName") ?? "";
    const isClusterScoped = valueAt(value, "clusterScope") === true;
    return isClusterScoped ? { name, kind: "ClusterAnalysisTemplate" } : { name };
  }
  const name = (textAt(value, "name") ?? "").replace(/\.cluster\.local$/, "");
  const dot = name.lastIndexOf(".");
  return dot < 0 ? { name } : { name: name.slice(0, dot), namespace: name.slice(dot + 1) };
}
