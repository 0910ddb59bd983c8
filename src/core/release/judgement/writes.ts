import { dequal } from "dequal";
import { preciseTime } from "../../model/base/period.ts";
import { formatTime } from "../../model/base/time.ts";
import { isJsonEqual } from "../../model/object/json.ts";
import { objectKey } from "../../model/object/object-id.ts";
import { changesTemplate } from "../../plan/apply/pod-replacement.ts";
import { changesContent } from "../../plan/context/operator-inputs.ts";
import {
  isRevertOrBookkeeping,
  type ObjectPlan,
  type Plan,
  type WriteStep,
} from "../../plan/model/plan.ts";
import type { Snapshot } from "../../plan/model/snapshot.ts";
import { findLastReadyTime, findUntroubledStart, hasPods } from "../../rollout/crashes/runs.ts";
import type { RolloutStatus } from "../../rollout/rollout-status.ts";
import type { RolloutWatch, WatchedWorkload } from "../../state/status/judgement.ts";
import { isGoodRollout, type RolloutRecord } from "../../state/status/rollout-record.ts";
import type { ObjectStatus } from "../../state/status/status-document.ts";
import { isConfigSource, JUST_BEFORE_MS } from "./blame.ts";
import {
  countEarlierPods,
  describePodChange,
  hasStartedSince,
  listReadSources,
} from "./changes.ts";
import { BASELINE_MS, beginCheck } from "./checks.ts";
import { isFailingWorkload } from "./faults.ts";
import { keepFailedIfFixed } from "./fixes.ts";
import { outlivedAtMs } from "./healthy-time.ts";
import { isCustomResource, mayRunPods } from "./kinds.ts";
import { isWithin } from "./observation.ts";
import { describeShortRuns, isLastResort } from "./short-runs.ts";
import { stableForOf, type WatchContext, waitOf, withChecks, withWorkloads } from "./watch.ts";

type Records = readonly RolloutRecord[];

/**
 * Adds the workloads that a plan is about to write to the newest rollout.
 * @param before The objects that were not ready, or had crashed, before this pass.
 */
export function watchWrites(
  records: Records,
  { plan, snapshot }: { readonly plan: Plan; readonly snapshot: Snapshot },
  { before, ...context }: WatchContext & { readonly before: ReadonlyMap<string, ObjectStatus> },
): Records {
  const [newest, ...earlier] = records;
  if (newest?.watch === undefined || isGoodRollout(newest)) return records;
  const writes = {
    ...context,
    before,
    earlier,
    newest: { ...newest, watch: newest.watch },
    snapshot,
  };
  const { nowMs, rules } = context;
  const isGated = newest.trigger !== "rollback";
  const workloads = new Map(newest.watch.workloads.map((each) => [each.id, each]));
  const checks = new Map(newest.watch.checks?.map((each) => [each.name, each]));
  const hookKeys = listHookKeys(snapshot.desired);
  const replaced: string[] = [];
  for (const reader of listReaders(plan, workloads, writes)) workloads.set(reader.id, reader);
  for (const object of plan.active) {
    const id = objectKey(object.ref.id);
    const ownChecks = rules.checks.filter((rule) => isGated && rule.id === id);
    const change = describeChange(object, snapshot, ownChecks.length > 0);
    if (change === undefined) continue;
    const known = workloads.get(id);
    const replicas = countEarlierPods(change.step);
    if (!change.hasNewPods || hookKeys.has(id)) {
      workloads.set(id, { ...reopen(id, known, writes), ...replicas });
      continue;
    }
    const wait = isGated && waitOf(stableForOf(change.step.desired), ownChecks.length > 0, rules);
    workloads.set(id, { ...watchNewPods(change.step, known, writes), ...replicas, ...wait });
    replaced.push(id);
    const isFirst = object.appliedRevision === "" || !earlier.some(isGoodRollout);
    for (const rule of ownChecks) {
      checks.set(rule.name, beginCheck(rule, checks.get(rule.name), { isFirst, nowMs }));
    }
  }
  const watch = withWorkloads(
    withoutBlame(withChecks(newest.watch, [...checks.values()]), replaced),
    [...workloads.values()],
  );
  const steps = plan.active.flatMap(({ ref, step }) =>
    step === undefined || hookKeys.has(objectKey(ref.id)) ? [] : step,
  );
  const judged = earlier.map((each) => keepFailedIfFixed(each, steps, snapshot));
  if (dequal(watch, newest.watch) && dequal(judged, earlier)) return records;
  return [{ ...newest, watch }, ...judged.map((each) => doubtIfReplaced(each, replaced, writes))];
}

