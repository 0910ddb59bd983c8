/**
 * What only one of the tools does, and which. A stack follows these traits if `source.conventions` or
 * `children.from` names the tool. The rules of a child that stands for a tool's object are in its `Profile`.
 */
const TOOL_BY_TRAIT = {
  /** Skips the files that `.sourceignore`, `source.ignore` or the default rules exclude. */
  readsSourceIgnore: "flux",
  /** Builds each outermost kustomization, and reads only YAML files outside them. */
  buildsOutermost: "flux",
  /** Rewrites a kustomization before the build, and reads its own objects with kustomize's YAML. */
  readsThroughKustomize: "flux",
  /** Takes `.argocd-source.yaml` for any other file. */
  ignoresOverrideFiles: "flux",
  /** Decrypts with the cloud identity of its pod. */
  decryptsWithKms: "flux",
  /** The API server adds defaults to the `spec` of its objects. */
  getsDefaults: "flux",
  /** Reads subfolders only if the object asks for it. */
  skipsSubfolders: "argocd",
  /** Skips a plain file that has the skip marker, or does not look like a manifest. It accepts repeated keys. */
  skipsPlainFiles: "argocd",
  /** Reads nothing else in a folder that has a kustomization. */
  buildsOwnKustomizationOnly: "argocd",
  /** Adds images and components as `kustomize edit` does. */
  usesKustomizeEdit: "argocd",
  readsSubmodules: "argocd",
  /** Reads an OCI artifact that is a Helm chart. */
  readsChartArtifacts: "argocd",
  /** May have plugins, which resolve a value such as `ref+vault://…`, or decrypt with a mounted key. */
  hasSecretPlugins: "argocd",
  /** Its objects name the cluster that they are for. */
  namesClusters: "argocd",
  /** Gives the same ignore rules to all applications, of which few need them. */
  sharesIgnoreRules: "argocd",
} as const;

/** @param tools The value of `source.conventions` or `children.from`. */
export function hasTrait(
  tools: string | readonly string[] | undefined,
  trait: keyof typeof TOOL_BY_TRAIT,
): boolean {
  const tool = TOOL_BY_TRAIT[trait];
  return typeof tools === "object" ? tools.includes(tool) : tools === tool;
}
