import type { DataObjectId } from "../manifests/inputs/data-objects.ts";
import type { StackConfig } from "./agent-config.ts";

/** The ConfigMaps and Secrets of `substitute.from` and `helm.valuesFrom`. */
export function inputSourcesOf(
  stack: Pick<StackConfig, "helm" | "namespace" | "substitute">,
): readonly DataObjectId[] {
  return [...(stack.substitute?.from ?? []), ...(stack.helm.valuesFrom ?? [])].map(
    ({ kind, name, namespace = stack.namespace }) => ({ kind, namespace, name }),
  );
}
