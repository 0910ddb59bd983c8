import { findReachable } from "../../model/base/collections.ts";
import { objectKey } from "../../model/object/object-id.ts";
import type { Graph } from "../../rollout/graph/model/edge.ts";
import { reasonInfo } from "../../rollout/reasons.ts";
import { type ReasonCode, STACK_ORIGIN } from "../../rollout/verdict.ts";
import { nameChange } from "../../state/status/named-commit.ts";
import type { ObjectStatus, StackStatus } from "../../state/status/status-document.ts";
import { isSettled } from "../../state/status/status-predicates.ts";
import { assess } from "../../state/verdict/assessment.ts";
import { isRecovering } from "../../state/verdict/stuck-objects.ts";
import { CHECK_STATES, findFailedCheck, findHoldingCheck } from "../../state/wording/checks.ts";
import { createObjectNamer } from "../../state/wording/objects.ts";
import { nameFailure } from "../../state/wording/stalls.ts";
import { findState, STATE_NAMES } from "../../state/wording/state-names.ts";
import type { StackWait } from "../model/snapshot.ts";

/** A stack that another stack waits for. */
export interface Dependency {
  readonly status: StackStatus;
  /** The dependency's newest commit. It was fetched after the dependent stack's commit. */
  readonly tip: string;
  /** Whether a floating chart or unpinned input has moved since `status`. */
  readonly hasNewVersion?: boolean;
  /**
   * For the ConfigMaps and Secrets that both stacks take variables from. `unread`: `status` is not of the values
   * that the dependent stack has. `invalid`: the dependency cannot be rendered with them.
   */
  readonly sharedInputs?: "unread" | "invalid" | undefined;
  /** Whether its newest rollout is of changed inputs, so that the commit alone does not name it. */
  readonly hasChangedInputs?: boolean;
  /** False if no agent is running that would apply the dependency's pending changes. */
  readonly hasAgent: boolean;
  /** Whether the dependent stack may see the names of the dependency's objects. */
  readonly isVisible: boolean;
}

export function createStackWait(name: string, reason: ReasonCode, have: string): StackWait {
  const to = { group: "", kind: "Stack", namespace: "", name };
  return {
    blocker: { to, gate: "rolled-out", origin: STACK_ORIGIN, reason, want: "rolled out", have },
  };
}

/**
 * Returns why a stack must wait for a dependency, if it must. The dependency's prunes do not count,
 * because they may wait for this stack.
 */
