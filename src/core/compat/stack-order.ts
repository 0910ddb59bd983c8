import type { StackConfig } from "../config/agent-config.ts";
/**
 * What the `dependsOn` of a stack means. The entries of an Application come from sync waves, and those of a Flux
 * object ask only for readiness.
 */
export function dependencyKindOf({ parent }: StackConfig): "dependsOn" | "readiness" | "wave" {
  const tool = parent?.tool?.name;
  return tool === undefined ? "dependsOn" : ({ argocd: "wave", flux: "readiness" } as const)[tool];
}

/**
 * What makes a stack ready for a `readiness` edge. Helm judges a release only until its install or upgrade ends. A
 * Kustomization without `wait` is judged only by its `healthChecks`, and not by its children.
 *
 * Source: `checkDependencies` and `checkHealth` in internal/controller/kustomization_controller.go of
 * github.com/fluxcd/kustomize-controller.
 */
export function readinessOf({
  gates,
  parent,
}: StackConfig): "applied" | "checked" | "rolled-out" | "succeeded-once" {
  if (parent?.tool?.id.kind === "HelmRelease") {
    return gates.startsPostHooksAtOnce === true ? "applied" : "succeeded-once";
  }
  return parent?.tool?.skipsHealth === true ? "checked" : "rolled-out";
}
