import { dequal } from "dequal";
import type { Drift } from "../../drift/drift.ts";
import { isQuiet } from "../../drift/fights/fight.ts";
import { setMembership, setOrDelete } from "../../model/base/collections.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import { invariant } from "../../model/base/invariant.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import { rateLimitRules } from "../../rollout/restart/rate-limit.ts";
import { withPodChange } from "../calls/pod-change.ts";
import { type PlanContext, requestQueries } from "../context/plan-context.ts";
import { isUnlistedKindBlocker } from "../context/unlisted-kind.ts";
import { decideHook } from "../decisions/hook.ts";
import { decideObject } from "../decisions/object.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { hasWorkOrReport, type ObjectPlan, type Plan } from "../model/plan.ts";
import { isSameHistory, type Snapshot } from "../model/snapshot.ts";
import { withRestartState } from "../restart/marks.ts";
import { withPodChangeProgress } from "../rules/apply/calls.ts";
import { withRollbackProgress } from "../rules/apply/way-back.ts";
import type { Entries } from "./entries.ts";
import { byRank, type Entry } from "./entries.ts";
import type { StateTable } from "./object-states.ts";
import { isSameState } from "./object-states.ts";
import { type Input, Readers } from "./reads.ts";
import type { TrackedContext } from "./tracked-context.ts";
import { type Requests } from "./tracked-context.ts";

/**
 * The second stage of a plan: the decision for each object, in order. A changed decision invalidates the later
 * decisions that read it.
 */
export class DecisionTable {
  readonly #context: TrackedContext;
  readonly #entries: Entries;
  readonly #states: StateTable;
  readonly #readers = new Readers<Entry>();
  readonly #dirty = new Set<Entry>();
  /** The objects with something to do, wait for or report. See `Plan.active`. */
  readonly #active = new Set<Entry>();
  /** When each plan has to be recomputed even if none of its inputs changes. */
  readonly #expiriesMs = new Map<Entry, number>();
  readonly #requests = new Map<Entry, Requests>();
  readonly #driftsByPath = new WeakMap<Entry, ReadonlyMap<string, Drift>>();
  #inPlanningOrder: readonly Entry[] = [];
  /** Indexed by rank (position in planning order): 1 while the object is queued, otherwise 0. */
  #queue = new Uint8Array(0);
  #plans: readonly ObjectPlan[] = [];

  constructor(context: TrackedContext, entries: Entries, states: StateTable) {
    this.#context = context;
    this.#entries = entries;
    this.#states = states;
  }

  get active(): ReadonlySet<Entry> {
    return this.#active;
  }

  invalidate(entry: Entry): void {
    this.#dirty.add(entry);
  }

