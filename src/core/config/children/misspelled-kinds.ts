import { formatLocation, type ParsedManifest } from "../../manifests/manifest.ts";
import type { Problem } from "../../model/base/problem.ts";
import { suggestKey } from "../../model/base/spelling.ts";
import { kindKey } from "../../model/object/object-id.ts";
import { isFluxGroup } from "../tools/flux/names.ts";
import type { DeclaringKind, Tool } from "../tools/tool.ts";

/**
 * Reports a Flux or Argo CD declaration with a typo in its kind or API group. It declares no child, so its
 * application would otherwise count as removed, and be deleted.
 */
export function checkKindSpelling(
  { id, apiVersion, location }: ParsedManifest,
  tools: readonly Tool[],
): readonly Problem[] {
  if (tools.some(({ fieldTables }) => fieldTables.has(kindKey(id)))) return [];
  const similar = findSimilarKind(id.kind, tools);
  const intendedKind =
    similar !== undefined && isSimilarGroup(id.group, similar.group)
      ? similar
      : declaringKindsOf(tools).find((each) => each.isOnlyKindOfGroup && each.group === id.group);
  if (intendedKind === undefined) return [];
  const what = `${apiVersion} has no kind ${id.kind}`;
  return [{ where: formatLocation(location), what, expected: describeDeclaringKind(intendedKind) }];
}

/** The kind of a Flux or Argo CD declaration with this name, or with a close one. */
export function findSimilarKind(name: string, tools: readonly Tool[]): DeclaringKind | undefined {
  const kinds = declaringKindsOf(tools);
  const closest = suggestKey(
    name,
    kinds.map(({ kind }) => kind),
  );
  return kinds.find(({ kind }) => kind === closest);
}

export function describeDeclaringKind({ kind, group }: DeclaringKind): string {
  return `kind: ${kind} in the API group ${group}`;
}

function declaringKindsOf(tools: readonly Tool[]): readonly DeclaringKind[] {
  return tools.flatMap(({ declaringKinds }) => declaringKinds);
}

/**
 * Whether `group` may be a typo for `intendedGroup`. That includes any group without a dot, because
 * only built-in groups have none, and they have no Flux or Argo CD kinds.
 */
function isSimilarGroup(group: string, intendedGroup: string): boolean {
  return (
    isFluxGroup(group) || !group.includes(".") || suggestKey(group, [intendedGroup]) !== undefined
  );
}