export function checkDependency(dependency: Dependency, graph: Graph): StackWait | undefined {
  const { status, tip } = dependency;
  function wait(reason: ReasonCode, have: string): StackWait {
    return createStackWait(status.name, reason, have);
  }
  if (status.rollback !== undefined) return wait("RolledBack", "it is rolled back");
  if (status.window !== undefined) return wait(...WINDOW_EXPLANATION);
  const assessedCommit = status.revision;
  const rollout = assessedCommit === tip ? status.rollout : undefined;
  if (rollout === undefined) return wait(...explainNotStarted(dependency));
  if (dependency.sharedInputs !== undefined) return wait(...explainSharedInputs(dependency));
  if (rollout === "complete" || rollout === "pruning") {
    if (dependency.hasNewVersion !== true) return undefined;
    return wait("NotObserved", "it has not reported on a new version yet");
  }
  if (letsDependentsGoFirst(status)) return undefined;
  if (status.manualRepairs) return wait("Stalled", "it was changed by hand during its rollout");

  const tiersInThisStack: ReadonlyMap<string, number> = graph.tiers;
  const blockersOnThisStack = status.objects.flatMap(({ blockers }) =>
    blockers.filter(({ to }) => tiersInThisStack.has(to)),
  );
  const to = blockersOnThisStack.find(({ reason }) => reasonInfo(reason).needsTargetChange)?.to;
  if (to !== undefined) {
    return wait("Cycle", `it waits for ${to} of this stack. Remove that dependency or dependsOn`);
  }
  const tooNewKeys = blockersOnThisStack
    .filter(({ reason }) => reason === "VersionAhead")
    .map((each) => each.to);
  if (tooNewKeys.length === 0) return wait(...explainUnfinished(dependency));
  const exempt = findObjectsToDowngradeFirst(tooNewKeys, graph);
  return { ...wait("RollingOut", `its downgrade follows that of ${tooNewKeys[0]}`), exempt };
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

/** A blocker's reason code, and its text for what was observed. */
type Explanation = readonly [ReasonCode, string];

const WINDOW_EXPLANATION: Explanation = [
  "WaitingForWindow",
  "its change waits for a deployment window",
];

function explainNotStarted({ status, tip, hasAgent }: Dependency): Explanation {
  const commit = nameChange(status, tip);
  if (status.tip === tip && status.problems.length > 0) {
    return ["Refused", `its commit ${commit} is invalid`];
  }
  // Once the stack has been planned, its errors may come from the forge and do not affect the
  // rollout.
  const error =
    status.rollout === undefined ? status.refusals.find(({ id }) => id === "") : undefined;
  if (error !== undefined && error.code !== "throttled") {
    return ["Unreadable", `its last sync failed (${error.code})`];
  }
  if (!hasAgent) return ["Stalled", `it is not at ${commit}, and no agent is syncing it`];
  return ["NotObserved", `it has not reported on ${commit} yet`];
}

function explainSharedInputs({ sharedInputs, hasAgent }: Dependency): Explanation {
  if (sharedInputs === "invalid") return ["Refused", "it is invalid with its variables"];
  return [hasAgent ? "NotObserved" : "Stalled", "it has not reported on the changed variables yet"];
}

function explainUnfinished(dependency: Dependency): Explanation {
  const { status, hasAgent, isVisible } = dependency;
  const commit = nameRollout(dependency);
  if (status.suspended !== undefined) {
    const state = status.suspended.manual === true ? "waits for approval" : "is suspended";
    return ["Stalled", `it ${state}, and has not rolled out ${commit}`];
  }
  if (assess(status).hold === "window") return WINDOW_EXPLANATION;
  if (assess(status).hold === "skip") {
    return ["Stalled", `an object is skipped, so it has not rolled out ${commit}`];
  }
  const unsettledObjects = status.objects.filter((each) => !isSettled(each));
  if (unsettledObjects.length > 0 && unsettledObjects.every(({ mode }) => mode === "observe")) {
    return ["Stalled", `it only observes, and so does not roll out ${commit}`];
  }
  const first = unsettledObjects.find(({ phase }) => phase === "Stalled") ?? unsettledObjects[0];
  const detail = isVisible ? pointAtCause(status, first) : "";
  // A stored status that is too large lists no objects, and would wrongly look quiescent.
  if (
    (status.objects.length > 0 || (status.healthChecks ?? status.checks) !== undefined) &&
    assess(status).isQuiescent
  ) {
    return ["Stalled", `it ${describeStandstill(status)} ${commit}${detail}`];
  }
  if (!hasAgent) {
    return ["Stalled", `it has not rolled out ${commit}, and no agent is syncing it`];
  }
  const reason = unsettledObjects.some(isRecovering) ? "Recovering" : "RollingOut";
  return [reason, `it has not rolled out ${commit} yet${detail}`];
}

/** It must not give the stack another state than the one that it is shown in. A commit follows. */
function describeStandstill(status: StackStatus): string {
  const state = findState({ status });
  const isAdjective = state === "Stalled" || state === "held" || state === "blocked";
  return isAdjective ? `is ${STATE_NAMES[state]} at` : "cannot finish rolling out";
}

function nameRollout({ status, tip, hasChangedInputs }: Dependency): string {
  return nameChange(status, tip) + (hasChangedInputs === true ? " with its changed inputs" : "");
}

function pointAtCause(status: StackStatus, object: ObjectStatus | undefined): string {
  const check = findFailedCheck(status) ?? findHoldingCheck(status);
  // Without the value, which would change the status of every dependent at each run.
  if (check !== undefined) {
    return ` because its check ${check.name} ${CHECK_STATES[check.state].words}`;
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
