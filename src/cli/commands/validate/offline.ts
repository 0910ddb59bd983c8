import { isRemoteUrl } from "../../../core/config/git/address.ts";
import { SkippedSourceError } from "../../context/checkouts.ts";
import type { CommandContext } from "../../context/command-context.ts";

/**
 * The context for `validate --offline`: renderers may contact no host, and a child's own remote
 * repository or artifact is not fetched.
 * @param stacksNeedingDownload Receives the name of each stack that attempts such a download.
 */
export function withoutDownloads(
  context: CommandContext,
  stacksNeedingDownload: Set<string>,
): CommandContext {
  return {
    ...context,
    openRenderers(config, stack, listeners) {
      const remotes = { ...stack.remotes, allowHosts: [] };
      function onDeniedHost(host: string): void {
        stacksNeedingDownload.add(stack.name);
        listeners?.onDeniedHost?.(host);
      }
      return context.openRenderers(config, { ...stack, remotes }, { ...listeners, onDeniedHost });
    },
    openSource(config, stack, preview) {
      const { name, parent, source } = stack;
      const isRemoteSource = isRemoteUrl(source.url) || source.artifact !== undefined;
      const isChildWithOwnSource = parent?.sharesCommit === false;
      if (!isChildWithOwnSource || !isRemoteSource) {
        return context.openSource(config, stack, preview);
      }
      stacksNeedingDownload.add(name);
      // With an error as its `tip`, the source throws that error instead of fetching.
      const tip = new SkippedSourceError(
        "forbidden",
        "--offline does not fetch other repositories",
      );
      return context.openSource(config, stack, { tip });
    },
  };
}
