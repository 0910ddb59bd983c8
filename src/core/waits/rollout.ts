import { mayReadStack } from "../config/access/policy.ts";
import type { StackConfig } from "../config/agent-config.ts";
import { descendsFrom } from "../config/stack-set.ts";
import { findReachable } from "../model/base/collections.ts";
import { objectKey } from "../model/object/object-id.ts";
import type { Graph } from "../rollout/graph/model/edge.ts";
import { reasonInfo } from "../rollout/reasons.ts";
import { STACK_ORIGIN } from "../rollout/verdict.ts";
import { nameChange } from "../state/status/named-commit.ts";
import type { ObjectStatus, StackStatus } from "../state/status/status-document.ts";
import { isSettled } from "../state/status/status-predicates.ts";
import { assess } from "../state/verdict/assessment.ts";
import { isRecovering } from "../state/verdict/stuck-objects.ts";
import { CHECK_STATES, findFailedCheck, findHoldingCheck } from "../state/wording/checks.ts";
import { createObjectNamer } from "../state/wording/objects.ts";
import { nameFailure } from "../state/wording/stalls.ts";
import { findState, STATE_NAMES } from "../state/wording/state-names.ts";
import type { StackRecord } from "./record.ts";
import { checkSharedInputs } from "./shared-inputs.ts";
import { awaitsWindow, type StacksView, type Wait } from "./view.ts";

const WINDOW_WAIT: Wait = {
  reason: "WaitingForWindow",
  have: "its change waits for a deployment window",
};

/**
 * The record of a dependency, with the status that counts for the waiting stack. An ancestor counts without its
 * children, and a change does not count if its window is not awaited.
 */
export function readDependency(stack: StackConfig, view: StacksView): StackRecord {
  const record = view.readRollout(stack);
  const status = descendsFrom(view.own.config, stack.name) ? record.ownStatus : record.status;
  const { window, ...withoutWindow } = status;
  return window === undefined || awaitsWindow(window, stack, view)
    ? { ...record, status }
    : { ...record, status: withoutWindow, tip: { ...record.tip, commit: status.revision } };
}

/** Waits until a dependency has rolled out. Its prunes do not count, because they may wait for this stack. */
export function checkRollout(record: StackRecord, view: StacksView): Wait | undefined {
  const { readError, status, tip } = record;
  if (record.origin === "unknown") {
    // The last finding is still shown, but under a code from which nothing is concluded.
    const last = tip.commit ? checkRollout({ ...record, origin: "elsewhere" }, view) : undefined;
    return { reason: "NotObserved", have: last?.have ?? "its state is being read" };
  }
  if (readError !== undefined) {
    return { reason: "Unreadable", have: `its state or repository cannot be read (${readError})` };
  }
  if (status.rollback !== undefined) return { reason: "RolledBack", have: "it is rolled back" };
  if (status.window !== undefined) return WINDOW_WAIT;
  const rollout = status.revision === tip.commit ? status.rollout : undefined;
  if (rollout === undefined) return explainNotStarted(record);
  const inputsWait = checkSharedInputs(record, view);
  if (inputsWait !== undefined) return inputsWait;
  if (rollout === "complete" || rollout === "pruning") {
    const have = "it has not reported on a new version yet";
    return record.hasNewVersion ? { reason: "NotObserved", have } : undefined;
  }
  return checkUnfinished(record, view);
}

function checkUnfinished(record: StackRecord, view: StacksView): Wait | undefined {
  const { status } = record;
  if (letsDependentsGoFirst(status)) return undefined;
  if (status.manualRepairs) return stalled("it was changed by hand during its rollout");
  const isVisible = mayReadStack(view.own.config, record.config);
  return (view.graph && findMutualWait(status, view.graph)) ?? explainUnfinished(record, isVisible);
}

/** The wait for a dependency that itself waits for an object in the waiting stack's graph. */
function findMutualWait({ objects }: StackStatus, graph: Graph): Wait | undefined {
  const ownKeys: ReadonlyMap<string, number> = graph.tiers;
  const blockers = objects.flatMap((each) => each.blockers.filter(({ to }) => ownKeys.has(to)));
  const to = blockers.find(({ reason }) => reasonInfo(reason).needsTargetChange)?.to;
  if (to !== undefined) {
    const have = `it waits for ${to} of this stack. Remove that dependency or dependsOn`;
    return { reason: "Cycle", have };
  }
  const tooNewKeys = blockers.flatMap((each) => (each.reason === "VersionAhead" ? each.to : []));
  if (tooNewKeys.length === 0) return undefined;
  const exempt = findObjectsToDowngradeFirst(tooNewKeys, graph);
  return { reason: "RollingOut", have: `its downgrade follows that of ${tooNewKeys[0]}`, exempt };
}

