import { uniqueBy } from "../../../model/base/collections.ts";
import { type ObjectId, type ObjectKey, objectKey } from "../../../model/object/object-id.ts";
import { evaluateGate } from "../../../rollout/gates/gate.ts";
import { listOpenAddresses } from "../../../rollout/graph/calls/open-addresses.ts";
import type { Edge } from "../../../rollout/graph/model/edge.ts";
import type { Blocker } from "../../../rollout/verdict.ts";
import type { PodChange } from "../../../state/status/pod-change.ts";
import { waitsForCallee, waitsForCaller } from "../../calls/order.ts";
import { findJoinedCalls } from "../../calls/other-stacks.ts";
import { findPodChange } from "../../calls/pod-change.ts";
import {
  assessLiveRollout,
  findFreshQueries,
  findStatusQueries,
  isLiveRolledOut,
  resolveEndpoint,
} from "../../context/endpoints.ts";
import { findFormerNeighbours, findNeighbours } from "../../context/neighbours.ts";
import type { PlanContext } from "../../context/plan-context.ts";
import type { ObjectState } from "../../desired/object-state.ts";
import type { ForeignWait } from "../../model/foreign-calls.ts";
import type { ObjectPlan } from "../../model/plan.ts";
import { phaseOfRollout } from "../../result/phase.ts";
import { createStackWait } from "../../stacks/stack-wait.ts";
import { holdWith, needs, PASS } from "../rule.ts";
import type { ApplyCheck, GateSubject, ObjectSubject } from "./subject.ts";
import { POLL_MS } from "./target-stacks.ts";
import { isHeldIndefinitely } from "./way-back.ts";

/** How often a known change of another stack is looked at again. Its progress also causes a pass. */
const RECHECK_MS = 15_000;

type CallSubject = ObjectSubject & { readonly write: Pick<GateSubject["write"], "kind"> };

/**
 * Orders a release by its inferred edges. A change of a workload's pods waits for the callees whose pods the same
 * release changes, or in a revert for such callers. No other write is held.
 */
export function checkCalls(subject: CallSubject): ApplyCheck {
  const { context } = subject;
  const awaited = findAwaited(subject);
  const checks = [...awaited.map((each) => checkEnd(each, subject)), checkStarting(subject)];
  const blockers = checks.flatMap((each) => (each.kind === "hold" && each.hold.blockers) || []);
  const queries = checks.flatMap((each) => (each.kind === "pass" ? [] : each.queries));
  if (blockers.length === 0) return needs(queries);
  const outside = blockers.filter(({ to }) => !context.states.has(objectKey(to)));
  if (outside.length === 0) return holdWith({ blockers }, "event", queries);
  const isUnknown = outside.some(({ reason }) => reason === "NotObserved");
  return holdWith(
    { blockers },
    context.snapshot.nowMs + (isUnknown ? POLL_MS : RECHECK_MS),
    queries,
  );
}

/** Confirms with fresh reads that those workloads have rolled out. */
export function recheckCalls(subject: CallSubject): ApplyCheck {
  const { context } = subject;
  const refs = findAwaited(subject).flatMap(
    ({ id }) => context.states.get(objectKey(id))?.ref ?? [],
  );
  return needs(findFreshQueries(context, refs));
}

/** The other end of an inferred edge. */
interface End {
  readonly id: ObjectId;
  readonly edge: Edge;
  readonly isCaller: boolean;
}

/** The change of an end. One in another stack has a `reason`. */
type Progress = ForeignWait | "unread" | { readonly change: PodChange };

/** An end whose change goes first, or may. */
interface Awaited extends End {
  readonly progress: Progress;
}

function findPendingChange({ item, write }: CallSubject): PodChange | undefined {
  const own = item.history.podChange;
  return write.kind === "change" && own?.isApplied === false ? own : undefined;
}

function findAwaited(subject: CallSubject): readonly Awaited[] {
  const { item, context } = subject;
  const own = findPendingChange(subject);
  if (own === undefined) return [];
  const withCallers = mayWaitForCallers(item, own, context);
  if (!withCallers && !context.snapshot.desired.graph.calls.addresses.has(item.key)) return [];
  const calls = findJoinedCalls(context, withCallers);
  // Workloads that call each other go together, so each waits for what the others wait for.
  const awaited = (calls.groups.get(item.key) ?? [item.key]).flatMap((key) => {
    const { toCallees, fromCallers } = findNeighbours(key, context, calls);
    // A revert may take the address away too.
    const callers = withCallers
      ? [...fromCallers, ...findFormerNeighbours(key, context).fromCallers]
      : [];
    const ends = [
      ...toCallees.map((edge) => ({ id: edge.target, edge, isCaller: false })),
      ...callers.map((edge) => ({ id: edge.dependent, edge, isCaller: true })),
    ];
    const isChanged = key === item.key || (ends.length > 0 && findProgress(key, false, subject));
    return (isChanged ? ends : []).flatMap((end) => {
      const progress = findProgress(objectKey(end.id), end.isCaller, subject);
      const waits = end.isCaller ? waitsForCaller : waitsForCallee;
      const change = progress === "unread" ? undefined : progress?.change;
      return progress && (!change || waits(own, change)) ? { ...end, progress } : [];
    });
  });
  return uniqueBy(awaited, ({ id }) => objectKey(id));
}