interface Writes extends WatchContext {
  readonly newest: RolloutRecord & { readonly watch: RolloutWatch };
  readonly earlier: Records;
  readonly before: ReadonlyMap<string, ObjectStatus>;
  readonly snapshot: Snapshot;
}

function watchNewPods(
  step: WriteStep,
  known: WatchedWorkload | undefined,
  writes: Writes,
): WatchedWorkload {
  const { newest, nowMs } = writes;
  const id = objectKey(step.ref.id);
  // A write may be tried again, or be followed by a restart.
  if (known?.rollout === newest.number && known.hasNewPods && known.changedAt) {
    const { changedAt, shortRuns, source } = known;
    const kept = {
      ...(source && { source }),
      ...(shortRuns && { shortRuns }),
      ...describeRepeatedWrite(step, known, writes),
    };
    return { id, rollout: newest.number, hasNewPods: true, changedAt, ...kept };
  }
  const source = findUnreadSource(known, writes);
  return {
    id,
    rollout: newest.number,
    hasNewPods: true,
    changedAt: preciseTime(nowMs),
    ...describeConfinedChange(step, known),
    ...(source && { source }),
    ...describeEarlierPods(id, known, writes),
    ...describeShortRuns(step, known, { ...writes, paths: writes.snapshot.rules.versionPaths }),
  };
}

type EarlierPods = Pick<WatchedWorkload, "earlierPodsSince" | "wasCrashing" | "wasDown">;

function describeRepeatedWrite(
  step: WriteStep,
  known: WatchedWorkload,
  writes: Writes,
): Pick<WatchedWorkload, "containers" | "keepsPlacement"> & EarlierPods {
  const { changedAt = "", earlierPodsSince, id, wasCrashing } = known;
  const isRetry = step.restartsFor.length === 0;
  // A pod that fails just before the write makes it conflict, and fails the checks' baseline too.
  const isEarly = isRetry && writes.nowMs <= Date.parse(changedAt) + BASELINE_MS;
  const wasDown = known.wasDown ?? (isEarly && !wasCrashing && hasNoReadyPod(id, writes));
  return {
    ...describeConfinedChange(step, known, known.containers),
    ...(wasCrashing && { wasCrashing }),
    ...(wasDown && { wasDown }),
    ...(earlierPodsSince && !wasDown && { earlierPodsSince }),
  };
}

function describeEarlierPods(
  id: string,
  known: WatchedWorkload | undefined,
  writes: Writes,
): EarlierPods {
  if (wasFailing(id, known, writes)) return { wasCrashing: true };
  if (hasNoReadyPod(id, writes)) return { wasDown: true };
  const rollouts: ReadonlyMap<string, RolloutStatus> = writes.snapshot.rollouts;
  const sinceMs = findUntroubledStart(rollouts.get(id)) ?? 0;
  return sinceMs > writes.nowMs - JUST_BEFORE_MS ? { earlierPodsSince: formatTime(sinceMs) } : {};
}

function hasNoReadyPod(id: string, { snapshot }: Writes): boolean {
  const rollouts: ReadonlyMap<string, RolloutStatus> = snapshot.rollouts;
  const rollout = rollouts.get(id);
  return rollout !== undefined && hasPods(rollout) && findLastReadyTime(rollout) === undefined;
}

