import type { ToolName } from "../catalogue/delivery/tool-names.ts";
import type { JsonObject } from "../model/object/json.ts";
import type { ObjectId } from "../model/object/object-id.ts";
import type { StackConfig } from "./agent-config.ts";

/** An entry of `children.roots`: an object that Argo CD or Flux has outside Git. */
export interface ConfiguredRoot extends JsonObject {
  readonly kind: string;
  readonly name: string;
  readonly namespace: string;
  readonly spec: JsonObject;
}

/** Stands for the file of a root in messages and records. */
export const ROOTS_FILE = "children.roots";

export function rootsOf({ children }: Pick<StackConfig, "children">): readonly ConfiguredRoot[] {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the schema has checked that `spec` is JSON
  return (children?.roots ?? []) as readonly ConfiguredRoot[];
}

export function findRoot(id: ObjectId, stack: StackConfig): ConfiguredRoot | undefined {
  return rootsOf(stack).find(
    ({ kind, name, namespace }) =>
      name === id.name && kind === id.kind && namespace === id.namespace,
  );
}

export const FLUX_API_VERSIONS: ReadonlyMap<string, string> = new Map([
  ["Kustomization", "kustomize.toolkit.fluxcd.io/v1"],
  ["HelmRelease", "helm.toolkit.fluxcd.io/v2"],
]);

export function toolOfRoot(kind: string): ToolName {
  return FLUX_API_VERSIONS.has(kind) ? "flux" : "argocd";
}
