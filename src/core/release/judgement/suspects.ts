import { listAuthors, listChangesOf, listCommitsOf } from "../../changes/authors.ts";
import { type ChangeLog, mayChange } from "../../changes/log.ts";
import { shortCommit } from "../../model/base/text.ts";
import { START_ERRORS } from "../../rollout/pods/containers.ts";
import type { RolloutWatch, WatchedWorkload } from "../../state/status/judgement.ts";
import { nameRollout } from "../../state/status/named-commit.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";
import type { ObjectStatus } from "../../state/status/status-document.ts";
import type { Suspect } from "./blame.ts";
import { type NearbyRelease, onsetsOf } from "./bystanders.ts";
import { isWithin, type JudgementRules } from "./observation.ts";

/** For how long a rollout may be named in the trouble of other workloads. */
const NAMED_MS = 7_200_000;

/** How many further commits a suspect names. */
const PEERS_MAX = 3;

/** A stack's rollouts, newest first, and the watch of the newest. */
export interface JudgedHistory {
  readonly records: readonly [RolloutRecord, ...RolloutRecord[]];
  readonly watch: RolloutWatch;
  readonly log: ChangeLog | undefined;
}

/** The commit that may have caused a workload's trouble. */
export function findSuspect(
  object: ObjectStatus,
  history: JudgedHistory,
  rules: JudgementRules,
): Suspect | undefined {
  const { records, watch } = history;
  const workload = watch.workloads.find(({ id }) => id === object.id);
  if (workload === undefined) {
    return watch.isTruncated === true
      ? suspectOf(records[0].number, "the stack", history, object.id)
      : undefined;
  }
  const undone = findKeptChange(workload, watch);
  if (undone !== undefined) return suspectOf(undone, "it", history, object.id);
  if (!concernsRelease(object, workload, rules)) return undefined;
  const suspect = describeChange(object, workload, history);
  const { resumed } = records.find(({ number }) => number === suspect.rollout) ?? {};
  return {
    ...suspect,
    ...(resumed?.objects.includes(object.id) && { commit: resumed.commit, others: [], peers: [] }),
    wasFailing: workload.wasCrashing === true || precedesRollback(object, records[0]),
    failsLikeUndone: failsLikeUndone(object, records),
  };
}

function describeChange(
  object: ObjectStatus,
  workload: WatchedWorkload,
  history: JudgedHistory,
): Suspect {
  const { changedAt, containers, earlierPodsSince, hasNewPods, rollout, source } = workload;
  if (source !== undefined && isSourceNewer(object, workload)) {
    const suspect = suspectOf(source.rollout, `${source.id}, which it reads`, history, source.id);
    return { ...suspect, changedAtMs: Date.parse(source.at) };
  }
  const changed = isOnlyRestarted(workload, history) ? source?.id : object.id;
  const own = suspectOf(rollout, hasNewPods ? "its pods" : "it", history, changed);
  const read = source && suspectOf(source.rollout, source.id, history, source.id);
  return {
    ...(read ? withUnreadChange(own, read) : own),
    ...(changedAt && { changedAtMs: Date.parse(changedAt) }),
    ...(earlierPodsSince && { earlierPodsSinceMs: Date.parse(earlierPodsSince) }),
    containers: source === undefined ? containers : undefined,
  };
}

/** Whether a workload that ran well has new pods only because of what they read. */
function isOnlyRestarted(
  { id, rollout, source, wasCrashing }: WatchedWorkload,
  history: JudgedHistory,
): boolean {
  const record = history.records.find(({ number }) => number === rollout);
  if (record === undefined || source?.rollout !== rollout || wasCrashing === true) return false;
  const isChanged = listChangesOf(record, history).some((each) => mayChange(each, id));
  return !isChanged && record.versions.every((each) => each.id !== id);
}

/** New pods may be the first to start with another commit's change of what they read. */
function withUnreadChange(own: Suspect, read: Suspect): Suspect {
  if (read.rollout > own.rollout || read.commit === own.commit) return own;
  const change = `${own.change}, which are the first to start with the change of ${read.change} in ${shortCommit(read.commit)}`;
  const isTogether = read.rollout === own.rollout;
  return { ...own, change, ...(isTogether && { others: [...(own.peers ?? []), read.commit] }) };
}