/**
 * The pods of a rollout that did not end have proved nothing about what the next one leaves as it is.
 * @param tried The containers of an earlier try of this write.
 */
function describeConfinedChange(
  step: WriteStep,
  known: WatchedWorkload | undefined,
  tried?: WatchedWorkload["containers"],
): ReturnType<typeof describePodChange> {
  const { containers, keepsPlacement } = describePodChange(step);
  const isProven = known?.hasNewPods !== true || known.endedAt !== undefined;
  const isConfined = isProven || dequal(tried, containers);
  return {
    ...(containers && isConfined && step.restartsFor.length === 0 && { containers }),
    ...(keepsPlacement && (isProven || known.keepsPlacement) && { keepsPlacement }),
  };
}

/** The workloads that read a ConfigMap or Secret whose content the plan changes. */
function listReaders(
  { active }: Plan,
  workloads: ReadonlyMap<string, WatchedWorkload>,
  writes: Writes,
): readonly WatchedWorkload[] {
  const changed = active.flatMap(({ ref, step }) =>
    step?.why === "change" && isConfigSource(objectKey(ref.id)) && changesContent(step)
      ? objectKey(ref.id)
      : [],
  );
  if (changed.length === 0) return [];
  const { newest, nowMs, snapshot } = writes;
  return [...snapshot.rollouts].flatMap(([id, rollout]) => {
    if (!snapshot.members.has(id) || !mayRunPods(id)) return [];
    const sources = snapshot.memos.call(listReadSources, rollout);
    const read = changed.filter((each) => sources.has(each));
    const sourceId = read.find((each) => sources.get(each) === false) ?? read[0];
    if (sourceId === undefined) return [];
    const known = workloads.get(id);
    const isReadAtStart = sources.get(sourceId) === true;
    const unread = findUnreadSource(known, writes);
    const change = { id: sourceId, rollout: newest.number, at: preciseTime(nowMs) };
    const source =
      isReadAtStart && unread?.isReadAtStart && newest.trigger !== "rollback"
        ? unread
        : { ...change, ...(isReadAtStart && { isReadAtStart }) };
    const excuse = wasFailing(id, known, writes) && ({ wasCrashing: true } as const);
    const { endedAt: _, ...reopened } = reopen(id, known, writes);
    return { ...reopened, source, ...excuse };
  });
}

/** The change of a ConfigMap or Secret with which no pod of a workload has started yet. A rollback's is not new. */
function findUnreadSource(
  known: WatchedWorkload | undefined,
  { earlier, snapshot }: Writes,
): WatchedWorkload["source"] {
  if (known?.source === undefined || known.source.rollout < known.rollout) return undefined;
  const { changedAt = "", endedAt, hasNewPods, source } = known;
  const { trigger } = earlier.find(({ number }) => number === source.rollout) ?? {};
  if (trigger === "rollback") return undefined;
  // Those pods may be gone, because another tool's write is seen only afterwards.
  const hasRolledSince = Date.parse(changedAt) >= Date.parse(source.at);
  if (hasNewPods && endedAt && hasRolledSince) return undefined;
  const rollouts: ReadonlyMap<string, RolloutStatus> = snapshot.rollouts;
  return hasStartedSince(rollouts.get(known.id), source.at) ? undefined : source;
}

/** New pods get a judgement of their own, unless something else that is still in trouble excuses them. */
function withoutBlame(
  { faults = [], ...watch }: RolloutWatch,
  ids: readonly string[],
): RolloutWatch {
  const kept = faults.filter(
    ({ id, object }) => !ids.includes(id) || (object !== undefined && !isConfigSource(object)),
  );
  return { ...watch, ...(kept.length > 0 && { faults: kept }) };
}

