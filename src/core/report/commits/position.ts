import { listChangesIn } from "../../changes/authors.ts";
import { type ChangeLog, type LoggedChange, listChangesUpTo } from "../../changes/log.ts";
import { haveSameResult, isOwnChange } from "../../changes/remains.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";
import { assess } from "../../state/verdict/assessment.ts";
import type { FollowingStack } from "./stack.ts";

/** All that decides a commit's state in a stack. A standby has it too. */
export interface LoggedStack {
  readonly stack: Pick<FollowingStack, "mode" | "status">;
  readonly log: ChangeLog;
  /** The stack's own, newest first. */
  readonly records: readonly RolloutRecord[];
}

/** The own changes that the stack runs or is rolling out, newest first. Some need no write, and so have no rollout. */
export function listRunning({
  log,
  records: [newest],
  stack,
}: LoggedStack): readonly LoggedChange[] {
  const { mode, status } = stack;
  const { commitStatus, group } = assess(status, mode);
  const isEnforced = group !== "observed" && status.suspended === undefined;
  const isApplied = status.inSync || (isEnforced && commitStatus === "success");
  const applied = isApplied ? listChangesUpTo(log, status.revision) : [];
  const recorded = newest ? listChangesIn(log, newest) : [];
  const last = (applied.length > recorded.length ? applied : recorded).find(isOwnChange);
  const own = log.changes.filter(isOwnChange);
  // A parent's id leaves out the secrets in its declarations, so a change may keep it.
  const first = own.findIndex(
    (each, index) =>
      each === last || (haveSameResult(each, last) && !changesOnlySecrets(each, own[index + 1])),
  );
  return first < 0 ? [] : own.slice(first);
}

function changesOnlySecrets(change: LoggedChange, previous: LoggedChange | undefined): boolean {
  return haveSameResult(change, previous) && change.objects?.length !== 0;
}
