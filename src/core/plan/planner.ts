import type { Warning } from "../manifests/manifest.ts";
import { type ObjectKey, objectKey } from "../model/object/object-id.ts";
import { because } from "../rollout/messages/message.ts";
import {
  warnOfLostSources,
  warnOfSourceLimit,
  warnOfUnwatchedSources,
  warnOfWatchLabelMismatch,
} from "../rollout/restart/warnings.ts";
import { planExpiredJobDeletes, withJobExpiry } from "./cleanup/expired-jobs.ts";
import { planStuckPodDeletes } from "./cleanup/stuck-pods.ts";
import { type PlanContext, requestQueries, selectOrphan } from "./context/plan-context.ts";
import { selectDataUse } from "./data/uses.ts";
import { decidePrune } from "./decisions/prune.ts";
import { type Deadlocks, findDeadlocks } from "./gates/deadlocks.ts";
import { findGraphWarnings } from "./gates/graph-warnings.ts";
import { findHoldingCycles } from "./gates/other-stacks.ts";
import { planHookDeletes } from "./hooks/cleanup.ts";
import { findPause, NO_PAUSE, withPauseRecord } from "./hooks/pause.ts";
import { PlanState } from "./incremental/state.ts";
import { earliest, type ObjectPlan, type OrphanPlan, type Plan, type Query } from "./model/plan.ts";
import { findLive, type Snapshot } from "./model/snapshot.ts";
import { findDataLoss } from "./policy/data-loss.ts";
import { warnOfDeleteHooks } from "./prune/delete-hooks.ts";
import { keepsJobResult } from "./prune/job-results.ts";
import { warnOfRemovedAutoscalers } from "./result/removed-autoscalers.ts";
import { findUnmatchedRules } from "./result/unmatched-rules.ts";

/** The maximum number of warnings in a plan. One rule can produce a warning for every object. */
const WARNINGS_MAX = 200;

/**
 * Plans one stack, pass after pass. It records which inputs each object's plan depends on, and
 * replans only the objects whose inputs changed. It is deterministic and does no I/O.
 */
export class Planner {
  #state: PlanState | undefined;

  /**
   * While the plan has queries, the caller adds their results to the snapshot and calls again.
   * Yields after each object, so that the caller can let other work run.
   *
   * @param snapshot Between calls, the caller may add, replace or remove entries of its maps and
   * sets. It must not mutate the values in them, `rules` or `desired`.
   * @param changed The objects whose snapshot entries changed since the previous call. A new or expired dry run
   * need not be reported.
   */
  *planInSteps(snapshot: Snapshot, changed: ReadonlySet<ObjectKey> | "all"): Generator<void, Plan> {
    let state = this.#state;
    // An exception must not leave half-updated state behind.
    this.#state = undefined;
    if (state === undefined || changed === "all" || state.isOutdatedBy(snapshot)) {
      state = new PlanState(snapshot);
      yield* state.observe(snapshot, []);
    } else yield* state.observe(snapshot, changed);
    const queries = state.findStateQueries();
    if (queries.length === 0) yield* state.decide();
    // Runs after all objects (position `Infinity`) and on behalf of none (no key).
    const plan = state.context.run(Infinity, undefined, () =>
      assemblePlan(state, snapshot, queries),
    ).value;
    this.#state = state;
    return plan;
  }
}

function assemblePlan(state: PlanState, snapshot: Snapshot, queries: readonly Query[]): Plan {
  const { context } = state;
  requestQueries(context, queries);
  const decisions = context.queries.size === 0 ? decideAll(state) : UNDECIDED;
  const pause = decisions === UNDECIDED ? NO_PAUSE : findPause(context);
  const requeueTimesMs = [
    pause.endsAtMs,
    ...[...decisions.active, ...decisions.orphans].map((each) => each.requeueAtMs),
    ...snapshot.rules.ignore.map(({ untilMs = 0 }) =>
      untilMs > snapshot.nowMs ? untilMs : undefined,
    ),
  ];
  // Keep a removed child's hook state unless this plan deletes something. The child may only have
  // been renamed, and the new stack then takes over its hook runs.
  const keepsHookState =
    snapshot.family?.removal !== undefined &&
    snapshot.desired.manifests.length === 0 &&
    decisions.orphans.every(({ step }) => !step);
  // While queries are open, the context may still have decisions of the previous plan.
  const lostSources = decisions === UNDECIDED ? [] : listLostSources(context);
  return {
    revision: snapshot.desired.revision,
    queries: [...context.queries.values()],
    ...decisions,
    cycles: [
      ...snapshot.desired.graph.cycles.map(({ ids }) => ids.map(objectKey)),
      ...findHoldingCycles(decisions.active, context),
    ],
    hookState: keepsHookState
      ? undefined
      : withPauseRecord(state.hookState, pause, decisions.active),
    dataUses: context.select(selectDataUse),
    externalTargets: [...context.externalTargets.values()],
    lostSourceRefs: lostSources.map(({ id }) => ({ id, apiVersion: "v1" })),
    warnings: [
      ...warnOfLostSources(lostSources, snapshot.rules.manager).slice(0, WARNINGS_MAX),
      ...warnOfDeleteHooks(decisions.orphans, snapshot),
      ...warnOfRemovedAutoscalers(decisions.orphans, context).slice(0, WARNINGS_MAX),
      ...findWarnings(context, snapshot),
    ],
    requeueAtMs: earliest(requeueTimesMs),
  };
}

