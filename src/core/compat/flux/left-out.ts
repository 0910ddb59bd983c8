import type { ParsedManifest } from "../../manifests/manifest.ts";
import { type JsonObject, objectAt, textAt } from "../../model/object/json.ts";
import type { MappingContext, ToolObject } from "../tool.ts";
import { inlineRepositoryOf } from "./inline-repository.ts";
import { FLUX_SYSTEM, GROUPS, isFluxGroup } from "./names.ts";

const INSTALLATION_CHARTS: ReadonlySet<string> = new Set([
  "flux-operator",
  "flux-instance",
  "flux2",
]);

/** The kinds that `flux install` writes, and that users do not label for their own dashboards or settings. */
const INSTALLATION_KIND =
  /^(?:CustomResourceDefinition|(?:Cluster)?Role(?:Binding)?|ServiceAccount|Service|Deployment|NetworkPolicy|ResourceQuota)$/;

/**
 * Whether an object is part of Flux itself. Namespaces never are, because applications keep their
 * Secrets and variables in `flux-system`.
 */
export function isInstallation({ id, body, variableProblems }: ParsedManifest): boolean {
  return (
    isFluxGroup(id.group) ||
    (isPartOfFlux(body) && INSTALLATION_KIND.test(id.kind)) ||
    (isPartOfFlux(body) && variableProblems !== undefined && id.namespace === FLUX_SYSTEM)
  );
}

export function isPartOfFlux(body: JsonObject): boolean {
  return textAt(body, "metadata", "labels", "app.kubernetes.io/part-of") === "flux";
}

/** Why a Kustomization or HelmRelease does not run here, if it does not. */
export function findLeftOutReason(object: ToolObject, context: MappingContext): string | undefined {
  if (objectAt(object.body, "spec", "kubeConfig") !== undefined) return "it is for another cluster";
  const chart = chartLocationOf(object, context)?.split("/").at(-1) ?? "";
  return INSTALLATION_CHARTS.has(chart) ? "it installs Flux" : undefined;
}

function chartLocationOf({ id, body }: ToolObject, { peek }: MappingContext): string | undefined {
  const reference = objectAt(body, "spec", "chartRef");
  if (reference === undefined) {
    return (
      textAt(inlineRepositoryOf(body), "url") ?? textAt(body, "spec", "chart", "spec", "chart")
    );
  }
  const source = peek({
    group: GROUPS.source,
    kind: "OCIRepository",
    namespace: textAt(reference, "namespace") ?? id.namespace,
    name: textAt(reference, "name") ?? "",
  });
  return textAt(source?.body, "spec", "url");
}
