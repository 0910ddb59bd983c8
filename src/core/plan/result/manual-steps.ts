import { findStallCause } from "../../rollout/health/stall-cause.ts";
import { findUnreplacedPods } from "../../rollout/pods/replacement.ts";
import type { RolloutStatus } from "../../rollout/rollout-status.ts";
import type { StallCause } from "../../rollout/verdict.ts";
import { findRefusedDelete } from "../cleanup/deletion.ts";
import { findStuckPods } from "../cleanup/stuck-pods.ts";
import type { PlanContext } from "../context/plan-context.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { explainRefusedTakeOver } from "../prune/secret-successors.ts";
import { explainOutdatedClaims } from "../statefulsets/claims.ts";

/** A step that Kubernetes or an operator leaves to a user. */
export interface ManualStep {
  /** Names the objects and the command. */
  readonly message: string;
  /** Set if the rollout is known to be stuck until the user takes this step. */
  readonly cause: StallCause | undefined;
}

export function findManualSteps(
  item: ObjectState,
  rollout: RolloutStatus,
  context: PlanContext,
): readonly ManualStep[] {
  const steps: ManualStep[] = [];
  const claimsMessage = explainOutdatedClaims(item, context);
  if (claimsMessage !== undefined) {
    const cause = { pod: "", reason: "ClaimsDiffer", message: claimsMessage };
    steps.push({ message: claimsMessage, cause });
  }
  const refusal = explainRefusedTakeOver(rollout.object);
  if (refusal !== undefined) steps.push({ message: refusal, cause: undefined });
  const unreplaced = findUnreplacedPods(rollout);
  if (unreplaced !== undefined && !isDeletingPods(item, context)) {
    const { message, blocking: blockingPods } = unreplaced;
    const [podStallCause] = blockingPods.flatMap(
      (object) => findStallCause({ ...rollout, object, pods: [] }) ?? [],
    );
    steps.push({
      message,
      cause: podStallCause && { ...podStallCause, message, codes: ["UnreplacedPod"] },
    });
  }
  return steps;
}

/** Whether `onFailure.deletePods` takes the step. */
function isDeletingPods(item: ObjectState, context: PlanContext): boolean {
  return findStuckPods(item, context).value.some(
    (pod) => findRefusedDelete(pod, context.snapshot) === undefined,
  );
}
