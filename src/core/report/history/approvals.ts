import { ACTIONS_MAX, type StackAction } from "../../state/status/actions.ts";
import { changeOf } from "../../state/status/named-commit.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";

/** The approval of a rollout's change that is nearest to its start. It may be recorded just after that. */
export function findApproval(
  actions: readonly StackAction[],
  rollout: RolloutRecord,
): StackAction | undefined {
  if (rollout.trigger === "rollback") return undefined;
  const { commit } = changeOf(rollout);
  const approvals = actions.filter(
    ({ approved, approvedChange = approved }) =>
      approved === rollout.commit || approvedChange === commit,
  );
  const startMs = Date.parse(rollout.start);
  function distanceOf({ at }: StackAction): number {
    return Math.abs(Date.parse(at) - startMs);
  }
  return approvals.toSorted((a, b) => distanceOf(a) - distanceOf(b))[0];
}

/** The newest actions, and the approval of each of these rollouts. */
export function trimActions(
  actions: readonly StackAction[],
  rollouts: readonly RolloutRecord[],
): readonly StackAction[] {
  const approvals = new Set(rollouts.map((each) => findApproval(actions, each)));
  return actions.filter((each, index) => index < ACTIONS_MAX || approvals.has(each));
}
