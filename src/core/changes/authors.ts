import { changeOf } from "../state/status/named-commit.ts";
import { isGoodRollout, type RolloutRecord } from "../state/status/rollout-record.ts";
import type { CommitSummary } from "../state/status/stack-change.ts";
import {
  type ChangedObject,
  type ChangeLog,
  isRejected,
  type LoggedChange,
  listChangesUpTo,
  mayChange,
} from "./log.ts";
import { type History, toSummary } from "./status-fields.ts";

/** The changes that a rollout's revision has, newest first. */
export function listChangesIn(log: ChangeLog, record: RolloutRecord): readonly LoggedChange[] {
  for (const commit of [record.commit, changeOf(record).commit]) {
    const changes = listChangesUpTo(log, commit);
    if (changes.length > 0) return changes;
  }
  // The log keeps only the last few commits for children, so a parent's rollout may name none of it.
  const startMs = record.trigger === "rollback" ? -Infinity : Date.parse(record.start);
  return log.changes.filter(({ seenAt }) => Date.parse(seenAt) <= startMs);
}

/** The changes by commits that a rollout brought, newest first. Empty if the log does not have them. */
export function listChangesOf(
  record: RolloutRecord,
  { log, records }: History,
): readonly LoggedChange[] {
  if (log === undefined || record.trigger === "rollback") return [];
  const previous = records.find(({ number }) => number < record.number);
  const earlier = new Set(previous && listChangesIn(log, previous));
  return listChangesIn(log, record).filter(
    (each) => !earlier.has(each) && each.isInput !== true && each.only !== "children",
  );
}

/**
 * The commits that changed an object before a rollout wrote it, the likeliest cause of a failure first. The change
 * may have waited since an earlier rollout. For a workload, a commit that left its pods alone counts only if all
 * did. Empty if none is known to have changed it.
 */
export function listAuthors(
  id: string,
  record: RolloutRecord,
  history: History,
): readonly CommitSummary[] {
  const earlier = listUnproven(
    history.records.filter(({ number }) => number < record.number),
    history,
  );
  const groups = [record, ...earlier].map((it) => withoutReverted(listChangesOf(it, history), id));
  const changes = groups.flat();
  function weigh(change: LoggedChange): number {
    const object: ChangedObject | undefined = change.objects?.find((each) => each.id === id);
    if (isRejected(change)) return -1;
    if (object === undefined) return mayChange(change, id) ? 1 : -1;
    return object.pods ? 1 + Number(object.images !== undefined) : 0;
  }
  const found = [1, 0]
    .flatMap((least) => groups.map((group) => group.filter((each) => weigh(each) >= least)))
    .find((group) => group.length > 0);
  return (found ?? [])
    .toSorted((a, b) => weigh(b) - weigh(a))
    .flatMap((change) => {
      // What an invalid commit changed shows only with its repair.
      const before = changes.slice(changes.indexOf(change) + 1);
      const count = before.findIndex((each) => !isRejected(each));
      const causes = [change, ...before.slice(0, count < 0 ? undefined : count)];
      return causes.flatMap((each) => [each, ...(each.others ?? [])]).map(toSummary);
    });
}

/** Drops the changes of an object that a later one has reverted, and that revert. */
function withoutReverted(changes: readonly LoggedChange[], id: string): readonly LoggedChange[] {
  function objectOf({ objects }: LoggedChange): ChangedObject | undefined {
    return objects?.find((each) => each.id === id);
  }
  const remaining = changes.reduceRight<readonly LoggedChange[]>((kept, change) => {
    const { after } = objectOf(change) ?? {};
    const index = kept.findIndex((each) => after !== undefined && objectOf(each)?.before === after);
    return index < 0 ? [change, ...kept] : kept.slice(index + 1);
  }, []);
  // A later commit may have brought a reverted change back.
  const [last] = remaining.flatMap((each) => objectOf(each)?.after ?? []);
  return changes.filter((it) => remaining.includes(it) || (last && objectOf(it)?.after === last));
}

/**
 * The commits that may have made these objects or checks fail in the newest rollout, the likeliest first.
 * No commit answers for what new inputs have broken, or for an object that ran well since its last change.
 */
export function listSuspects(ids: readonly string[], history: History): readonly CommitSummary[] {
  const { log, records } = history;
  const [newest] = listUnproven(records, history);
  const suspects = ids.flatMap((id) => {
    const fault = records[0]?.watch?.faults?.find((each) => each.id === id);
    if (fault?.commit === undefined) return newest ? listAuthors(id, newest, history) : [];
    if (records.some((each) => each.number === fault.rollout && isForInputs(each, history))) {
      return [];
    }
    const known = [
      ...(log?.changes ?? []).flatMap((it) => [it, ...(it.others ?? [])]),
      ...records.flatMap(listCommitsOf),
    ];
    const commits = [fault.commit, ...(fault.others ?? [])];
    return commits.flatMap((each) => known.find((it) => it.commit === each) ?? []);
  });
  return withoutRepeats(suspects);
}

/** The newest of these rollouts, back to one that ran well, or that no commit caused. */
function listUnproven(
  records: readonly RolloutRecord[],
  history: History,
): readonly RolloutRecord[] {
  const count = records.findIndex(
    (each) => isGoodRollout(each) || each.trigger === "rollback" || isForInputs(each, history),
  );
  return records.slice(0, count < 0 ? undefined : count);
}

function isForInputs(record: RolloutRecord, history: History): boolean {
  return record.trigger === "inputs" && listChangesOf(record, history).length === 0;
}

export function withoutRepeats(commits: readonly CommitSummary[]): readonly CommitSummary[] {
  return [...new Map(commits.map((each) => [each.commit, toSummary(each)])).values()];
}

/** All commits that a rollout brought to the stack, newest first. */
export function listCommitsOf(record: RolloutRecord): readonly CommitSummary[] {
  const change = changeOf(record);
  return [change, ...(change.earlier ?? [])].map(toSummary);
}
