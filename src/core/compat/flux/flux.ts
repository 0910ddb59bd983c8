import { GITOPS_TOOL_FACTS } from "../../catalogue/delivery/agents.ts";
import type { Mapping, MappingContext, Tool, ToolObject } from "../tool.ts";
import { generatedIdsOf } from "./artifact-generator.ts";
import { mapHelmRelease } from "./helm-release.ts";
import { mapKustomization } from "./kustomization.ts";
import { findLeftOutReason, isInstallation } from "./left-out.ts";
import { GROUPS, stackNameOf } from "./names.ts";
import { mapResourceSet, stackNamesOfResourceSet } from "./resource-set-mapping.ts";
import { FLUX_TABLES } from "./tables.ts";

export const FLUX: Tool = {
  ...GITOPS_TOOL_FACTS.flux,
  name: "flux",
  fieldTables: FLUX_TABLES,
  declaringKinds: [
    {
      kind: "Kustomization",
      group: GROUPS.kustomize,
      isOnlyKindOfGroup: true,
      isSelfContained: true,
    },
    { kind: "HelmRelease", group: GROUPS.helm, isOnlyKindOfGroup: true, isSelfContained: true },
    { kind: "ResourceSet", group: GROUPS.operator, isOnlyKindOfGroup: false },
  ],
  isInstallation,
  stackNamesOf: (object) =>
    object.id.kind === "ResourceSet"
      ? stackNamesOfResourceSet(object)
      : [stackNameOf(object.id) ?? []].flat(),
  generatedIdsOf,
  map,
};

function map(object: ToolObject, name: string, context: MappingContext): Mapping {
  const reason = findLeftOutReason(object, context);
  if (reason !== undefined) return { type: "left-out", reason };
  if (object.id.kind === "Kustomization") return mapKustomization(object, context);
  if (object.id.kind === "HelmRelease") return mapHelmRelease(object, context);
  return mapResourceSet(object, name, context);
}
