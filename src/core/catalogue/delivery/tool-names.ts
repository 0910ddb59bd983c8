/** The values of `source.conventions`: the tools whose file exclusion rules a stack can follow. */
export const CONVENTIONS = ["flux", "argocd"] as const;

export type ToolName = (typeof CONVENTIONS)[number];