  invalidateReaders(input: Input): void {
    for (const entry of this.#readers.of(input)) this.#dirty.add(entry);
  }

  remove(entry: Entry): void {
    this.#readers.set(entry, []);
    for (const each of [this.#dirty, this.#active, this.#expiriesMs, this.#requests]) {
      each.delete(entry);
    }
  }

  /** The objects whose plan has expired, and the invalidated ones, whose expiry is unknown. */
  findExpired(nowMs: number): readonly Entry[] {
    const expired = [...this.#dirty];
    for (const [entry, expiryMs] of this.#expiriesMs) if (expiryMs <= nowMs) expired.push(entry);
    return expired;
  }

  *update(): Generator<void, void> {
    const changedComputations = this.#context.refreshOncePerPlanResults(
      (input) => this.#readers.of(input).size > 0,
    );
    for (const input of changedComputations) this.invalidateReaders(input);
    const { inPlanningOrder } = this.#entries;
    const changed = yield* this.#decideDirty(inPlanningOrder);
    if (inPlanningOrder !== this.#inPlanningOrder) this.#plans = plansOf(inPlanningOrder);
    else if (changed.length > 0) this.#plans = withPlans(this.#plans, changed);
    this.#inPlanningOrder = inPlanningOrder;
  }

  /** Returns the plans, and adds the queries of all objects to the running computation. */
  read(): Pick<Plan, "objects" | "active"> {
    for (const [, requests] of [...this.#requests].toSorted(([a], [b]) => byRank(a, b))) {
      this.#context.addRequests(requests);
    }
    return { objects: this.#plans, active: plansOf([...this.#active].toSorted(byRank)) };
  }

  *#decideDirty(inPlanningOrder: readonly Entry[]): Generator<void, readonly Entry[]> {
    if (this.#queue.length !== inPlanningOrder.length) {
      this.#queue = new Uint8Array(inPlanningOrder.length);
    }
    const queue = this.#queue;
    for (const { rank } of this.#dirty) queue[rank] = 1;
    this.#dirty.clear();
    const changed: Entry[] = [];
    for (let rank = queue.indexOf(1); rank >= 0; rank = queue.indexOf(1, rank)) {
      queue[rank] = 0;
      const entry = inPlanningOrder[rank];
      if (entry !== undefined && this.#decide(entry)) changed.push(entry);
      yield;
    }
    return changed;
  }

  /**
   * Decides one object, and queues the later objects that read its result.
   * @returns Whether its plan changed.
   */
  #decide(entry: Entry): boolean {
    const { key, rank, stateWithRestarts, plan: previousPlan } = entry;
    this.#states.refreshRevision(entry);
    const {
      value: { item, plan },
      inputs,
      requests,
    } = this.#context.run(rank, key, () => decideEntry(entry, this.#context));
    this.#readers.set(entry, inputs);
    setOrDelete(this.#requests, entry, requests);
    this.#updateActiveAndExpiry(entry, plan);
    const hasChanged = !isSamePlan(previousPlan, plan);
    if (hasChanged) {
      entry.plan = this.#withEarlierDrifts(entry, plan);
      this.#context.regroupPlan(entry, previousPlan);
    }
    const readers = this.#readers.of(key);
    const isSameForReaders =
      readers.size === 0 ||
      ((!hasChanged || differsOnlyInPreflight(previousPlan, plan)) &&
        isSameState(stateWithRestarts, item));
    if (!isSameForReaders) {
      for (const reader of readers) if (reader.rank > rank) this.#queue[reader.rank] = 1;
    }
    return hasChanged;
  }

  /** An unchanged drift keeps its identity, so that its values, which may be large, are examined once. */
  #withEarlierDrifts(entry: Entry, plan: ObjectPlan): ObjectPlan {
    if (plan.drifts.length === 0) {
      // A plan that waits for its dry run has no drifts yet.
      if (!this.#requests.has(entry)) this.#driftsByPath.delete(entry);
      return plan;
    }
    const earlierByPath = this.#driftsByPath.get(entry);
    const drifts = plan.drifts.map((each) => {
      const earlier = earlierByPath?.get(each.drift.path);
      return earlier && dequal(earlier, each.drift) ? { ...each, drift: earlier } : each;
    });
    this.#driftsByPath.set(entry, new Map(drifts.map(({ drift }) => [drift.path, drift])));
    return { ...plan, drifts };
  }

  #updateActiveAndExpiry(entry: Entry, plan: ObjectPlan): void {
    const { snapshot } = this.#context;
    const hasNewHistory = !isSameHistory(snapshot.history.get(entry.key), plan.nextHistory);
    setMembership(
      this.#active,
      entry,
      hasNewHistory || this.#requests.has(entry) || hasWorkOrReport(plan),
    );
    // These plans depend on the current time, so they are recomputed whenever time passes:
    // - A history update may contain the current time.
    // - A hook's `requeueAtMs` may be its delete time even if another timer ends earlier.
    // - A hot-fix annotation is valid only before the time that it names.
    // - The retry time of a failed list is relative to the current time.
    const live = entry.stateWithRestarts?.live;
    const dependsOnNow =
      hasNewHistory ||
      entry.manifest.hook !== undefined ||
      (live !== undefined && annotationOf(live, CONTROL_KEYS.hotfix) !== undefined) ||
      plan.blockers.some(isUnlistedKindBlocker) ||
      isBudgetChanging(plan, snapshot);
    const expiryMs = dependsOnNow ? snapshot.nowMs : findExpiry(plan, snapshot);
    setOrDelete(this.#expiriesMs, entry, expiryMs === Infinity ? undefined : expiryMs);
  }
}

function decideEntry(
  entry: Entry,
  context: PlanContext,
): { readonly item: ObjectState; readonly plan: ObjectPlan } {
  invariant(entry.stateWithHooks !== undefined, "states are built before objects are decided");
  entry.stateWithRestarts = entry.stateWithHooks;
  const { value: withRestarts, queries } = withRestartState(entry.stateWithHooks, context);
  requestQueries(context, queries);
  const item = withPodChange(withRestarts, context);
  entry.stateWithRestarts = item;
  const { hook } = item.manifest;
  const plan = hook === undefined ? decideObject(item, context) : decideHook(item, hook, context);
  return { item, plan: withPodChangeProgress(withRollbackProgress(plan, item, context), context) };
}

function isSamePlan(a: ObjectPlan | undefined, b: ObjectPlan): boolean {
  return a?.phase === b.phase && isSameHistory(a.nextHistory, b.nextHistory) && dequal(a, b);
}

/**
 * A passed dry run usually confirms the provisional plan, and only adds its outcome to the history. No other
 * object reads that.
 */
function differsOnlyInPreflight(previous: ObjectPlan | undefined, plan: ObjectPlan): boolean {
  if (previous === undefined) return false;
  const { preflight } = previous.nextHistory;
  return (
    preflight !== plan.nextHistory.preflight &&
    isSamePlan(previous, { ...plan, nextHistory: { ...plan.nextHistory, preflight } })
  );
}

function findExpiry(
  { requeueAtMs = Infinity, nextHistory }: ObjectPlan,
  { nowMs, rules }: Snapshot,
): number {
  const retryAtMs = nextHistory.refused?.retryAtMs ?? 0;
  // The record of restarts is dropped after a window without changes.
  const lastRestartMs = nextHistory.restarts.whole?.lastActivityMs ?? Infinity;
  const quietAtMs = lastRestartMs + rateLimitRules(rules.restarts, rules.fights).windowMs;
  return Math.min(requeueAtMs, quietAtMs, retryAtMs > nowMs ? retryAtMs : Infinity);
}

/**
 * Whether a rate limit's budget changes continuously: a fight is within its window, or a workload that
 * was restarted has another changed source. `whole` counts for the object as a whole, not for one path.
 */
function isBudgetChanging(
  { nextHistory: { fights, restarts } }: ObjectPlan,
  { rules, nowMs }: Snapshot,
): boolean {
  return (
    (fights.whole !== undefined && !isQuiet(fights.whole, { rules: rules.fights, nowMs })) ||
    restarts.whole?.isDrifted === true
  );
}

function plansOf(entries: readonly Entry[]): readonly ObjectPlan[] {
  return entries.map(({ plan }) => plan).filter((plan) => plan !== undefined);
}

function withPlans(plans: readonly ObjectPlan[], changed: readonly Entry[]): readonly ObjectPlan[] {
  const copy = [...plans];
  for (const { rank, plan } of changed) if (plan !== undefined) copy[rank] = plan;
  return copy;
}
