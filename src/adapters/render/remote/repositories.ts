import { LRUCache } from "lru-cache";
import { withoutGitSuffix } from "../../../core/compat/repositories.ts";
import type { SourceConfig } from "../../../core/config/agent-config.ts";
import { parseSshAddress } from "../../../core/config/git/address.ts";
import { checkTag } from "../../../core/config/values/git.ts";
import type { TreeEntry } from "../../../core/manifests/files/source-tree.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import type { HostCredentials } from "../../../core/manifests/render/settings.ts";
import { UnpinnedError } from "../../../core/manifests/render/unpinned.ts";
import { SourceError, UnfetchedFileError } from "../../../core/model/base/errors.ts";
import type { RenderEntry } from "../../../ports/renderer.ts";
import type { SourcePort } from "../../../ports/source-port.ts";
import { openSource, type SourceOptions } from "../../git/source.ts";
import { CommitFileSystem } from "../build/tree.ts";
import { invalidUrlError, type RemoteAccess } from "./access.ts";
import type { DownloadCache } from "./cache.ts";
import { repositoryAt } from "./git-redirects.ts";
import { type LoginLimit, UNLISTED_ADVICE } from "./login-limit.ts";

const OPEN_REPOSITORIES_MAX = 100;
const FIXED_REF_ADVICE =
  "?ref= with an existing tag or a full commit hash, as a branch is not pinned";

interface Revision {
  readonly url: string;
  readonly ref: string;
}

type Location = Pick<SourceConfig, "url" | "commit" | "tag" | "revision" | "tagRules">;

interface SubmoduleUse {
  readonly isListed: boolean;
}

interface CloneUse {
  readonly workDir: string;
  readonly submodule: SubmoduleUse | undefined;
  readonly login: Login;
}

interface Login
  extends Pick<
    SourceConfig,
    "username" | "tokenFile" | "tokenEnv" | "githubApp" | "sshKeyFile" | "secretRef"
  > {
  /** The value of `tokenEnv`. */
  readonly token?: string | undefined;
}

interface RepositoriesOptions {
  /**
   * The stack's own source. Its SSH key is used for all hosts. Its token is used only for the same
   * server, and only if `source.credentials` has no entry for that server.
   */
  readonly source: SourceConfig;
  /** Whether `source.secretRef` was given to this stack, so that `loginLimit` does not apply to it. */
  readonly ownsSecret: boolean;
  readonly loginLimit: LoginLimit;
  readonly sourceOptions: SourceOptions;
  readonly access: RemoteAccess;
  readonly cache: DownloadCache;
  /** Set if the stack reads submodules. */
  readonly attachSubmodules?:
    | ((entries: readonly TreeEntry[], source: SourcePort, url: string) => readonly RenderEntry[])
    | undefined;
}

/** Other Git repositories that a build reads. */
export class Repositories {
  readonly #options: RepositoriesOptions;
  readonly #openSources = new LRUCache<string, SourcePort>({ max: OPEN_REPOSITORIES_MAX });

  constructor(options: RepositoriesOptions) {
    this.#options = options;
  }

  /** Reads a tag or a commit. A tag is resolved once, and its commit is cached on disk. */
  async openTagOrCommit(
    revision: Revision,
    where: string,
  ): Promise<{ readonly tree: CommitFileSystem; readonly commit: string }> {
    const { url, ref } = revision;
    // This comes before the host's check, so that `validate --offline` reports it.
    if (
      serverOf(url) !== undefined &&
      (!checkTag(tagOf(ref)).ok || ref.startsWith("refs/heads/"))
    ) {
      throw new UnpinnedError(where, `${url} is not pinned`, FIXED_REF_ADVICE);
    }
    const server = this.#allowedServer(url, where);
    const key = this.#keyOf(url, `${url}?ref=${ref}`);
    const refSelector = /^[0-9a-f]{40}$/.test(ref) ? { commit: ref } : { tag: tagOf(ref) };
    try {
      const source = await this.#sourceOf(key, { url, ...refSelector }, server);
      const commit = String(
        await this.#options.cache.get(key, async () => Buffer.from(await source.findTip())),
      );
      return {
        tree: await this.openTree(url, source, commit),
        commit,
      };
    } catch (error) {
      if (!(error instanceof SourceError) || error.code !== "no-such-tag") {
        throw translateError(error, where, this.adviceFor(url));
      }
      throw new UnpinnedError(where, `${url} has no tag ${ref}`, FIXED_REF_ADVICE, true);
    }
  }

