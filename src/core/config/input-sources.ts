import { type DataObjectId, isSameDataObject } from "../manifests/inputs/data-objects.ts";
import type { StackConfig } from "./agent-config.ts";

/** The ConfigMaps and Secrets of `substitute.from`, `helm.valuesFrom` and `resourceSet.copyFrom`. */
export function inputSourcesOf(
  stack: Pick<StackConfig, "helm" | "namespace" | "resourceSet" | "substitute">,
): readonly DataObjectId[] {
  return [
    ...(stack.substitute?.from ?? []),
    ...(stack.helm.valuesFrom ?? []),
    ...(stack.resourceSet?.copyFrom ?? []),
  ].map(({ kind, name, namespace = stack.namespace }) => ({ kind, namespace, name }));
}

/** The ConfigMaps and Secrets to read from the cluster: those that no ancestor's Git determines. */
export function clusterSourcesOf(
  config: Pick<StackConfig, "helm" | "namespace" | "parent" | "resourceSet" | "substitute">,
): readonly DataObjectId[] {
  const dataObjects = (config.parent?.dataObjects ?? []).filter(
    (each) =>
      each.live === undefined &&
      !config.resourceSet?.copyFrom.some((id) => isSameDataObject(each, id)),
  );
  return inputSourcesOf(config).filter(
    (id, index, all) =>
      ![...dataObjects, ...all.slice(0, index)].some((each) => isSameDataObject(each, id)),
  );
}
