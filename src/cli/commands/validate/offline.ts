import { hasTrait } from "../../../core/catalogue/profiles/traits.ts";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import { isRemoteUrl } from "../../../core/config/git/address.ts";
import { once } from "../../../core/model/base/memoize.ts";
import type { CommandOf } from "../../arguments/command.ts";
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
      return context.openRenderers(
        config,
        { ...stack, remotes },
        { ...listeners, onDeniedHost, isOffline: true },
      );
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

/**
 * A context that renders SOPS files as placeholders where the user cannot be expected to have the key.
 * Without a configuration file none can be named, and `loadToolRepository` has warned of those files. For
 * a Flux repository's cloud KMS, usually only the agent's pod has the identity.
 */
export function withOptionalKeys(
  context: CommandContext,
  { isOffline, repository }: Partial<Pick<CommandOf<"validate">, "isOffline" | "repository">>,
): CommandContext {
  const warn = once(() =>
    context.log.warn(
      "the SOPS files were read with placeholders, because their key service is not available here",
    ),
  );
  function fallbackFor({ children, decryption }: StackConfig): object {
    if (repository !== undefined) return { onMissingKey: () => undefined };
    const usesKms = decryption && (decryption.ageKeyFile ?? decryption.secretRef) === undefined;
    if (!usesKms || !hasTrait(children?.from, "decryptsWithKms")) return {};
    return isOffline ? { onMissingKey: warn } : { onUnavailableKey: warn };
  }
  return {
    ...context,
    openRenderers: (config, stack, listeners) =>
      context.openRenderers(config, stack, { ...fallbackFor(stack), ...listeners }),
  };
}