function findProgress(
  key: ObjectKey,
  isCaller: boolean,
  { context, item }: CallSubject,
): Progress | undefined {
  const other = context.states.get(key);
  if (other === undefined) return context.snapshot.foreign?.calls?.findChange(key, item.key);
  // A caller's change that has just ended in the cache still needs its fresh read.
  const change =
    findPodChange(key, context) ?? (isCaller ? asApplied(other.history.podChange) : undefined);
  return change && { change };
}

function checkEnd({ progress, ...end }: Awaited, { context, item }: CallSubject): ApplyCheck {
  if (progress === "unread") return needs([{ type: "stacks", ref: item.ref }]);
  if ("reason" in progress) {
    const { change, have, reason } = progress;
    const isBack = end.isCaller && change !== undefined;
    const wait = { ...blockerOf(end), reason, have };
    return holdWith({ blockers: [isBack ? { ...wait, reason: "DependentFirst" } : wait] }, "event");
  }
  const blockers = (end.isCaller ? awaitCaller : awaitCallee)(end, progress.change, context);
  return holdWith({ blockers }, "event", findStatusQueries(context, [end.id]));
}

/** A stack that is starting may have a Service that nothing answers, or a caller that goes back too. */
function checkStarting(subject: CallSubject): ApplyCheck {
  const { context, item } = subject;
  const own = findPendingChange(subject);
  const calls = own && context.snapshot.foreign?.calls;
  if (own === undefined || calls === undefined) return PASS;
  const open = listOpenAddresses(item.key, context.snapshot.desired.graph).find(
    ({ service }) => calls.findGraph(objectKey(service)) === undefined,
  );
  const mayHaveCallers = own.direction === "back" && mayWaitForCallers(item, own, context);
  const starting = (open !== undefined || mayHaveCallers) && calls.findStarting();
  if (!starting) return PASS;
  if (starting === "unread") {
    const isChecked = context.snapshot.stackChecks.has(item.key);
    return needs(isChecked ? [] : [{ type: "other-stacks", ref: item.ref }]);
  }
  const have = "it is starting, and may have a callee or caller of this workload";
  const { blocker } = createStackWait(starting.stack, "NotObserved", have);
  return holdWith({ blockers: [{ ...blocker, origin: "structure:call" }] }, "event");
}

function blockerOf({ edge, id, isCaller }: End): Omit<Blocker, "reason" | "have"> {
  const want = isCaller ? "rolled back" : "rolled out";
  return { to: id, gate: edge.gate.kind, origin: edge.origin, want };
}

function asApplied(change: PodChange | undefined): PodChange | undefined {
  return change?.isApplied === true ? change : undefined;
}

/** A failing workload goes back at once, because its callers may need it to become ready. */
function mayWaitForCallers(
  item: ObjectState,
  { direction }: PodChange,
  context: PlanContext,
): boolean {
  const rollout = context.snapshot.rollouts.get(item.key);
  if (direction === "forward" || rollout === undefined) return false;
  return phaseOfRollout(item, rollout, context).phase !== "Stalled";
}

/** Only the change of the callee's pods counts, and not its drift or a later change of its other fields. */
function awaitCallee({ edge }: End, change: PodChange, context: PlanContext): readonly Blocker[] {
  const endpoint = {
    ...resolveEndpoint(context, edge.target),
    isDrifted: false,
    ...(change.isApplied && ({ change: "none", error: undefined } as const)),
  };
  return evaluateGate({ edge, endpoint }, context.snapshot.rules.versionPaths).blockers;
}

function awaitCaller(end: End, change: PodChange, context: PlanContext): readonly Blocker[] {
  if (change.isApplied && isLiveRolledOut(end.id, context)) return [];
  const have = change.isApplied ? "it is rolling out" : "it is not applied yet";
  return [{ ...blockerOf(end), reason: "DependentFirst", have }];
}

/** Records whether the change is stuck. Its callees are planned before it, and see that in the next pass. */
export function withPodChangeProgress(plan: ObjectPlan, context: PlanContext): ObjectPlan {
  const { podChange } = plan.nextHistory;
  if (podChange === undefined) return plan;
  const isStuck = plan.phase === "Stalled" || isHeldOrFailing(plan, podChange, context);
  if (isStuck === podChange.isStuck) return plan;
  return {
    ...plan,
    ...(isStuck && { waitsForNextPass: true }),
    nextHistory: { ...plan.nextHistory, podChange: { ...podChange, isStuck } },
  };
}

function isHeldOrFailing(
  plan: ObjectPlan,
  { isApplied, isStuck }: PodChange,
  context: PlanContext,
): boolean {
  if (isApplied) return assessLiveRollout(plan.ref.id, context).kind === "failed";
  if (plan.blockers.length === 0 && plan.error === undefined) return false;
  // The holds of an agent that has just started neither begin nor end a failure.
  if (context.snapshot.staleState?.code === "StateUnchecked") return isStuck;
  if (isStuck && plan.blockers.some(({ reason }) => reason === "NotObserved")) return true;
  return (
    isHeldIndefinitely(plan, context) ||
    plan.blockers.some(
      ({ to }) => context.decided.get(objectKey(to))?.nextHistory.podChange?.isStuck,
    )
  );
}
