import type { ParsedManifest } from "../../../manifests/manifest.ts";
import { objectAt, textAt } from "../../../model/object/json.ts";
import type { MappingContext, ToolObject } from "../tool.ts";
import { GROUPS, isFluxGroup } from "./names.ts";

const INSTALLATION_CHARTS: ReadonlySet<string> = new Set([
  "flux-operator",
  "flux-instance",
  "flux2",
]);

/**
 * Whether an object is part of Flux itself. Namespaces never are, because applications keep their
 * Secrets and variables in `flux-system`.
 */
export function isInstallation({ id, body }: ParsedManifest): boolean {
  const partOf = textAt(body, "metadata", "labels", "app.kubernetes.io/part-of");
  return isFluxGroup(id.group) || (partOf === "flux" && id.kind !== "Namespace");
}

/** Why a Kustomization or HelmRelease does not run here, if it does not. */
export function findLeftOutReason(object: ToolObject, context: MappingContext): string | undefined {
  if (objectAt(object.body, "spec", "kubeConfig") !== undefined) return "it is for another cluster";
  const chart = chartLocationOf(object, context)?.split("/").at(-1) ?? "";
  return INSTALLATION_CHARTS.has(chart) ? "it installs Flux" : undefined;
}

function chartLocationOf({ id, body }: ToolObject, { peek }: MappingContext): string | undefined {
  const reference = objectAt(body, "spec", "chartRef");
  if (reference === undefined) return textAt(body, "spec", "chart", "spec", "chart");
  const source = peek({
    group: GROUPS.source,
    kind: "OCIRepository",
    namespace: textAt(reference, "namespace") ?? id.namespace,
    name: textAt(reference, "name") ?? "",
  });
  return textAt(source?.body, "spec", "url");
}