  /**
   * Runs `use` on a repository at a revision that may move, such as a branch or a semver range. The
   * source's `findTip` resolves the revision again on each call.
   */
  async withMovingRef<Result>(
    { url, ref, tagRules }: Revision & Pick<Location, "tagRules">,
    where: string,
    use: (source: SourcePort) => Promise<Result>,
  ): Promise<Result> {
    const server = this.#allowedServer(url, where);
    try {
      const location = { url, revision: ref, tagRules };
      return await use(await this.#sourceOf(this.#keyOf(url, `${url} ${ref}`), location, server));
    } catch (error) {
      throw translateError(error, where, this.adviceFor(url));
    }
  }

  async openTree(url: string, source: SourcePort, commit: string): Promise<CommitFileSystem> {
    const entries = await source.readRepositoryTree(commit);
    return new CommitFileSystem(
      this.#options.attachSubmodules?.(entries, source, url) ?? entries,
      source,
    );
  }

  /**
   * Opens a submodule's repository, or a local folder. The caller has checked that it is allowed.
   * @param isListed Whether the administrator named it, so that its server may have a private address.
   */
  async openSubmodule(url: string, isListed: boolean): Promise<SourcePort> {
    const server = serverOf(url);
    const location = { url, revision: "HEAD" };
    const key = this.#keyOf(url, `submodule ${url}`);
    if (server !== undefined) return this.#sourceOf(key, location, server, { isListed });
    const { source: own, sourceOptions } = this.#options;
    const source =
      this.#openSources.get(key) ??
      openSource(
        { ...location, branch: own.branch, path: "." },
        { ...sourceOptions, seedFolder: undefined },
      );
    this.#openSources.set(key, source);
    return source;
  }

  /** What to expect of a repository that cannot be read, if its login is withheld. */
  adviceFor(url: string): string | undefined {
    return this.#options.loginLimit.allowsRepository(url) ? undefined : UNLISTED_ADVICE;
  }

  /** A stack that gets no login must not read what was fetched with one. */
  #keyOf(url: string, key: string): string {
    const { loginLimit, ownsSecret, source } = this.#options;
    if (loginLimit.allowsRepository(url)) return key;
    return `${key} ${JSON.stringify(ownsSecret ? source.secretRef : "anonymous")}`;
  }

