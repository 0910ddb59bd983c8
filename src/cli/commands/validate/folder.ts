import { rootNameOf } from "../../../core/config/agent-config.ts";
import type { LocalPath } from "../../../ports/source-port.ts";
import type { CommandOptions } from "../../arguments/command.ts";
import { withSelectedStacks } from "../../context/children/selection.ts";
import type { CommandContext } from "../../context/command-context.ts";
import type { LoadedConfig } from "../../context/config.ts";
import { showValidationErrors } from "../../output/errors.ts";
import { selectSubfolder } from "./subfolder.ts";

export type OfflineScope = LoadedConfig & { readonly isOneFile?: boolean | undefined };

interface OfflineOptions extends CommandOptions {
  /** A local file or folder to read instead of the stacks' source. */
  readonly path: string | undefined;
  readonly isConfigOptional?: boolean;
  readonly apiVersions?: readonly string[];
}

/**
 * Finds the selected stacks and their children without a cluster, and calls `use` with a context that reads them.
 *
 * @param limit Restricts what that context may fetch.
 * @returns the exit code.
 */
export async function withOfflineStacks(
  command: OfflineOptions,
  commandContext: CommandContext,
  use: (scope: OfflineScope, context: CommandContext) => Promise<number>,
  limit: (context: CommandContext) => CommandContext = (context) => context,
): Promise<number> {
  const { path, apiVersions } = command;
  const folder = path === undefined ? undefined : await commandContext.openFolder(path);
  if (folder?.ok === false) return showValidationErrors(command, folder.problems, commandContext);
  const context = limit(folder ? withFolder(folder.value, commandContext) : commandContext);
  const search = {
    // Look for child stacks only in a folder. A single file is too little to render a parent from.
    ...(folder?.value.isFile !== true && {
      git: { isOffline: true, ...(apiVersions && { apiVersions }) },
    }),
    preview: path === undefined ? {} : { folder: path },
  };
  return withSelectedStacks(command, search, context, async (loaded) => {
    const selected = folder === undefined ? loaded.stacks : selectSubfolder(loaded, folder.value);
    const stacks = selected.map((stack) => {
      if (folder === undefined || stack.parent !== undefined) return stack;
      const opened = folder.value.open(loaded.isDefault === true ? undefined : stack.source.path);
      return { ...stack, source: { ...stack.source, path: opened.path } };
    });
    return use({ ...loaded, stacks, isOneFile: folder?.value.isFile }, context);
  });
}

/** A context in which stacks previewed from `folder` read it, and never open their repository. */
function withFolder(folder: LocalPath, context: CommandContext): CommandContext {
  return {
    ...context,
    openSource(config, stack, preview = {}) {
      const stackPreview = preview.byStack?.get(stack.name) ?? preview;
      if (stackPreview.folder === undefined) return context.openSource(config, stack, stackPreview);
      if (stack.parent === undefined) return folder.open(stack.source.path).source;
      const root = config.stacks.find(({ name }) => name === rootNameOf(stack));
      return folder.open(root?.source.path).openChild(stack.source.path);
    },
  };
}
