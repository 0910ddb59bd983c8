import { LRUCache } from "lru-cache";
import type { SourceConfig } from "../../../core/config/agent-config.ts";
import { parseSshAddress } from "../../../core/config/git/address.ts";
import { checkTag } from "../../../core/config/values/git.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import type { SourcePort } from "../../../ports/source-port.ts";
import { openSource, type SourceOptions } from "../../git/source.ts";
import { Tree } from "../build/tree.ts";
import { invalidUrlError, type RemoteAccess } from "./access.ts";
import type { DownloadCache } from "./cache.ts";

const OPEN_REPOSITORIES_MAX = 100;
const PIN_ADVICE = "?ref= with an existing tag or a full commit hash; a branch is not pinned";

interface Revision {
  readonly url: string;
  readonly ref: string;
}

interface RepositoriesOptions {
  /**
   * The stack's own source. Its SSH key is used for all hosts, and its token only for its own host.
   */
  readonly source: SourceConfig;
  readonly sourceOptions: SourceOptions;
  readonly access: RemoteAccess;
  readonly cache: DownloadCache;
}

/** Other Git repositories, each at a tag or a commit. A tag is resolved once and then remembered. */
export class Repositories {
  readonly #options: RepositoriesOptions;
  readonly #openSources = new LRUCache<string, SourcePort>({ max: OPEN_REPOSITORIES_MAX });

  constructor(options: RepositoriesOptions) {
    this.#options = options;
  }

  async open(
    revision: Revision,
    where: string,
  ): Promise<{ readonly tree: Tree; readonly commit: string }> {
    const { access, cache } = this.#options;
    const server = serverOf(revision.url);
    if (server === undefined) throw invalidUrlError(where, "an HTTPS or SSH");
    access.check(server, where);
    if (!checkTag(tagOf(revision.ref)).ok) {
      throw new RenderError({ where, what: `${revision.url} is not pinned`, expected: PIN_ADVICE });
    }
    const key = `${revision.url}?ref=${revision.ref}`;
    try {
      const cloneOptions = {
        workDir: await cache.folderFor(key),
        token: await access.tokenFor(server),
      };
      const source = this.#openSources.get(key) ?? this.#connect(revision, server, cloneOptions);
      this.#openSources.set(key, source);
      const commit = String(await cache.get(key, async () => Buffer.from(await source.findTip())));
      return { tree: new Tree(await source.readRepositoryTree(commit), source), commit };
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      if (error.retry === "after-wait") {
        throw new SourceError(error.code, `${where}: ${error.message}`, error);
      }
      const problem =
        error.code === "no-such-tag"
          ? { what: `${revision.url} has no tag ${revision.ref}`, expected: PIN_ADVICE }
          : {
              what: error.message,
              expected: "a repository that source.credentials gives access to",
            };
      throw new RenderError({ where, ...problem }, { isTransient: true });
    }
  }

  #connect(
    { url, ref }: Revision,
    server: URL,
    cloneOptions: Pick<SourceOptions, "workDir" | "token">,
  ): SourcePort {
    const { source, sourceOptions: options, access } = this.#options;
    const ownSource = serverOf(source.url)?.href === server.href ? source : undefined;
    const credentials = access.credentialsFor(server) ?? ownSource;
    const { username, tokenFile, tokenEnv, caFile } = credentials ?? {};
    const { sshKeyFile, knownHostsFile, branch } = source;
    const pin = /^[0-9a-f]{40}$/.test(ref) ? { commit: ref } : { tag: tagOf(ref) };
    return openSource(
      {
        url,
        branch,
        ...pin,
        path: ".",
        username,
        tokenFile,
        tokenEnv,
        githubApp: credentials === source ? source.githubApp : undefined,
        caFile,
        sshKeyFile,
        knownHostsFile,
      },
      {
        ...options,
        workDir: cloneOptions.workDir,
        token: credentials === source ? options.token : cloneOptions.token,
        checkAddresses: async (target, route) => access.checkAddresses(target, route),
        checkRedirect(target) {
          if (access.allows(target)) return;
          throw new SourceError(
            "forbidden",
            `${url} redirects to ${target.host}, which is not in source.allowHosts`,
          );
        },
      },
    );
  }
}

function tagOf(ref: string): string {
  return ref.replace(/^(?:refs\/)?tags\//, "");
}

/** The scheme, host and port of a repository's URL. */
function serverOf(url: string): URL | undefined {
  const ssh = parseSshAddress(url);
  const host = ssh?.host.includes(":") === true ? `[${ssh.host}]` : ssh?.host;
  const server =
    ssh === undefined ? /^https?:\/\/[^@]*$/i.exec(url)?.[0] : `ssh://${host}:${ssh.port ?? 22}`;
  return server !== undefined && URL.canParse(server) ? new URL("/", server) : undefined;
}
