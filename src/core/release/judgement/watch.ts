import { dequal } from "dequal";
import { parseDuration } from "../../config/values/duration.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import { isJsonEqual, type JsonObject } from "../../model/object/json.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import { objectKey } from "../../model/object/object-id.ts";
import { isRevertOrBookkeeping, type ObjectPlan, type Plan } from "../../plan/model/plan.ts";
import type { Snapshot } from "../../plan/model/snapshot.ts";
import type {
  RolloutWatch,
  WatchedCheck,
  WatchedWorkload,
} from "../../report/documents/judgement.ts";
import { isGoodRollout, type RolloutRecord } from "../../report/documents/rollout-record.ts";
import type { ObjectStatus } from "../../report/documents/status-document.ts";
import { isCustomResource, mayRunPods } from "./blame.ts";
import { beginCheck, isFailing } from "./checks.ts";
import { isWithin, type JudgementRules, type RolloutObservation } from "./observation.ts";
import { pausePeriod } from "./period.ts";

const WORKLOADS_MAX = 500;
/** A crash loop that begins with a crash shows after two more runs, each shorter than an hour. */
const LOOP_SHOWS_MS = 7_200_000;

type Records = readonly RolloutRecord[];

interface Context {
  readonly rules: JudgementRules;
  readonly nowMs: number;
}

/**
 * Hands the judgement over to a rollout that has just begun. It contains the earlier changes, so it
 * goes on watching those that may still fail.
 */
export function beginWatch(records: Records, context: Context): Records {
  const [newest, previous, ...older] = records;
  if (newest === undefined) return records;
  const watch = inheritWatch(records, context);
  if (previous === undefined) return [{ ...newest, watch }];
  const { watch: _, healthy, ...earlier } = previous;
  const { interruption } = previous;
  const keepsContent = previous.content === newest.content;
  const ended = pausePeriod(healthy, context.nowMs);
  return [
    {
      ...newest,
      watch,
      ...(keepsContent && healthy && { healthy, ...(interruption && { interruption }) }),
    },
    { ...earlier, ...(ended && { healthy: ended }) },
    ...older.map(({ stalls: __, ...rest }) => rest),
  ];
}

function inheritWatch([newest, ...earlier]: Records, { nowMs, rules }: Context): RolloutWatch {
  const [previous] = earlier;
  const { checks: previousChecks = [], workloads: all = [] } = previous?.watch ?? {};
  // The changes of an unfinished rollout may be missing from its list, or it may have no list.
  const isTruncated =
    previous !== undefined &&
    previous.outcome !== "succeeded" &&
    (previous.watch === undefined || previous.watch.isTruncated === true);
  const truncation = isTruncated && ({ isTruncated } as const);
  if (newest?.trigger === "rollback") {
    // What a rollback leaves as it is, such as a database, is still part of it.
    const workloads = all.flatMap(({ endedAt, id }) =>
      endedAt ? [] : { id, rollout: newest.number },
    );
    return { workloads, ...truncation };
  }
  const workloads = all.filter(
    ({ endedAt, hasNewPods, id }) =>
      endedAt === undefined ||
      previousChecks.some(({ object }) => object === id) ||
      (hasNewPods === true && isWithin(nowMs - LOOP_SHOWS_MS, endedAt, rules)),
  );
  const isFirst = !earlier.some(isGoodRollout);
  const checks = rules.checks.flatMap((rule) => {
    const check = previousChecks.find(({ name }) => name === rule.name);
    // Any change may be the fix of a failing check.
    const beginsAgain = rule.id === undefined || (check !== undefined && isFailing(check));
    if (newest?.trigger === "found") return [];
    return beginsAgain ? beginCheck(rule, check, { isFirst, nowMs }) : (check ?? []);
  });
  return { workloads, ...truncation, ...(checks.length > 0 && { checks }) };
}

/**
 * Adds the workloads that a plan is about to write to the newest rollout.
 * @param before The objects that were not ready, or had crashed, before this pass.
 */
export function watchWrites(
  records: Records,
  { plan, snapshot }: { readonly plan: Plan; readonly snapshot: Snapshot },
  { before, ...context }: Context & { readonly before: ReadonlyMap<string, ObjectStatus> },
): Records {
  const [newest, ...earlier] = records;
  if (newest?.watch === undefined || isGoodRollout(newest)) return records;
  const { nowMs, rules } = context;
  const isGated = newest.trigger !== "rollback";
  const workloads = new Map(newest.watch.workloads.map((each) => [each.id, each]));
  const checks = new Map(newest.watch.checks?.map((each) => [each.name, each]));
  const hookKeys = listHookKeys(snapshot.desired);
  for (const object of plan.active) {
    const id = objectKey(object.ref.id);
    const ownChecks = rules.checks.filter((rule) => isGated && rule.id === id);
    const change = describeChange(object, snapshot, ownChecks.length > 0);
    if (change === undefined) continue;
    const known = workloads.get(id);
    if (!change.hasNewPods || hookKeys.has(id)) {
      workloads.set(id, reopen(known, context) ?? { id, rollout: newest.number });
      continue;
    }
    const wait = isGated && waitOf(change.stableForMs, ownChecks.length > 0, rules);
    const excuse = excuseOf(before.get(id), known, rules);
    workloads.set(id, { id, rollout: newest.number, hasNewPods: true, ...excuse, ...wait });
    const isFirst = object.appliedRevision === "" || !earlier.some(isGoodRollout);
    for (const rule of ownChecks) {
      checks.set(rule.name, beginCheck(rule, checks.get(rule.name), { isFirst, nowMs }));
    }
  }
  const watch = withWorkloads(withChecks(newest.watch, [...checks.values()]), [
    ...workloads.values(),
  ]);
  return dequal(watch, newest.watch) ? records : [{ ...newest, watch }, ...earlier];
}

