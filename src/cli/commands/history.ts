import { readHistory } from "../../agent/operations/history.ts";
import type { CommandOf } from "../arguments/command.ts";
import { topmostStacks } from "../context/children/selection.ts";
import type { CommandContext } from "../context/command-context.ts";
import type { LoadedConfig } from "../context/config.ts";
import { withEachStack } from "../context/stacks.ts";
import { showDocument } from "../output/document.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { renderHistory } from "../status/history.ts";

/**
 * `history`: lists the rollouts of the selected stacks. It omits the children of a selected parent,
 * because the parent's rollouts include their changes.
 */
export async function showHistory(
  command: CommandOf<"history">,
  loaded: LoadedConfig,
  context: CommandContext,
): Promise<number> {
  const request = { limit: command.limit, mayReadGit: loaded.config.installed === undefined };
  const topmostSelection = { ...loaded, stacks: topmostStacks(loaded.stacks) };
  const stacks = await withEachStack(topmostSelection, context, async ({ stack }) =>
    readHistory(stack, request),
  );
  showDocument(command, { stacks }, context, renderHistory);
  return EXIT_CODES.success;
}
