import type { ToolName } from "../../catalogue/delivery/tool-names.ts";
import type { JsonObject } from "../../model/object/json.ts";

/**
 * The rules for a stack that is defined by objects of Flux or Argo CD (the tools). They keep the
 * tools' metadata in place, so that a user can switch back.
 */
export interface ToolRules {
  /** The tools: `flux`, `argocd` or both. */
  readonly names: readonly ToolName[];
  /** Path patterns of the labels and annotations that Flux or Argo CD sets. */
  readonly toolTrackingPaths: readonly string[];
  /** The Helm release, if the stack comes from a Flux HelmRelease. */
  readonly helmRelease?: { readonly name: string; readonly namespace: string };
  /** Whether a live object is a tool's custom resource or part of its installation. */
  readonly owns: (live: JsonObject) => boolean;
  /** Why an Application leaves this object alone; `undefined` if it does not. */
  readonly explainExclusion?: (live: JsonObject) => string | undefined;
  /** Set if an Application leaves out some manifests because of their labels. */
  readonly hasSelectors?: true;
}