function listLostSources(context: PlanContext): NonNullable<ObjectPlan["lostSources"]> {
  return context.findPlans(hasLostSources).flatMap((each) => each.lostSources ?? []);
}

function hasLostSources({ lostSources }: ObjectPlan): boolean {
  return lostSources !== undefined;
}

type PlanDecisions = Pick<Plan, "objects" | "active" | "orphans" | "forgotten">;

const UNDECIDED: PlanDecisions = { objects: [], active: [], orphans: [], forgotten: [] };

function decideAll(state: PlanState): PlanDecisions {
  const { context } = state;
  const { objects, active } = state.readDecisions();
  const stuckPods = planStuckPodDeletes(context);
  requestQueries(context, stuckPods.queries);
  const orphans = [
    ...decidePrune(context).map((each) => withJobExpiry(each, context)),
    ...planHookDeletes(context),
    ...planExpiredJobDeletes(context),
    ...stuckPods.value,
  ].map((each) => withDataLoss(each, context));
  const orphanKeys = new Set(orphans.map(({ ref }) => objectKey(ref.id)));
  const forgotten = [...context.select(selectStaleHistory).keys()].filter(
    (key) => !orphanKeys.has(key) && !keepsJobResult(key, context.snapshot),
  );
  const deadlocks = findDeadlocks(context, orphans);
  // These are workloads that lack quota or nodes while an orphan exists.
  const capacityDeadlocks = orphans.flatMap(({ deadlock }) =>
    deadlock ? [[deadlock.with, deadlock.message] as const] : [],
  );
  const all = new Map([...capacityDeadlocks, ...deadlocks]);
  if (all.size === 0) return { objects, active, orphans, forgotten };
  return {
    objects: objects.map((each) => withDeadlock(each, all)),
    active: active.map((each) => withDeadlock(each, all)),
    orphans: orphans.map((each) => orphanWithDeadlock(each, deadlocks)),
    forgotten,
  };
}

/**
 * Adds a note on the data that deleting the orphan would destroy, even while the deletion is held.
 */
function withDataLoss(orphan: OrphanPlan, context: PlanContext): OrphanPlan {
  const keepsClaims = orphan.step
    ? orphan.step.claims?.keep[0] !== undefined
    : context.snapshot.family?.removal?.closing === "keeps-claims";
  if (orphan.action === "keep" || keepsClaims) return orphan;
  const key = objectKey(orphan.ref.id);
  const live = orphan.hook
    ? findLive(key, context.snapshot)
    : context.select(selectOrphan).get(key);
  const dataLoss = live && findDataLoss(live, context.snapshot.rules);
  return dataLoss === undefined ? orphan : { ...orphan, dataLoss };
}

function withDeadlock(plan: ObjectPlan, deadlocks: Deadlocks): ObjectPlan {
  const message = deadlocks.get(objectKey(plan.ref.id));
  if (message === undefined) return plan;
  return { ...plan, conditions: [...plan.conditions, { type: "Deadlock", message }] };
}

function orphanWithDeadlock(plan: OrphanPlan, deadlocks: Deadlocks): OrphanPlan {
  const detail = deadlocks.get(objectKey(plan.ref.id));
  if (detail === undefined) return plan;
  const { why = { code: "Held", detail: plan.reason } } = plan;
  return { ...plan, ...because({ code: "Waits", parts: [why, { code: "Deadlock", detail }] }) };
}

function findWarnings(context: PlanContext, snapshot: Snapshot): readonly Warning[] {
  return [
    ...findGraphWarnings(context),
    ...warnOfUnwatchedSources(snapshot.sources),
    ...snapshot.memos.call(firstWarnings, context.select(selectManifestWarnings)),
    ...findUnmatchedRules(context),
    ...snapshot.memos.call(firstWarnings, context.select(selectUnmanagedPathWarnings)),
  ].slice(0, WARNINGS_MAX);
}

function firstWarnings(warnings: ReadonlyMap<ObjectKey, readonly Warning[]>): readonly Warning[] {
  return [...warnings.values()].flat().slice(0, WARNINGS_MAX);
}

function selectManifestWarnings(
  key: ObjectKey,
  { states, snapshot: { rules } }: PlanContext,
): readonly Warning[] | undefined {
  const manifest = states.get(key)?.manifest;
  return (
    manifest &&
    unlessEmpty([
      ...warnOfWatchLabelMismatch([manifest], rules.manager),
      ...warnOfSourceLimit([manifest], rules.restarts),
    ])
  );
}

function selectUnmanagedPathWarnings(
  key: ObjectKey,
  { states }: PlanContext,
): readonly Warning[] | undefined {
  return unlessEmpty(states.get(key)?.warnings);
}

function selectStaleHistory(key: ObjectKey, { states, snapshot }: PlanContext): true | undefined {
  return !states.has(key) && snapshot.history.has(key) ? true : undefined;
}

function unlessEmpty<Item>(items: readonly Item[] | undefined): readonly Item[] | undefined {
  return items?.length === 0 ? undefined : items;
}
