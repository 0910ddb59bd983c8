import type { StackConfig } from "../../core/config/agent-config.ts";
import { rootNameOf } from "../../core/config/children/tree.ts";
import type { Manifest } from "../../core/manifests/manifest.ts";
import { kindKey, type ObjectId, parseObjectId } from "../../core/model/object/object-id.ts";
import { childStateOf } from "../../core/report/status/children.ts";
import type { StackLookup } from "./removal-holds.ts";

/**
 * The out-of-sync stacks that seem to replace a removed child, as after a folder is renamed. Such a
 * stack has more than half of the child's objects in Git, by kind and name, in any namespace.
 */
export function findReplacements(removed: StackConfig, lookup: StackLookup): readonly string[] {
  const orphans = [...(lookup.running(removed.name)?.cache.orphans ?? [])];
  const orphanIds = orphans.flatMap((key) => parseObjectId(key) ?? []);
  return (lookup.index().byRoot.get(rootNameOf(removed)) ?? [])
    .filter(({ name, mode, parent }) => {
      const stack = lookup.running(name);
      const isCandidate = parent !== undefined && parent.isRemoved !== true && mode === "enforce";
      const manifests = stack?.source.active?.desired.manifests;
      if (!isCandidate || manifests === undefined || stack?.ownStatus.inSync !== false) {
        return false;
      }
      const names = lookup.memos.call(indexNames, manifests, name);
      const matches = orphanIds.filter((id) =>
        nameVariantsOf(id, removed.name).some((each) => names.has(each)),
      );
      return matches.length * 2 > orphanIds.length;
    })
    .map(({ name }) => name);
}

/**
 * Why the removal waits for one of its replacements. A replacement that has applied objects and
 * then stalled does not hold the removal, because it may need a host name or port that the removed
 * child still has.
 */
export function explainUnreadyReplacement(
  replacements: readonly string[],
  lookup: StackLookup,
): string | undefined {
  const unreadyName = replacements.find((name) => {
    const status = lookup.running(name)?.ownStatus;
    if (status === undefined || status.inSync) return false;
    const hasApplied = status.objects.some(
      ({ id, appliedRevision }) => appliedRevision !== "" && !id.startsWith("Namespace/"),
    );
    return !hasApplied || childStateOf(name, status).isProgressing;
  });
  return unreadyName && `waits for stack ${unreadyName}, which seems to replace it, to roll out`;
}

function indexNames(manifests: readonly Manifest[], stack: string): ReadonlySet<string> {
  return new Set(manifests.flatMap(({ id }) => nameVariantsOf(id, stack)));
}

/**
 * The object's kind and name in two forms: unchanged, and with the stack's name replaced by `*`. A
 * chart prefixes names with the Helm release's name, which is the stack's name by default.
 */
function nameVariantsOf(id: ObjectId, stack: string): readonly string[] {
  return [id.name, id.name.replace(`${stack}-`, "*")].map((name) => `${kindKey(id)}/${name}`);
}
