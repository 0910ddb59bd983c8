import type { StackAction } from "../../state/status/actions.ts";
import {
  type ChangedStack,
  changeOf,
  changingCommit,
  describeCommit,
  findChange,
} from "../../state/status/named-commit.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";
import type { StackChange } from "../../state/status/stack-change.ts";
import type { StackStatus } from "../../state/status/status-document.ts";

const COMMITS_MAX = 50;

/** The fields of an action that has approved a commit. */
export function describeApproval(
  stack: ChangedStack,
  approved: string | undefined,
): Pick<StackAction, "approved" | "approvedChange"> {
  const commit = approved && changingCommit(stack, approved);
  return { approved, ...(commit !== approved && { approvedChange: commit }) };
}

/**
 * The subjects and authors of the commits that a sync approves, as lines. Empty if it only
 * applies a commit again.
 * @param newest The stack's last rollout.
 */
export function listApprovedCommits(
  [plan, ...descendants]: readonly [StackStatus, ...StackStatus[]],
  newest: RolloutRecord | undefined,
): readonly string[] {
  const rolledOut = newest && changeOf(newest).commit;
  const changes: readonly StackChange[] = [plan, ...descendants.filter(({ approval }) => approval)]
    .flatMap((each) => findChange(each) ?? [])
    .filter(({ commit }) => commit !== rolledOut);
  const commits = changes.flatMap((each) => [each, ...(each.earlier ?? [])]);
  const lines = [...new Set(commits.map(describeCommit))];
  if (lines.length === 0) return [];
  const isIncomplete = lines.length > COMMITS_MAX || changes.some(({ incomplete }) => incomplete);
  const shown = [...lines.slice(0, COMMITS_MAX), ...(isIncomplete ? ["and perhaps others"] : [])];
  return ["approves:", ...shown.map((line) => `  ${line}`), ""];
}
