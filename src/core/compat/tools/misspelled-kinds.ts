import { isFluxGroup } from "../../compat/flux/names.ts";
import type { DeclaringKind, Tool } from "../../compat/tool.ts";
import { formatLocation, type ParsedManifest } from "../../manifests/manifest.ts";
import type { Problem } from "../../model/base/problem.ts";
import { suggestKey } from "../../model/base/spelling.ts";
import { findToolOfKind } from "./tools.ts";

/**
 * Reports a Flux or Argo CD declaration with a typo in its kind or API group. Without this error,
 * its child would count as removed, and be pruned.
 */
export function checkKindSpelling(
  { id, apiVersion, location }: ParsedManifest,
  tools: readonly Tool[],
): readonly Problem[] {
  if (findToolOfKind(id, tools)) return [];
  const similar = findSimilarKind(id.kind, tools);
  const intendedKind =
    similar !== undefined && isSimilarGroup(id.group, similar.group)
      ? similar
      : declaringKindsOf(tools).find((each) => each.isOnlyKindOfGroup && each.group === id.group);
  if (intendedKind === undefined) return [];
  const what = `${apiVersion} has no kind ${id.kind}`;
  return [{ where: formatLocation(location), what, expected: describeDeclaringKind(intendedKind) }];
}

/** The Flux or Argo CD declaration kind that equals or resembles `name`. */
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
 * Whether `group` may be a mistake for `intendedGroup`. Any Flux group counts. So does any group
 * without a dot: it can only be built in, and so has no Flux or Argo CD kinds.
 */
function isSimilarGroup(group: string, intendedGroup: string): boolean {
  return (
    isFluxGroup(group) || !group.includes(".") || suggestKey(group, [intendedGroup]) !== undefined
  );
}