function listHookKeys({ graph, manifests }: Snapshot["desired"]): ReadonlySet<string> {
  return new Set(graph.hooks && manifests.flatMap(({ hook, id }) => (hook ? objectKey(id) : [])));
}

function withChecks(watch: RolloutWatch, checks: readonly WatchedCheck[]): RolloutWatch {
  return checks.length === 0 ? watch : { ...watch, checks: [...checks] };
}

/** @param annotatedMs The workload's own `stableFor`. */
function waitOf(
  annotatedMs: number | undefined,
  hasCheck: boolean,
  rules: JudgementRules,
): Pick<WatchedWorkload, "stableForMs"> {
  const stableForMs = annotatedMs ?? rules.stableForMs;
  return stableForMs > 0 || hasCheck ? { stableForMs } : {};
}

function excuseOf(...facts: Parameters<typeof wasCrashing>): Pick<WatchedWorkload, "wasCrashing"> {
  return wasCrashing(...facts) ? { wasCrashing: true } : {};
}

/** A change that keeps the pods goes on watching them, if their own rollout may still fail. */
function reopen(
  known: WatchedWorkload | undefined,
  { nowMs, rules }: Context,
): WatchedWorkload | undefined {
  if (known?.endedAt === undefined) return known;
  const { endedAt, ...rest } = known;
  return isWithin(nowMs, endedAt, rules) ? rest : undefined;
}

/** `undefined` unless the plan changes or restarts a workload, or an object that a check names. */
function describeChange(
  { ref, restartsPods, step }: ObjectPlan,
  { rollouts }: Snapshot,
  hasCheck: boolean,
): { readonly hasNewPods: boolean; readonly stableForMs: number | undefined } | undefined {
  if (step === undefined || isRevertOrBookkeeping(step)) return undefined;
  const id = objectKey(ref.id);
  if (!mayRunPods(id) && !hasCheck) return undefined;
  const { expected, live } = step;
  const runsNothing = live && isCustomResource(id) && rollouts.get(id)?.owned === undefined;
  if (runsNothing === true && !hasCheck) return undefined;
  // Without a dry run, the live object's defaults hide whether the template changes.
  const keepsSpec = live?.["spec"] !== undefined && isJsonEqual(live["spec"], expected["spec"]);
  return {
    hasNewPods: step.restartsFor.length > 0 || (restartsPods ?? !keepsSpec),
    stableForMs: stableForOf(step.desired),
  };
}

/** Whether it has crashed repeatedly, and not because of a rollout. */
function wasCrashing(
  object: ObjectStatus | undefined,
  known: WatchedWorkload | undefined,
  rules: JudgementRules,
): boolean {
  const { count = 0, firstAt = "" } = object?.crashes ?? {};
  if (known?.hasNewPods !== true) return count > 1;
  if (known.endedAt === undefined) return known.wasCrashing === true;
  return count > 1 && (known.wasCrashing ?? !isWithin(Date.parse(firstAt), known.endedAt, rules));
}

/**
 * Adds the workloads that move without a write of ours while the rollout is under way, as when an
 * operator reacts to a changed Secret.
 */
export function watchReactions(
  { number, outcome, trigger, watch }: RolloutRecord & { readonly watch: RolloutWatch },
  { liveOf, notable, nowMs, podsOf, rules }: RolloutObservation,
): RolloutWatch {
  if (outcome !== "in-progress") return watch;
  const ids = [...notable.values()].flatMap(({ id, phase }) => {
    if (phase !== "ApplyingChanges" || !mayRunPods(id)) return [];
    const isMoving =
      podsOf(id) === "replaced" || (isCustomResource(id) && podsOf(id) === "current");
    const known = watch.workloads.find((each) => each.id === id);
    return isMoving && (known?.hasNewPods !== true || known.endedAt !== undefined) ? id : [];
  });
  if (ids.length === 0) return watch;
  const isGated = trigger !== "rollback";
  const begun = rules.checks
    .filter(({ id = "" }) => isGated && ids.includes(id))
    .map((rule) => {
      const previous = watch.checks?.find(({ name }) => name === rule.name);
      return beginCheck(rule, previous, { isFirst: false, nowMs });
    });
  const added = ids.map((id): WatchedWorkload => {
    const hasCheck = begun.some(({ object }) => object === id);
    const wait = isGated && waitOf(stableForOf(liveOf(id)), hasCheck, rules);
    return { id, rollout: number, hasNewPods: true, ...wait };
  });
  const others = (watch.checks ?? []).filter(({ name }) =>
    begun.every((each) => each.name !== name),
  );
  return withWorkloads(withChecks(watch, [...others, ...begun]), [
    ...watch.workloads.filter(({ id }) => !ids.includes(id)),
    ...added,
  ]);
}

function stableForOf(object: JsonObject | undefined): number | undefined {
  return object && parseDuration(annotationOf(object, CONTROL_KEYS.stableFor) ?? "");
}

/** Above the limit, workloads that hold their dependents are kept first, and custom resources last. */
function withWorkloads(watch: RolloutWatch, workloads: readonly WatchedWorkload[]): RolloutWatch {
  if (workloads.length <= WORKLOADS_MAX) return { ...watch, workloads: [...workloads] };
  const kept = workloads.toSorted((a, b) => rankOf(a) - rankOf(b)).slice(0, WORKLOADS_MAX);
  return { ...watch, workloads: kept, isTruncated: true };
}

function rankOf({ endedAt, id, stableForMs }: WatchedWorkload): number {
  return (endedAt ? 4 : 0) + (stableForMs === undefined ? 2 : 0) + Number(isCustomResource(id));
}
