import type { ObjectKey } from "../../core/model/object/object-id.ts";
import type { RevisionEntry } from "../../core/revisions/entry.ts";
import type { CommitsSnapshot } from "./applied-commits.ts";
import { type AppliedObject, findApplied, type RevisionArchive } from "./archive.ts";
import type { RevisionObjects } from "./object-groups.ts";

/** The most revisions that are kept for held objects. Older ones are rendered when they are needed. */
const HELD_REVISIONS_MAX = 20;

/** What a stack still needs when it stores a revision. */
export interface RevisionUse {
  /** The commit in `lockstep.dev/revision` of a live object while it runs this revision's manifest. */
  appliedAt(key: ObjectKey): string;
  /** What `appliedAt` now answers from. With it, a save asks only about what has changed since the last. */
  snapshotCommits?(): CommitsSnapshot;
  /** The objects that still run another manifest. */
  readonly held: readonly AppliedObject[];
  /** The encoded generated values in use, if there are any. */
  readonly values?: string | undefined;
  /** Set while writes wait for the save. Unused parts are then left for the next one to delete. */
  readonly isUrgent?: boolean;
  /** Rollback targets and pinned revisions. */
  readonly targets: readonly Pick<RevisionEntry, "commit" | "inputsId">[];
  /** The `content` of a revision to keep even if a newer one has its commit and inputs. */
  readonly keptContent?: string | undefined;
}

/** The earlier entries to keep beside a new one, newest first. @throws {ClusterError} */
export async function selectEarlierEntries(
  archive: RevisionArchive,
  newest: { readonly entry: RevisionEntry; readonly objects: RevisionObjects },
  { held, keptContent, targets }: RevisionUse,
): Promise<readonly RevisionEntry[]> {
  const kept = new Set<RevisionEntry | undefined>();
  let unanswered = held.filter((each) => !findApplied(newest.entry, newest.objects, each));
  for (const entry of archive.entries) {
    if (unanswered.length === 0 || kept.size === HELD_REVISIONS_MAX) break;
    const objects = await archive.readObjects(entry);
    const remaining = unanswered.filter((each) => !findApplied(entry, objects, each));
    if (remaining.length < unanswered.length) kept.add(entry);
    unanswered = remaining;
  }
  for (const { commit, inputsId } of targets) {
    kept.add(
      [newest.entry, ...archive.entries].find(
        (each) => each.commit === commit && each.inputsId === inputsId,
      ),
    );
  }
  kept.add(archive.entries.findLast(({ content }) => content === keptContent));
  return archive.entries.filter((each) => kept.has(each));
}
