import { isRemoteUrl } from "../../../core/config/git/address.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import type { CommandContext } from "../../context/command-context.ts";

/**
 * A context in which no host is allowed and no child's repository is fetched.
 * @param refused Receives the names of the stacks that ask for either.
 */
export function withoutDownloads(context: CommandContext, refused: Set<string>): CommandContext {
  return {
    ...context,
    openRenderers(config, stack, listeners) {
      const remotes = { ...stack.remotes, allowHosts: [] };
      function onDeniedHost(host: string): void {
        refused.add(stack.name);
        listeners?.onDeniedHost?.(host);
      }
      return context.openRenderers(config, { ...stack, remotes }, { ...listeners, onDeniedHost });
    },
    openSource(config, stack, preview) {
      const { name, parent, source } = stack;
      const isElsewhere = isRemoteUrl(source.url) || source.artifact !== undefined;
      if (parent?.sharesCommit !== false || !isElsewhere) {
        return context.openSource(config, stack, preview);
      }
      refused.add(name);
      const tip = new SourceError("forbidden", "--offline does not fetch other repositories");
      return context.openSource(config, stack, { tip });
    },
  };
}
