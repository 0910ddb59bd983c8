import type { ToolName } from "../../manifests/files/conventions.ts";
import type { JsonObject } from "../../model/object/json.ts";

/** What a stack leaves as it is, so that Flux or Argo CD can manage its objects again. */
export interface ToolRules {
  /** The tools: `flux`, `argocd` or both. */
  readonly names: readonly ToolName[];
  /** Path patterns of the labels and annotations that Flux or Argo CD sets. */
  readonly toolTrackingPaths: readonly string[];
  /** Set for a HelmRelease. */
  readonly helmRelease?: { readonly name: string; readonly namespace: string };
  /** Whether a live object is one of the tools' own, such as an Application or a controller. */
  readonly owns: (live: JsonObject) => boolean;
}