/** Whether the stack has done all that it can, until the stacks that depend on it have gone back. */
function letsDependentsGoFirst({ objects, suspended }: StackStatus): boolean {
  const waitsForStack = objects.some(
    ({ blockers, mode }) =>
      mode === undefined &&
      blockers.some(({ origin, reason }) => reason === "DependentFirst" && origin === STACK_ORIGIN),
  );
  const isIdle = objects.every((each) => isSettled(each) || each.phase === "DelayingChanges");
  return waitsForStack && isIdle && suspended === undefined;
}

function stalled(have: string): Wait {
  return { reason: "Stalled", have };
}

function explainNotStarted({ status, tip: { commit: tip }, hasAgent }: StackRecord): Wait {
  const commit = nameChange(status, tip);
  if (status.tip === tip && status.problems.length > 0) {
    return { reason: "Refused", have: `its commit ${commit} is invalid` };
  }
  // Once the stack has been planned, its errors may come from the forge and do not affect the
  // rollout.
  const error =
    status.rollout === undefined ? status.refusals.find(({ id }) => id === "") : undefined;
  if (error !== undefined && error.code !== "throttled") {
    return { reason: "Unreadable", have: `its last sync failed (${error.code})` };
  }
  if (!hasAgent) return stalled(`it is not at ${commit}, and no agent is syncing it`);
  return { reason: "NotObserved", have: `it has not reported on ${commit} yet` };
}

function explainUnfinished(record: StackRecord, isVisible: boolean): Wait {
  const { status, hasAgent } = record;
  const commit = nameRollout(record);
  if (status.suspended !== undefined) {
    const state = status.suspended.manual === true ? "waits for approval" : "is suspended";
    return stalled(`it ${state}, and has not rolled out ${commit}`);
  }
  if (assess(status).hold === "window") return WINDOW_WAIT;
  if (assess(status).hold === "skip") {
    return stalled(`an object is skipped, so it has not rolled out ${commit}`);
  }
  const unsettledObjects = status.objects.filter((each) => !isSettled(each));
  if (unsettledObjects.length > 0 && unsettledObjects.every(({ mode }) => mode === "observe")) {
    return stalled(`it only observes, and so does not roll out ${commit}`);
  }
  const first = unsettledObjects.find(({ phase }) => phase === "Stalled") ?? unsettledObjects[0];
  const detail = isVisible ? pointAtCause(status, first) : "";
  // A stored status that is too large lists no objects, and would wrongly look quiescent.
  if (
    (status.objects.length > 0 || (status.healthChecks ?? status.checks) !== undefined) &&
    assess(status).isQuiescent
  ) {
    return stalled(`it ${describeStandstill(status)} ${commit}${detail}`);
  }
  if (!hasAgent) {
    return stalled(`it has not rolled out ${commit}, and no agent is syncing it`);
  }
  const reason = unsettledObjects.some(isRecovering) ? "Recovering" : "RollingOut";
  return { reason, have: `it has not rolled out ${commit} yet${detail}` };
}

/** It must not give the stack another state than the one that it is shown in. A commit follows. */
function describeStandstill(status: StackStatus): string {
  const state = findState({ status });
  const isAdjective = state === "Stalled" || state === "held" || state === "blocked";
  return isAdjective ? `is ${STATE_NAMES[state]} at` : "cannot finish rolling out";
}

function nameRollout({ rollouts: [newest], status, tip }: StackRecord): string {
  const hasChangedInputs = newest?.trigger === "inputs" && newest.commit === tip.commit;
  return nameChange(status, tip.commit) + (hasChangedInputs ? " with its changed inputs" : "");
}

function pointAtCause(status: StackStatus, object: ObjectStatus | undefined): string {
  const check = findFailedCheck(status) ?? findHoldingCheck(status);
  // Without the value, which would change the status of every dependent at each run.
  if (check !== undefined) {
    return ` because its metric check ${check.name} ${CHECK_STATES[check.state].words}`;
  }
  if (object?.phase === "Stalled") {
    return ` because ${nameFailure(object, createObjectNamer(status))}`;
  }
  const cause = object ? createObjectNamer(status)(object.id) : status.healthChecks?.[0]?.target;
  return cause === undefined ? "" : ` (see ${cause})`;
}

/**
 * The objects of the waiting stack that must be downgraded before the stack it waits for can be:
 * `tooNewKeys` and, transitively, their targets and their `lockstep` dependents.
 */
function findObjectsToDowngradeFirst(
  tooNewKeys: readonly string[],
  { edges }: Graph,
): ReadonlySet<string> {
  const links = new Map<string, string[]>();
  for (const edge of edges.filter(({ informational }) => !informational)) {
    const [dependent, target] = [objectKey(edge.dependent), objectKey(edge.target)];
    links.getOrInsert(dependent, []).push(target);
    if (edge.gate.kind === "lockstep") links.getOrInsert(target, []).push(dependent);
  }
  return findReachable(tooNewKeys, (key) => links.get(key) ?? []);
}
