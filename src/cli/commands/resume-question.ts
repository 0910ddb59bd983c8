import { countText, shortCommit } from "../../core/model/base/text.ts";
import { explainUndone } from "../../core/report/messages/awaited-fix.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { CommandRun } from "../invocation/invocation.ts";
import { askToGoOn } from "../output/question.ts";
import { printable } from "../terminal/line.ts";

/**
 * Asks before `resume` ends a rollback, because the same command also ends a harmless suspension.
 * @param mayEndChildren False if it is known that no child stays back with this stack.
 */
export async function confirmResume(
  status: StackStatus,
  run: CommandRun<"suspend" | "resume">,
  mayEndChildren = true,
): Promise<boolean> {
  const { children, name, rollback, suspended } = status;
  const childCount = mayEndChildren ? (children?.onHold?.rollback ?? 0) : 0;
  const endsSuspension = suspended !== undefined && suspended.manual !== true;
  if (endsSuspension || (rollback === undefined && childCount === 0)) return true;
  run.context.stdout(describeResume(status, childCount));
  const isConfirmed = await askToGoOn("End the rollback?", run);
  if (!isConfirmed) run.context.stdout(`${name}: nothing was resumed\n`);
  return isConfirmed;
}

function describeResume(status: StackStatus, childCount: number): string {
  const { name, rollback } = status;
  const commit = rollback && shortCommit(rollback.fromChange ?? rollback.from);
  const lines = [
    `${name}: resuming deploys the newest commit, with the change that was rolled back`,
    commit === undefined ? [] : (explainUndone(status) ?? `commit ${commit} was taken back`),
    childCount === 0
      ? []
      : `this may also end the rollback of ${countText(childCount, "child stack")}; for one alone, resume that child`,
  ].flat();
  return `${lines.map((line) => printable(line)).join("\n  ")}\n`;
}
