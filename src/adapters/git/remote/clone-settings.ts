import { join, resolve } from "node:path";
import type { SourceConfig } from "../../../core/config/agent-config.ts";
import { parseSshAddress } from "../../../core/config/git/address.ts";
import type { SourceRef } from "../../../core/config/git/ref.ts";
import type { RemoteSettings } from "../../../core/manifests/render/settings.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import { sha256Hex } from "../../digest/digests.ts";
import { openToken } from "../../files/secrets.ts";
import type { AddressCheck, NetworkSettings } from "../../http/connections.ts";
import { type SecretOptions, ServerSecrets } from "../../http/server-secrets.ts";
import { CloneCache } from "../clones/cache.ts";
import { HttpTransport } from "../transport/http-transport.ts";
import { SshTransport } from "../transport/ssh-transport.ts";
import type { GitTransport } from "../transport/transport.ts";
import { RemoteClone } from "./clone.ts";
import { DEFAULT_GIT_LIMITS, type GitLimits } from "./limits.ts";
import { parseRepositoryUrl } from "./location.ts";
import { Remote } from "./remote.ts";

/** What a Git repository needs from the environment. `main.ts` reads it. */
export interface RepositoryOptions extends NetworkSettings, SecretOptions {
  /** The stack's own work folder. */
  readonly workDir: string;
  /** Where the clones that stacks share are kept. The default is a subfolder of `workDir`. */
  readonly cloneFolder?: string | undefined;
  /** The clones of this process. Without it, a clone is treated like one of another process. */
  readonly clones?: CloneCache | undefined;
  /** Where the server may redirect to, if a child chose the repository. */
  readonly childLimits?:
    | (Pick<RemoteSettings, "allowHosts"> & { readonly repositories: readonly string[] })
    | undefined;
  /** The folder of the config file; paths in the config are relative to it. */
  readonly configFolder: string;
  /** The value of the variable that `tokenEnv` names. */
  readonly token: string | undefined;
  /** The token source for a repository that sets `githubApp`. */
  readonly githubApp?: { readGitToken(): Promise<string> } | undefined;
  /** The value of PATH. */
  readonly searchPath: string;
  /** Throws `SourceError` for an HTTP redirect that must not be followed. */
  readonly checkRedirect?: (url: URL) => void;
  /** Throws `SourceError` for a host whose addresses must not be contacted. */
  readonly checkAddresses?: AddressCheck;
  readonly limits?: Partial<GitLimits>;
  /** Checked just before a branch is moved, because the Lease may be lost while a commit is prepared. */
  readonly mayWrite?: (() => boolean) | undefined;
}

/** Opens a clone of one branch, tag or commit. Sends no request. */
export function openRemoteClone(
  source: SourceConfig,
  target: { readonly url: string; readonly ref: SourceRef },
  options: RepositoryOptions,
): RemoteClone {
  const { url, ref } = target;
  const remote = openRemote({ ...source, url }, options, source.url);
  const { clones: cache = new CloneCache(), mayWrite, searchPath } = options;
  const gitdir = locateClone(source, options);
  return new RemoteClone({ remote, ref, gitdir, cache, searchPath, mayWrite });
}

/**
 * The folder of a repository's clone. Its name covers all that decides who may read it, so a stack
 * never reads what another has fetched with other credentials or through other redirects.
 */
export function locateClone(source: SourceConfig, options: RepositoryOptions): string {
  const { url, username, tokenFile, tokenEnv, githubApp, secretRef, certSecretRef } = source;
  const { sshKeyFile, knownHostsFile, caFile } = source;
  const access = [
    [url, options.configFolder, options.childLimits],
    [username, tokenFile, tokenEnv, githubApp, secretRef, certSecretRef],
    [sshKeyFile, knownHostsFile, caFile],
  ];
  const name = sha256Hex(JSON.stringify(access)).slice(0, 20);
  return join(options.cloneFolder ?? join(options.workDir, "git"), name);
}

/**
 * Opens a source's clone with a connection of its own, so that its requests never delay the sync.
 * @param use.ref The default is the source's branch.
 * @throws {SourceError} `unsupported` for a local repository. `use.purpose` starts the reason.
 */
export function openSeparateConnection(
  source: SourceConfig,
  use: { readonly purpose: string; readonly ref?: SourceRef },
  options: RepositoryOptions,
): RemoteClone {
  const location = parseRepositoryUrl(source.url, options.configFolder);
  if (location.kind === "folder") {
    throw new SourceError("unsupported", `${source.url}: ${use.purpose} a remote repository`);
  }
  const ref = use.ref ?? { branch: source.branch };
  return openRemoteClone(source, { url: location.url, ref }, options);
}

type RemoteConfig = Partial<SourceConfig> & Pick<SourceConfig, "url">;

/**
 * Opens a connection of its own to a repository. Sends no request.
 * @param configuredUrl The URL as written in the configuration, before it was normalized.
 */
export function openRemote(
  source: RemoteConfig,
  options: RepositoryOptions,
  configuredUrl = source.url,
): Remote {
  const limits = { ...DEFAULT_GIT_LIMITS, ...options.limits };
  return new Remote(source.url, openTransport(source, options, limits, configuredUrl), limits);
}

function openTransport(
  source: RemoteConfig,
  options: RepositoryOptions,
  limits: GitLimits,
  configuredUrl: string,
): GitTransport {
  const { configFolder, token: _, githubApp, ...otherOptions } = options;
  const secrets = new ServerSecrets("source", configuredUrl, source, options);
  const transportOptions = { ...otherOptions, ...limits, secrets, url: source.url };
  const address = parseSshAddress(source.url);
  if (address !== undefined) {
    return new SshTransport({
      ...transportOptions,
      address,
      keyFile: source.sshKeyFile && resolve(configFolder, source.sshKeyFile),
      knownHostsFile: source.knownHostsFile && resolve(configFolder, source.knownHostsFile),
    });
  }
  return new HttpTransport({
    ...transportOptions,
    username: source.username,
    tokenEnv: source.tokenEnv,
    readToken:
      source.githubApp && githubApp
        ? async () => await githubApp.readGitToken()
        : openToken(source.tokenFile, options),
    caFile: source.caFile && resolve(configFolder, source.caFile),
  });
}