  #allowedServer(url: string, where: string): URL {
    const server = serverOf(url);
    if (server === undefined) throw invalidUrlError(where, "an HTTPS or SSH");
    this.#options.access.check(server, where);
    return server;
  }

  async #sourceOf(
    key: string,
    location: Location,
    server: URL,
    submodule?: SubmoduleUse,
  ): Promise<SourcePort> {
    const { cache, loginLimit } = this.#options;
    loginLimit.recordUse(location.url);
    const workDir = await cache.folderFor(key);
    const login = await this.#loginFor(location.url, server, submodule);
    const source =
      this.#openSources.get(key) ??
      this.#openClone(location, server, { workDir, login, submodule });
    this.#openSources.set(key, source);
    return source;
  }

  /** @throws {SourceError} for SSH without a permitted key, because `ssh` would use the agent's own. */
  async #loginFor(url: string, server: URL, submodule: SubmoduleUse | undefined): Promise<Login> {
    const { source, sourceOptions, access, loginLimit, ownsSecret } = this.#options;
    // Flux and Argo CD log in to a submodule with the Secret of the repository that has it.
    const secretRef = submodule && this.#sourceOn(server)?.secretRef;
    if (!loginLimit.allowsRepository(url)) {
      if (secretRef !== undefined && ownsSecret) return { secretRef };
      if (server.protocol !== "ssh:") return {};
      throw new SourceError("forbidden", `the agent's SSH key is not used for ${url}`);
    }
    const settings = this.#settingsFor(server);
    const { username, tokenFile, tokenEnv } = settings ?? {};
    const login = { username, tokenFile, tokenEnv, sshKeyFile: source.sshKeyFile, secretRef };
    return settings === source
      ? { ...login, githubApp: source.githubApp, token: sourceOptions.token }
      : { ...login, token: await access.tokenFor(server) };
  }

  #sourceOn(server: URL): SourceConfig | undefined {
    const { source } = this.#options;
    return serverOf(source.url)?.href === server.href ? source : undefined;
  }

  #settingsFor(server: URL): HostCredentials | SourceConfig | undefined {
    const [entry, source] = [this.#options.access.credentialsFor(server), this.#sourceOn(server)];
    // A helper is for the registry of a host that also serves Git.
    return entry?.helper === undefined ? (entry ?? source) : (source ?? entry);
  }

  #openClone(location: Location, server: URL, { workDir, login, submodule }: CloneUse): SourcePort {
    const { source, sourceOptions: options, access } = this.#options;
    const { token, ...credentials } = login;
    const { readSecret } = options;
    function isListed({ origin }: URL): boolean {
      return submodule?.isListed === true && origin === server.origin;
    }
    const repository = openSource(
      {
        branch: source.branch,
        ...location,
        path: ".",
        ...credentials,
        caFile: this.#settingsFor(server)?.caFile,
        knownHostsFile: source.knownHostsFile,
        certSecretRef: submodule && this.#sourceOn(server)?.certSecretRef,
      },
      {
        ...options,
        workDir,
        // The build's rules for hosts differ from the stack's, so they share no clone.
        cloneFolder: undefined,
        token,
        readSecret: readSecret && (async (use) => readSecret({ ...use, url: source.url })),
        checkAddresses: async (target, route) =>
          isListed(target) ? undefined : access.checkAddresses(target, route),
        checkRedirect(target) {
          if (
            access.allows(target) ||
            (isListed(target) && isRedirectWithin(location.url, target))
          ) {
            return;
          }
          throw new SourceError(
            "forbidden",
            `${location.url} redirects to ${target.host}, which is not in source.allowHosts`,
          );
        },
      },
    );
    return {
      ...repository,
      // Unlike the stack's own repository, one that only an earlier commit uses may be gone for good.
      readBytes: async (blob) =>
        repository.readBytes(blob).catch((error: unknown) => {
          if (!(error instanceof UnfetchedFileError)) throw error;
          throw new SourceError(error.code, error.message, error);
        }),
    };
  }
}

/** Whether a redirect only adds or removes `.git`, as GitLab's does. */
function isRedirectWithin(url: string, target: URL): boolean {
  return repositoryAt(target) === withoutGitSuffix(url);
}

export function translateError(
  error: unknown,
  where: string,
  expected = "a repository that source.credentials gives access to",
): unknown {
  if (!(error instanceof SourceError)) return error;
  if (error.retry === "after-wait") {
    return new SourceError(error.code, `${where}: ${error.message}`, error);
  }
  const code = error.code === "unauthorized" && ({ code: "LoginRefused" } as const);
  return new RenderError({ where, what: error.message, expected, ...code }, { isTransient: true });
}

function tagOf(ref: string): string {
  return ref.replace(/^(?:refs\/)?tags\//, "");
}

/** The scheme, host and port of a repository's URL. */
export function serverOf(url: string): URL | undefined {
  const ssh = parseSshAddress(url);
  const host = ssh?.host.includes(":") === true ? `[${ssh.host}]` : ssh?.host;
  const server =
    ssh === undefined ? /^https?:\/\/[^@]*$/i.exec(url)?.[0] : `ssh://${host}:${ssh.port ?? 22}`;
  return server !== undefined && URL.canParse(server) ? new URL("/", server) : undefined;
}
