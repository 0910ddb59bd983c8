// Source: `checkDependencies` and `checkHealth` in internal/controller/kustomization_controller.go of
// github.com/fluxcd/kustomize-controller.

import type { StackConfig } from "../../config/agent-config.ts";
import { listHealthCheckRefs } from "../../config/health-checks.ts";
import { objectKey } from "../../model/object/object-id.ts";
import { isPinned } from "../../state/status/holds.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";
import type { ObjectStatus, StackStatus } from "../../state/status/status-document.ts";
import { hasSkippedChange, isSettled, withoutReady } from "../../state/status/status-predicates.ts";
import { assess } from "../../state/verdict/assessment.ts";
import type { Dependency } from "./rollout.ts";

/** A dependency, or a stack below it, that has not rolled out. */
export interface UnfinishedStack extends Pick<Dependency, "status" | "tip" | "hasNewVersion"> {
  readonly config: StackConfig;
  readonly newestRollout: RolloutRecord | undefined;
}

/** The gates that compare no versions. Flux has none of them. */
const ORDER_GATES: ReadonlySet<string> = new Set(["exists", "ready", "rolled-out"]);

/** Whether the configuration asks to judge the stack's rollouts, which Flux cannot do. */
export function isJudged({ gates, onFailure }: StackConfig): boolean {
  return [gates.stableFor, gates.analysis?.length, onFailure?.within].some(Boolean);
}

/** Whether Flux would call the stack's own objects ready. A judged stack must also be healthy. */
export function isReadyForFlux(stack: UnfinishedStack): boolean {
  const { config, status } = stack;
  const hasRejection = status.refusals.some(({ id }) => id !== "");
  if (!hasPlannedTip(stack) || hasRejection || hasUnmetCheck(status)) return false;
  const unsettled = listUnsettled(status);
  // Flux does not wait for what it skips, but a skipped change has not been judged.
  if (unsettled.length === 0) return !isJudged(config) || !hasSkip(status);
  if (isJudged(config) || !unsettled.every((each) => isDoneForFlux(each, status))) return false;
  const { id, skipsHealth } = config.parent?.tool ?? {};
  if (id?.kind === "HelmRelease") {
    return config.gates.startsPostHooksAtOnce === true || hasSucceededOnce(stack);
  }
  return skipsHealth === true && passesObjectChecks(stack);
}

/**
 * The commits that brought the stack's unfinished changes, or later ones.
 * @param lastChange The commit that last changed the stack.
 */
export function listUnfinishedCommits(
  stack: UnfinishedStack,
  lastChange: string,
): readonly string[] {
  if (!hasPlannedTip(stack) || hasUnmetCheck(stack.status) || hasSkip(stack.status)) {
    return [lastChange];
  }
  // A restart follows the change of another object.
  const restarted = new Set(stack.status.restarts?.flatMap(({ consumers }) => consumers));
  return listUnsettled(stack.status).map((each) =>
    isApplied(each) && !restarted.has(each.id) ? each.appliedRevision : lastChange,
  );
}

function hasSkip({ objects }: StackStatus): boolean {
  return withoutReady(objects).some(hasSkippedChange);
}

function listUnsettled({ objects }: StackStatus): readonly ObjectStatus[] {
  return withoutReady(objects).filter((each) => !isSettled(each));
}

/** Whether the objects of the status are those of the newest commit and inputs. */
function hasPlannedTip({ status, tip, hasNewVersion }: UnfinishedStack): boolean {
  const { chart, children, objects, problems, revision, rollout, unpinned = [] } = status;
  const isAssessed = revision === tip && rollout !== undefined && !isPinned(status);
  const hasPendingInput = [chart, ...unpinned].some((each) => each?.pending !== undefined);
  const errorCount = problems.length + (children?.rejected.length ?? 0);
  // A stored status that is too large lists no objects.
  const isListed = objects.length + (children?.total ?? 0) > 0;
  return isAssessed && isListed && errorCount === 0 && !hasPendingInput && hasNewVersion !== true;
}

function hasUnmetCheck({ checks = [], healthChecks }: StackStatus): boolean {
  return healthChecks !== undefined || checks.some((each) => each.holds || each.state === "failed");
}

function isApplied({ action, appliedRevision, blockers, phase }: ObjectStatus): boolean {
  const isWaiting = phase === "Pending" || phase === "DelayingChanges" || blockers.length > 0;
  return appliedRevision !== "" && !isWaiting && !["apply", "recreate", "hold"].includes(action);
}

/**
 * Whether the object is applied, or Flux would have applied it and only Lockstep's own order keeps it
 * back. While that order still makes progress, the object is worth waiting for.
 */
function isDoneForFlux(object: ObjectStatus, status: StackStatus): boolean {
  const { blockers, conditions } = object;
  if (conditions.some(({ type }) => type === "Hook")) return false;
  if (isApplied(object)) return true;
  const isOnlyOrdered = blockers.every(
    ({ gate, reason }) => ORDER_GATES.has(gate) && reason !== "NotServed",
  );
  return blockers.length > 0 && isOnlyOrdered && assess(status).isQuiescent;
}

/** Helm judges a release only until its install or upgrade ends. */
function hasSucceededOnce({ newestRollout, status }: UnfinishedStack): boolean {
  const hasEnded = newestRollout?.outcome === "succeeded" || newestRollout?.failedLate === true;
  return hasEnded && listUnsettled(status).every(isApplied);
}

/** A check of another stack's object has no result while an own object is unsettled. */
function passesObjectChecks({ config, status }: UnfinishedStack): boolean {
  return listHealthCheckRefs(config).every(({ id }) => {
    const keys: readonly string[] = [objectKey(id), objectKey({ ...id, namespace: "" })];
    return status.objects.some((each) => keys.includes(each.id) && isSettled(each));
  });
}
