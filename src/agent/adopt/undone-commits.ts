import type { AdoptableDrift } from "../../core/drift/adopt/adoption.ts";
import { declaresLiveValues } from "../../core/edits/proposals/edited-object.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import type { RolloutRecord } from "../../core/state/status/rollout-record.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { EarlierManifests } from "../source/earlier-manifests.ts";

/** How many of the commits before an object's last change are compared. Each may need a render. */
const COMMITS_MAX = 3;

export interface StackPast {
  readonly status: Pick<StackStatus, "objects">;
  /** Newest first. */
  readonly rollouts: readonly RolloutRecord[];
  readonly earlierManifests: Pick<EarlierManifests, "read">;
}

/**
 * Finds the edits that only restore what an object was before a recent commit, as `kubectl rollout
 * undo` does.
 * @returns the commit that each such edit undoes. @throws {ClusterError}
 */
export async function findUndoneCommits<Edit extends readonly AdoptableDrift[]>(
  edits: readonly Edit[],
  { status, rollouts, earlierManifests }: StackPast,
): Promise<ReadonlyMap<Edit, string>> {
  const undone = new Map<Edit, string>();
  const appliedAt = new Map(status.objects.map((each) => [each.id, each.appliedRevision]));
  const keyed = edits.flatMap((edit) => (edit[0] ? { edit, key: objectKey(edit[0].id) } : []));
  for (const [applied, group] of Map.groupBy(keyed, ({ key }) => appliedAt.get(key))) {
    const commits = listChangesUpTo(applied, rollouts).slice(0, COMMITS_MAX + 1);
    for (const [index, earlier] of commits.slice(1).entries()) {
      const open = group.filter(({ edit }) => !undone.has(edit));
      if (open.length === 0) break;
      const wanted = new Map(open.map(({ key }) => [key, undefined]));
      const manifests = await earlierManifests.read(earlier, wanted);
      for (const { edit, key } of open) {
        const manifest = manifests.get(key);
        const isRestored = typeof manifest === "object" && declaresLiveValues(manifest, edit);
        if (isRestored) undone.set(edit, commits[index] ?? "");
      }
    }
  }
  return undone;
}

/** The commits that changed the stack, newest first, from the rollout of `applied` back. */
function listChangesUpTo(
  applied: string | undefined,
  rollouts: readonly RolloutRecord[],
): readonly string[] {
  const start = rollouts.findIndex(({ commit }) => commit === applied);
  const changes = (start < 0 ? [] : rollouts.slice(start)).flatMap(({ commit, change }) =>
    change === undefined ? commit : [change, ...(change.earlier ?? [])].map((each) => each.commit),
  );
  return [...new Set(changes)];
}