/** The suspected rollout of a workload that a rollback has not changed, such as a database that it keeps. */
export function findKeptChange(
  { hasNewPods, id, rollout, source }: WatchedWorkload,
  watch: RolloutWatch,
): number | undefined {
  const suspected = watch.faults?.find((each) => each.id === id)?.rollout ?? Infinity;
  return (hasNewPods ?? source) === undefined && suspected < rollout ? suspected : undefined;
}

/** Whether a workload failed before a rollback as it does now: at the creation of its containers, or later. */
function failsLikeUndone({ cause, id }: ObjectStatus, records: readonly RolloutRecord[]): boolean {
  const [newest, undone] = records;
  if (newest?.trigger !== "rollback" || undone === undefined) return false;
  const stall = undone.stalls?.find((each) => each.id === id);
  const hasFailed = stall !== undefined || undone.doubt?.id === id;
  return (
    hasFailed && START_ERRORS.has(stall?.reason ?? "") === START_ERRORS.has(cause?.reason ?? "")
  );
}

/** The workloads that a stack's recent rollouts have changed. */
export function listReleases(
  records: readonly RolloutRecord[],
  nowMs: number,
): readonly NearbyRelease[] {
  return (records[0]?.watch?.workloads ?? []).flatMap(({ changedAt, id, rollout, source }) => {
    const last = source && source.rollout > rollout ? source : { rollout, at: changedAt };
    const atMs = Date.parse(last.at ?? source?.at ?? "");
    return atMs > nowMs - NAMED_MS ? { id, by: nameByNumber(last.rollout, records), atMs } : [];
  });
}

/** Pods that a rollback does not replace may take a while to recover. */
function precedesRollback(object: ObjectStatus, { start, trigger }: RolloutRecord): boolean {
  // The node's times are rounded down to seconds.
  return (
    trigger === "rollback" && onsetsOf(object).some((atMs) => atMs < Date.parse(start) - 1_000)
  );
}

/** Only trouble that begins until `onFailure.within` after a rollout's end concerns it. */
function concernsRelease(
  object: ObjectStatus,
  { endedAt, hasNewPods, source }: WatchedWorkload,
  rules: JudgementRules,
): boolean {
  const { outage } = object;
  const isChanged = hasNewPods === true || source !== undefined;
  if (endedAt === undefined) {
    return isChanged || (outage?.symptom ?? "cannot-start") === "cannot-start";
  }
  return isChanged && onsetsOf(object).some((atMs) => isWithin(atMs, endedAt, rules));
}

/** Whether the change of a ConfigMap or Secret is the last one that the running pods can have met. */
function isSourceNewer(
  object: ObjectStatus,
  { hasNewPods, rollout, source }: WatchedWorkload,
): boolean {
  if (source === undefined || hasNewPods !== true) return source !== undefined;
  const hasBegunLater = onsetsOf(object).every((atMs) => atMs >= Date.parse(source.at));
  return source.rollout > rollout && source.isReadAtStart !== true && hasBegunLater;
}

/**
 * The suspect for a check, or any other that has no details.
 * @param id The object that was changed. Without it, every commit of the rollout counts.
 */
export function suspectOf(
  rollout: number,
  change: string,
  history: JudgedHistory,
  id?: string,
): Suspect {
  const { records, watch } = history;
  const record = records.findLast(({ number }) => number >= rollout) ?? records[0];
  const authors = id === undefined ? [] : listAuthors(id, record, history);
  const [first, ...others] = authors.length > 0 ? authors : listCommitsOf(record);
  const peers = others.slice(0, PEERS_MAX).map(({ commit }) => commit);
  const hasRange =
    authors.length === 0
      ? record.change?.incomplete === true
      : listChangesOf(record, history).some(
          ({ after, commit }) =>
            after !== undefined && authors.some((each) => each.commit === commit),
        );
  const changed = watch.workloads.filter(
    (each) => each.source?.rollout === rollout || (each.rollout === rollout && each.hasNewPods),
  );
  return {
    commit: first?.commit ?? record.commit,
    others: peers,
    peers,
    isInexact: hasRange || others.length > PEERS_MAX,
    rollout,
    isRollback: record.trigger === "rollback",
    change,
    changedAtMs: Date.parse(record.start),
    changed: new Set(changed.map((each) => each.id)),
  };
}

function nameByNumber(rollout: number, records: readonly RolloutRecord[]): string {
  const record = records.find(({ number }) => number === rollout);
  return record === undefined ? `rollout ${rollout}` : nameRollout(record);
}
