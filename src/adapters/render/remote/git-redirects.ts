import { isListedRepository, withoutGitSuffix } from "../../../core/compat/repositories.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import type { SourceOptions } from "../../git/source.ts";
import { RemoteAccess } from "./access.ts";

/**
 * The checks for the redirects of a child's Git server. The target must be the same repository, one in
 * `children.allow.repositories`, or on a host in `source.allowHosts`.
 */
export function checkRedirectsOf(
  url: string,
  { childLimits, configFolder }: SourceOptions,
): Pick<SourceOptions, "checkAddresses" | "checkRedirect"> {
  if (childLimits === undefined) return {};
  const { repositories, allowHosts } = childLimits;
  const access = new RemoteAccess({ allowHosts, credentials: [] }, configFolder, {});
  const own = URL.canParse(url) ? new URL(url) : undefined;
  // A server that only a wildcard in `allowHosts` matches must have a public address.
  const listedOrigins = new Set([own?.origin]);
  return {
    checkRedirect(target) {
      const repository = repositoryAt(target);
      const isOwn = own !== undefined && addressOf(target) === addressOf(own);
      if (isOwn || isListedRepository(repository, repositories)) listedOrigins.add(target.origin);
      else if (!access.allows(target)) {
        throw new SourceError(
          "forbidden",
          `${url} redirects to ${repository}, which is in neither children.allow.repositories nor source.allowHosts`,
        );
      }
    },
    checkAddresses: async (target, route) =>
      listedOrigins.has(target.origin) ? undefined : access.checkAddresses(target, route),
  };
}

/** The repository that a request of Git's HTTP protocol is for. The query may hold a credential. */
export function repositoryAt({ origin, pathname }: URL): string {
  return withoutGitSuffix(origin + pathname.replace(/\/(?:info\/refs|git-upload-pack)$/, ""));
}

/** Without the scheme, because servers redirect from HTTP to HTTPS. The transport refuses the reverse. */
function addressOf(url: URL): string {
  return repositoryAt(url).slice(url.protocol.length).toLowerCase();
}
