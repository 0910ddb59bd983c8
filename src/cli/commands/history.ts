import { readHistory } from "../../agent/operations/history.ts";
import type { InvocationOf } from "../invocation/invocation.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { renderHistory } from "../status/history.ts";

/**
 * `history`: lists the rollouts of the selected stacks. It omits the children of a selected parent,
 * because the parent's rollouts include their changes.
 */
export async function showHistory(invocation: InvocationOf<"history">): Promise<number> {
  const { command, loaded } = invocation;
  const request = { limit: command.limit, mayReadGit: loaded.config.installed === undefined };
  const stacks = await invocation.topmost.withEachStack(async ({ stack }) =>
    readHistory(stack, request),
  );
  invocation.show({ stacks }, renderHistory);
  return EXIT_CODES.success;
}
