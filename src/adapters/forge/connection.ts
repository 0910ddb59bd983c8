import { resolve } from "node:path";
import type {
  GitHubAppConfig,
  PullRequestConfig,
  SourceConfig,
  StackConfig,
} from "../../core/config/agent-config.ts";
import { ForgeError } from "../../core/model/base/errors.ts";
import type { EnvironmentForge } from "../../ports/environment-forge.ts";
import type { ForgePort } from "../../ports/forge-port.ts";
import type { PreviewForge } from "../../ports/preview-forge.ts";
import type { ProposalPorts } from "../../ports/proposal-ports.ts";
import { openToken, type RecordingOptions } from "../files/secrets.ts";
import { openProposalBranch } from "../git/branches/proposal-branch.ts";
import { cloneSettingsOf } from "../git/source-pool.ts";
import type { Authorship } from "../git/store/commit-writer.ts";
import type { NetworkSettings } from "../http/connections.ts";
import { DEFAULT_FORGE_LIMITS, type ForgeAccess, ForgeClient } from "./client.ts";
import { createForge } from "./forge.ts";
import { giteaDialect, giteaHeaders } from "./gitea.ts";
import { gitHubDialect, gitHubHeaders } from "./github.ts";
import { GitHubApp } from "./github-app.ts";
import { gitLabDialect, gitLabHeaders } from "./gitlab.ts";
import { PreviewApi } from "./previews.ts";

/** What a forge connection needs from the process environment. */
export interface ForgeConnectionOptions extends NetworkSettings, RecordingOptions {
  /** The folder of the config file; paths in the config are relative to it. */
  readonly configFolder: string;
  /** The value of the variable that `tokenEnv` names. */
  readonly token: string | undefined;
  /** The configuration key to name in error messages. Defaults to `reports.pullRequest`. */
  readonly section?: string;
  readonly limits?: Partial<ForgeAccess["limits"]>;
  /** Returns the time in epoch milliseconds. */
  readonly now?: () => number;
  readonly mayWrite?: ForgeAccess["mayWrite"];
}

const DEFAULT_SECTION = "reports.pullRequest";

const FORGES = {
  gitea: { dialectOf: giteaDialect, headersOf: giteaHeaders },
  github: { dialectOf: gitHubDialect, headersOf: gitHubHeaders },
  gitlab: { dialectOf: gitLabDialect, headersOf: gitLabHeaders },
} as const;

/** Opens the API of a stack's forge. Sends no request. */
export function openForge(
  config: PullRequestConfig,
  options: ForgeConnectionOptions,
): ForgePort & { readonly previews: PreviewForge & Pick<EnvironmentForge, "listAll" | "isOpen"> } {
  const { dialectOf, headersOf } = FORGES[config.forge];
  const readToken = tokenReader(config, options);
  const { mayWrite } = options;
  const http = new ForgeClient({ ...accessOf(config, options), readToken, headersOf, mayWrite });
  const dialect = dialectOf(http);
  const forge = createForge(http, dialect);
  return { ...forge, previews: new PreviewApi(http, config, { ...dialect, ...forge }) };
}

/**
 * Stacks with the same key may share what previews read from the repository. The key covers the
 * repository, the branch, and the connection settings and credentials for Git and the forge.
 */
export function previewSharingKey(source: SourceConfig, config: PullRequestConfig): string {
  const { forge, api, repository, tokenFile, tokenEnv, githubApp, caFile } = config;
  return JSON.stringify([
    cloneSettingsOf({ ...source, verify: undefined }),
    { forge, api, repository, tokenFile, tokenEnv, githubApp, caFile },
  ]);
}

/** Creates the token source for a GitHub App. Reads no file and sends no request. */
export function openGitHubApp(config: GitHubAppConfig, options: ForgeConnectionOptions): GitHubApp {
  const privateKey = { origin: resolve(options.configFolder, config.privateKeyFile) };
  const app = { appId: config.appId, privateKey, recordCredentials: options.recordCredentials };
  return new GitHubApp({ ...accessOf(config, options), ...app });
}

export function accessOf(
  config: Pick<PullRequestConfig, "api" | "repository" | "caFile">,
  options: ForgeConnectionOptions,
): Omit<ForgeAccess, "readToken" | "headersOf"> {
  const { configFolder, httpsProxy, noProxy, section = DEFAULT_SECTION } = options;
  return {
    api: config.api,
    repository: config.repository,
    section,
    caFile: config.caFile === undefined ? undefined : resolve(configFolder, config.caFile),
    httpsProxy,
    noProxy,
    limits: { ...DEFAULT_FORGE_LIMITS, ...options.limits },
    now: options.now ?? Date.now,
  };
}

function tokenReader(
  { tokenFile, tokenEnv, githubApp }: PullRequestConfig,
  options: ForgeConnectionOptions,
): () => Promise<string> {
  if (githubApp !== undefined) {
    const app = openGitHubApp(githubApp, options);
    return async () => await app.readToken();
  }
  const { section = DEFAULT_SECTION } = options;
  const message = `the environment variable ${tokenEnv ?? ""} (${section}.tokenEnv) is not set: set it to the forge's token`;
  return (
    openToken(tokenFile, options) ??
    (async () => Promise.reject(new ForgeError("unauthorized", message)))
  );
}

/**
 * Opens the forge and the branch for a stack's drift pull request (its proposal). Returns
 * `undefined` if none is configured. Sends no request.
 *
 * @param options `forgeToken` is the value of the variable that `reports.pullRequest.tokenEnv`
 * names.
 * @throws {SourceError} `unsupported` for a local source.
 */
export function openProposalPorts(
  { source, reports }: Pick<StackConfig, "source" | "reports">,
  authorship: Authorship,
  options: Parameters<typeof openProposalBranch>[2] & { readonly forgeToken: string | undefined },
): ProposalPorts | undefined {
  const { pullRequest } = reports;
  if (pullRequest === undefined) return undefined;
  const { branch } = pullRequest;
  return {
    forge: openForge(pullRequest, { ...options, token: options.forgeToken }),
    branch: openProposalBranch(source, { ...authorship, branch }, options),
  };
}
