import type { StackConfig } from "../config/agent-config.ts";
import type { StackSet } from "../config/stack-set.ts";
import { findReachable } from "../model/base/collections.ts";
import type { ObjectKey } from "../model/object/object-id.ts";
import { objectKey } from "../model/object/object-id.ts";
import type { Graph } from "../rollout/graph/model/edge.ts";
import { reasonInfo } from "../rollout/reasons.ts";
import type { StackStatus } from "../state/status/status-document.ts";
import { withoutReady } from "../state/status/status-predicates.ts";
import { assess } from "../state/verdict/assessment.ts";
import { hasCaughtUp } from "./shared-inputs.ts";
import type { StacksView, Wait } from "./view.ts";
/** In the rollback of an ancestor, a stack goes back after the descendants that depend on it. */
export interface RollbackEdge {
  readonly kind: "rollback";
  readonly to: StackConfig;
  /** When that rollback began. */
  readonly since: string;
  readonly waitedMs: number;
}

/** If a commit returns a workload to earlier images, it goes back after its dependents. */
export interface RevertEdge {
  readonly kind: "revert";
  readonly to: StackConfig;
  /** The one object to wait for, if it is not the whole stack. */
  readonly object?: ObjectKey;
  /** Whether `to` has rendered that commit. */
  readonly isAtTip: boolean;
  readonly waitedMs: number;
}

/** How long a dependent may take to show that it goes back. One with its own source may never do so. */
const REPORT_WAIT_MS = 15_000;

const NOT_BACK: Wait = { reason: "DependentFirst", have: "it is not back yet" };

/** A stalled stack does not wait, because its dependents may stay unready until it has rolled back. */
export function checkRollback(
  { since, to, waitedMs }: RollbackEdge,
  { own, progressDeadlineMs, recordOf }: StacksView,
): Wait | undefined {
  const isStalled = withoutReady(own.status.objects).some(({ phase }) => phase === "Stalled");
  const { status, staysOutOf } = recordOf(to);
  if (isStalled || waitedMs >= progressDeadlineMs || staysOutOf(since)) return undefined;
  // A status that was restored after a start of the agent has no `rollout`.
  const hasReported =
    status.rollout !== undefined &&
    status.rollback?.since === since &&
    [status.tip, status.rollback.to].includes(status.revision);
  const isAwaited = hasReported
    ? status.rollout === "incomplete" && !assess(status).isQuiescent && !needsTargetChange(status)
    : waitedMs < REPORT_WAIT_MS;
  return isAwaited ? NOT_BACK : undefined;
}

export function checkRevert(
  { isAtTip, object, to, waitedMs }: RevertEdge,
  view: StacksView,
): Wait | undefined {
  const record = view.recordOf(to);
  const { allowsWrites, origin, status } = record;
  if (origin === "elsewhere" || !allowsWrites) return undefined;
  const isGoingBack = withoutReady(status.objects).some(
    ({ goingBack, id, phase }) =>
      goingBack === true &&
      (object ?? id) === id &&
      // A rollout has its own deadline. A change that is still held by then may be waiting for this stack.
      (phase === "ApplyingChanges" || waitedMs < view.progressDeadlineMs),
  );
  if (isGoingBack) return NOT_BACK;
  const hasReported = isAtTip && status.rollout !== undefined && hasCaughtUp(record, view);
  return hasReported || waitedMs >= REPORT_WAIT_MS
    ? undefined
    : { reason: "NotObserved", have: "it has not shown whether it goes back too" };
}

/** The targets of a stack's gates that it does not have itself. */
export function listForeignTargets({ edges, tiers }: Graph): readonly ObjectKey[] {
  const targets = edges.flatMap(({ informational, target }) =>
    informational ? [] : objectKey(target),
  );
  return [...new Set(targets)].filter((key) => !tiers.has(key));
}

/** The stacks that have this one in `dependsOn`, directly or not. */
export function listDependents(stack: StackConfig, stacks: StackSet): readonly StackConfig[] {
  const pairs = stacks.all.flatMap((from) => (from.dependsOn ?? []).map((to) => ({ from, to })));
  const byTarget = Map.groupBy(pairs, ({ to }) => to);
  const reached = findReachable([stack], ({ name }) =>
    (byTarget.get(name) ?? []).map(({ from }) => from),
  );
  return [...reached].filter(({ name }) => name !== stack.name);
}

/**
 * Whether one of the stack's objects waits for a target to be created or to change its version.
 * Such a stack is not waited for, because its dependency may have to roll back to open the gate.
 */
function needsTargetChange({ objects }: StackStatus): boolean {
  return withoutReady(objects).some(({ blockers }) =>
    blockers.some(({ reason }) => reasonInfo(reason).needsTargetChange === true),
  );
}
