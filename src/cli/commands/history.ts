import { readHistory } from "../../agent/operations/history.ts";
import type { InvocationOf } from "../invocation/invocation.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { renderHistory } from "../status/history.ts";

/**
 * `history`: lists the rollouts of the selected stacks. It omits the children of a selected parent,
 * because the parent's rollouts include their changes, unless another tool releases them.
 */
export async function showHistory(invocation: InvocationOf<"history">): Promise<number> {
  const { command, loaded } = invocation;
  const request = { limit: command.limit, mayReadGit: loaded.config.installed === undefined };
  const topmost = new Set(invocation.topmost.loaded.stacks.map(({ name }) => name));
  const histories = await invocation.withEachStack(async ({ stack }) => {
    const isListed =
      topmost.has(stack.setup.config.name) || (await stack.state.read()).content.observedRollouts;
    return isListed ? readHistory(stack, request) : [];
  });
  invocation.show({ stacks: histories.flat() }, renderHistory);
  return EXIT_CODES.success;
}
