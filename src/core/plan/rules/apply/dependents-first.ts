import { type ObjectKey, objectKey } from "../../../model/object/object-id.ts";
import { type Edge, isReversible, unmergeEdge } from "../../../rollout/graph/model/edge.ts";
import type { Blocker } from "../../../rollout/verdict.ts";
import { findFreshQueries } from "../../context/endpoints.ts";
import { findLiveOnlyEdges } from "../../context/live-edges.ts";
import type { PlanContext } from "../../context/plan-context.ts";
import type { ObjectState } from "../../desired/object-state.ts";
import { phaseOfRollout } from "../../result/phase.ts";
import { needs, PASS } from "../rule.ts";
import { type ApplyCheck, blockWith, type GateSubject, isRestartOnlyWrite } from "./subject.ts";
import { describeUnfinishedRollback, isAwaitable, isTakenBack, isWorkload } from "./way-back.ts";

/** How often a wait for another stack is checked. No event says that it has ended. */
const STACK_POLL_MS = 1_000;

/**
 * Holds a workload that goes back, in a rollback or a revert in Git, until its dependent workloads have gone
 * back or are stuck. Meanwhile they do not wait for it (see `isDowngradeHeld`), because that would deadlock.
 */
export function checkDependentsRolledBack(subject: GateSubject): ApplyCheck {
  const { item, edges, context } = subject;
  // `checkVersionSkew` already holds the write for a dependent.
  if (edges.skew.blockers.some(({ reason }) => reason === "VersionAhead")) return PASS;
  if (!mayWaitForDependents(subject)) return PASS;
  const blocker = context.computeOncePerPlan(findRollingBackDependents).get(item.key);
  return blocker === undefined ? checkOtherStacks(item, context) : blockWith([blocker], "event");
}

/** A commit may take the dependents in other stacks back too. A rollback orders its stacks itself. */
function checkOtherStacks({ key, ref }: ObjectState, context: PlanContext): ApplyCheck {
  const { foreign, isRollback, nowMs, stackChecks } = context.snapshot;
  if (isRollback === true || foreign === undefined) return PASS;
  const dependents = context
    .computeOncePerPlan(findLiveOnlyEdges)
    .filter((edge) => objectKey(edge.target) === key && isReversible(edge))
    .map(({ dependent }) => objectKey(dependent));
  const blockers = foreign.findReturnWaits?.(dependents);
  if (blockers === undefined) return PASS;
  // The other stacks may not have fetched the commit yet.
  if (!stackChecks.has(key)) return needs([{ type: "other-stacks", ref }]);
  return blockWith(blockers, nowMs + STACK_POLL_MS);
}

/** Confirms with fresh reads that the direct dependents have gone back. */
export function recheckDependentsRolledBack(subject: GateSubject): ApplyCheck {
  if (!mayWaitForDependents(subject)) return PASS;
  const { item, context } = subject;
  const edges =
    context.snapshot.memos.call(indexReversibleEdges, context.gatedEdges).get(item.key) ?? [];
  const refs = edges.flatMap(({ dependent }) => {
    const each = context.states.get(objectKey(dependent));
    return each !== undefined && isAwaitable(each, context) ? each.ref : [];
  });
  return needs(findFreshQueries(context, refs));
}

/**
 * Whether the write may have to wait for its dependents to go back. A stalled workload does not
 * wait, because its dependents may need it to become ready.
 */
function mayWaitForDependents(subject: GateSubject): boolean {
  const { item, write, context } = subject;
  if (write.kind !== "change" || !isTakenBack(item, context)) return false;
  const rollout = context.snapshot.rollouts.get(item.key);
  if (rollout === undefined || !isWorkload(item, context)) return false;
  if (isRestartOnlyWrite(subject)) return false;
  return phaseOfRollout(item, rollout, context).phase !== "Stalled";
}

/** The edges whose order is reversed, by target. */
function indexReversibleEdges(edges: readonly Edge[]): ReadonlyMap<ObjectKey, readonly Edge[]> {
  return Map.groupBy(edges.flatMap(unmergeEdge).filter(isReversible), ({ target }) =>
    objectKey(target),
  );
}

/**
 * For each target, a blocker that names a dependent that is still rolling back. Indirect dependents
 * count too, because edges join only neighbouring sync waves.
 */
function findRollingBackDependents(context: PlanContext): ReadonlyMap<ObjectKey, Blocker> {
  const edgesTo = context.snapshot.memos.call(indexReversibleEdges, context.gatedEdges);
  const dependentKeys = [...edgesTo.values()].flat().map(({ dependent }) => objectKey(dependent));
  const rollingBack = [...new Set(dependentKeys)].flatMap((key) => {
    const item = context.states.get(key);
    const progressText = item && describeUnfinishedRollback(item, context);
    return item && progressText ? [{ key, to: item.manifest.id, have: progressText }] : [];
  });
  const edgesFrom = Map.groupBy([...edgesTo.values()].flat(), ({ dependent }) =>
    objectKey(dependent),
  );
  const blockers = new Map<ObjectKey, Blocker>();
  // The loop appends to the list that it iterates over, so the search is breadth-first and names
  // the nearest dependent.
  for (const { key, to, have } of rollingBack) {
    for (const { target, gate, origin } of edgesFrom.get(key) ?? []) {
      const targetKey = objectKey(target);
      if (blockers.has(targetKey)) continue;
      const wait = { gate: gate.kind, reason: "DependentFirst", want: "rolled back" } as const;
      blockers.set(targetKey, { ...wait, to, origin, have });
      rollingBack.push({ key: targetKey, to, have });
    }
  }
  return blockers;
}