/** A release that is replaced while its pods are in trouble has not run well. */
function doubtIfReplaced(
  record: RolloutRecord,
  ids: readonly string[],
  { before, earlier, newest, nowMs }: Writes,
): RolloutRecord {
  const fault = newest.watch.faults?.find(({ id, rollout = Infinity }) => {
    const { crashes, outage } = before.get(id) ?? {};
    if (!ids.includes(id) || record.number < rollout || outage === undefined) return false;
    if (isLastResort(record.number, earlier) && outage.isFailing !== true) return false;
    const mayCrashAgain = crashes !== undefined && nowMs < outlivedAtMs(crashes);
    const isDown = outage.down.to === undefined || outage.isFailing === true;
    return outage.symptom !== "cannot-start" && (isDown || mayCrashAgain);
  });
  if (fault === undefined) return record;
  // One that has failed for other workloads may succeed again.
  const maySucceed = record.failedBy?.includes(fault.id) === false;
  if (record.outcome !== "succeeded" && !maySucceed) return record;
  return {
    ...record,
    doubt: { id: fault.id, reason: `${fault.id} was failing when it was replaced` },
  };
}

function listHookKeys({ graph, manifests }: Snapshot["desired"]): ReadonlySet<string> {
  return new Set(graph.hooks && manifests.flatMap(({ hook, id }) => (hook ? objectKey(id) : [])));
}

/** A change that keeps the pods goes on watching them, if their own rollout may still fail. */
function reopen(id: string, known: WatchedWorkload | undefined, writes: Writes): WatchedWorkload {
  const { newest, nowMs, rules } = writes;
  if (known?.endedAt === undefined) return known ?? { id, rollout: newest.number };
  const { endedAt, ...rest } = known;
  if (known.idleSince !== undefined || isWithin(nowMs, endedAt, rules)) return rest;
  const source = findUnreadSource(known, writes);
  return source ? { id, rollout: source.rollout, source, endedAt } : { id, rollout: newest.number };
}

/** `undefined` unless the plan changes or restarts a workload, or an object that a check names. */
function describeChange(
  { ref, restartsPods, step }: ObjectPlan,
  snapshot: Snapshot,
  hasCheck: boolean,
): { readonly hasNewPods: boolean; readonly step: WriteStep } | undefined {
  if (step === undefined || isRevertOrBookkeeping(step)) return undefined;
  const id = objectKey(ref.id);
  if (!mayRunPods(id) && !hasCheck) return undefined;
  const runsNothing =
    step.live && isCustomResource(id) && snapshot.rollouts.get(id)?.owned === undefined;
  if (runsNothing === true && !hasCheck) return undefined;
  return { hasNewPods: bringsNewPods(step, restartsPods, snapshot), step };
}

function bringsNewPods(
  step: WriteStep,
  restartsPods: boolean | undefined,
  snapshot: Snapshot,
): boolean {
  const { expected, live, ref, restartsFor } = step;
  if (restartsFor.length > 0 || restartsPods === true || live === undefined) return true;
  // A pause or OnDelete only puts the new pods off. They still belong to this rollout.
  if (restartsPods === false) {
    return changesTemplate(objectKey(ref.id), live, step, snapshot) === true;
  }
  // Without a dry run, the live object's defaults hide whether the template changes.
  return live["spec"] === undefined || !isJsonEqual(live["spec"], expected["spec"]);
}

/** Whether it is failing, and neither a commit nor an object that may recover is the cause. */
function wasFailing(
  id: string,
  known: WatchedWorkload | undefined,
  { before, newest }: Writes,
): boolean {
  const object = before.get(id);
  if (object === undefined || !((object.crashes?.count ?? 0) > 1 || isFailingWorkload(object))) {
    return false;
  }
  const fault = newest.watch.faults?.find((each) => each.id === id);
  if (fault === undefined) return known?.hasNewPods !== true || known.wasCrashing === true;
  return fault.blame !== "commit" && (fault.object === undefined || isConfigSource(fault.object));
}
