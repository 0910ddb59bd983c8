import type { Mapping, MappingContext, Tool, ToolObject } from "../tool.ts";
import { generatedIdsOf } from "./artifact-generator.ts";
import { mapHelmRelease } from "./helm-release.ts";
import { mapKustomization } from "./kustomization.ts";
import { findLeftOutReason, isInstallation } from "./left-out.ts";
import { GROUPS, stackNameOf } from "./names.ts";
import { FLUX_TABLES } from "./tables.ts";

export const FLUX: Tool = {
  name: "flux",
  title: "Flux",
  fieldTables: FLUX_TABLES,
  declaringKinds: [
    { kind: "Kustomization", group: GROUPS.kustomize, isOnlyKindOfGroup: true },
    { kind: "HelmRelease", group: GROUPS.helm, isOnlyKindOfGroup: true },
  ],
  isInstallation,
  stackNamesOf: ({ id }) => [stackNameOf(id) ?? []].flat(),
  generatedIdsOf,
  map,
};

function map(object: ToolObject, _name: string, context: MappingContext): Mapping {
  const reason = findLeftOutReason(object, context);
  if (reason !== undefined) return { type: "left-out", reason };
  if (object.id.kind === "Kustomization") return mapKustomization(object, context);
  if (object.id.kind === "HelmRelease") return mapHelmRelease(object, context);
  // The only other kind with a stack name is ResourceSet. Its `spec` is an error unless
  // `children.accept` lists it. The caller reports that error, so `problems` stays empty.
  const accepted = context.parent.children?.accept ?? [];
  return object.findings.every(({ field }) => accepted.includes(field))
    ? { type: "left-out", reason: "Lockstep does not run ResourceSets" }
    : { type: "invalid", problems: [] };
}
