import type { RevisionEntry } from "../revisions/entry.ts";
import type { StoredRollback } from "../state/holds/stored-rollback.ts";
import { listGood, type Revision } from "../state/records/rollout-history.ts";
import type { CommitWithInputs, RolloutRecord } from "../state/status/rollout-record.ts";
import { findRolloutBefore } from "./inheritance.ts";

type Entry = Pick<RevisionEntry, "commit" | "inputsId" | "content">;

/**
 * The id of inputs of an entry that has only the manifests of held objects. No rollout has this id, so
 * such an entry is never run.
 */
export const PARTIAL = "partial";

export interface RolloutHistory {
  /** Newest first. */
  readonly rollouts: readonly RolloutRecord[];
  /** Whether equal objects make equal revisions. They do not for a parent, whose commit also sets its children's. */
  readonly comparesContent: boolean;
}

/**
 * The stored revision of a commit and its inputs. One of a later commit will do if it has the
 * content of that commit's rollout, which may be older than the store.
 */
export function findEntry<Stored extends Entry>(
  entries: readonly Stored[],
  { commit, inputs }: CommitWithInputs,
  { rollouts, comparesContent }: RolloutHistory,
): Stored | undefined {
  const candidates = entries.filter(({ inputsId }) => inputsId === inputs);
  const rollout = rollouts.find((each) => each.commit === commit && each.inputs === inputs);
  return (
    candidates.find((each) => each.commit === commit) ??
    candidates.find(({ content }) => comparesContent && content === rollout?.content)
  );
}

/**
 * The stored revision of the commit that the cluster records. If that commit was rolled out again
 * with other inputs, an entry with the earlier ones will not do.
 */
export function findRecordedEntry<Stored extends Entry>(
  entries: readonly Stored[],
  recordedCommit: string,
  { rollouts: [newest] }: RolloutHistory,
): Stored | undefined {
  return entries.find(
    ({ commit, inputsId, content }) =>
      commit === recordedCommit &&
      inputsId !== PARTIAL &&
      (newest?.commit !== commit || newest.inputs === inputsId || newest.content === content),
  );
}

/** The stored revisions that a restart, a window or a rollback may need beside the running one. */
export function selectEntriesToKeep<Stored extends Entry>(
  entries: readonly Stored[],
  facts: RolloutHistory & {
    readonly running: Revision;
    readonly beginsRollout: boolean;
    /** The commit in the state ConfigMap. A restart returns to it until the running one is recorded. */
    readonly recordedCommit: string;
    readonly rollback: StoredRollback | undefined;
    readonly ancestorHistories: readonly RolloutHistory["rollouts"][];
    readonly targetsMax: number;
  },
): readonly Stored[] {
  const { rollouts, running, recordedCommit, rollback, comparesContent } = facts;
  // A rollback undoes the newest rollout, and a commit that writes nothing has none.
  const from = facts.beginsRollout ? running : (rollouts[0] ?? running);
  const wanted = [
    ...rollouts.slice(0, 1),
    ...listGood(rollouts, { from, comparesContent, rollback: "requested" }).slice(
      0,
      facts.targetsMax,
    ),
    // An ancestor's last good commit is older than this stack's own while another child fails.
    ...facts.ancestorHistories.flatMap((each) => findRolloutsAtLastGood(each, rollouts)),
    // A new commit is compared with this one, to see whether it ends the rollback.
    ...(rollback ? [{ commit: rollback.from, inputs: rollback.fromInputs }] : []),
  ];
  const kept = new Set(wanted.map((each) => findEntry(entries, each, facts)));
  if (recordedCommit !== running.commit) {
    kept.add(findRecordedEntry(entries, recordedCommit, facts));
  }
  return entries.filter((each) => kept.has(each));
}

/** The rollouts to which a stack returns if its ancestor is rolled back, now or after its next commit. */
function findRolloutsAtLastGood(
  ancestorRollouts: RolloutHistory["rollouts"],
  rollouts: RolloutHistory["rollouts"],
): readonly RolloutRecord[] {
  const good = listGood(ancestorRollouts);
  return good
    .slice(0, good[0]?.commit === ancestorRollouts[0]?.commit ? 2 : 1)
    .flatMap((target) => {
      const index = ancestorRollouts.indexOf(target);
      const [undone, kept] = [ancestorRollouts.slice(0, index), ancestorRollouts.slice(index)];
      return findRolloutBefore({ undone, kept }, rollouts) ?? [];
    });
}
