import { dirname, join, resolve } from "node:path";
import type { AgentConfig, SourceConfig, StackConfig } from "../../core/config/agent-config.ts";
import type { TreeEntry } from "../../core/manifests/files/source-tree.ts";
import type { RemoteSettings } from "../../core/manifests/render/settings.ts";
import { SourceError, UnfetchedFileError } from "../../core/model/base/errors.ts";
import type { CredentialHelperPort } from "../../ports/credentials-port.ts";
import type { LogPort } from "../../ports/log-port.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import { displayPath } from "../files/paths.ts";
import { seedRepository } from "./example/repository.ts";
import { LocalRepository, type LocalRepositoryOptions } from "./local/repository.ts";
import { openRemoteClone, type RepositoryOptions } from "./remote/clone-settings.ts";
import { parseRepositoryUrl } from "./remote/location.ts";
import { RemoteRepository } from "./remote/repository.ts";
import { CommitVerifier } from "./signing/commit-verifier.ts";
import type { CommitReader } from "./store/commit-reader.ts";

export interface SourceOptions
  extends RepositoryOptions,
    Pick<LocalRepositoryOptions, "clock" | "seedFolder"> {
  /** The allowed hosts and their credentials, if the source is an OCI artifact. */
  readonly remotes?: RemoteSettings | undefined;
  readonly credentialHelpers?: CredentialHelperPort | undefined;
}

/** A source whose `readTree` can list any path. */
export interface RepositorySource extends SourcePort {
  readTree(commit: string, path?: string): ReturnType<SourcePort["readTree"]>;
}

/**
 * Opens the configured remote or local repository. Sends no request.
 *
 * @throws {SourceError} `unsupported` for an unsupported URL.
 */
export function openSource(config: SourceConfig, options: SourceOptions): RepositorySource {
  const { workDir, configFolder, searchPath } = options;
  const { verify } = config;
  const verifier =
    verify &&
    new CommitVerifier({ keysFile: resolve(configFolder, verify.keysFile), workDir, searchPath });
  const repository = openRepository(config, options);

  /** Verifies a commit's signature first. Every read of a commit's files or message must use this. */
  async function readVerified<Result>(
    commit: string,
    work: (reader: CommitReader) => Promise<Result>,
  ): Promise<Result> {
    return repository.read(commit, async (reader) => {
      await verifier?.verify(reader.store, commit);
      return work(reader);
    });
  }

  async function list(
    commit: string,
    path: string,
    isStackPath: boolean,
  ): Promise<readonly TreeEntry[]> {
    const entries = await readVerified(commit, async (reader) => reader.readTree(commit, path));
    if ("expectReads" in repository) {
      repository.expectReads(`${commit} ${path}`, { entries, isStackPath });
    }
    return entries;
  }

  const source: RepositorySource = {
    async findTip() {
      const tip = await repository.findTip();
      // Reading the commit verifies its signature.
      if (verifier !== undefined) await source.readCommit(tip);
      return tip;
    },
    findDefaultBranch: async () => repository.findDefaultBranch(),
    readTree: async (commit, path = config.path) => list(commit, path, true),
    readRepositoryTree: async (commit) => list(commit, "", false),
    findFile: async (commit, path) =>
      readVerified(commit, async (reader) => reader.findFile(commit, path)),
    readBytes: async (blob) =>
      repository
        .read(undefined, async (reader) => reader.readBytes(blob))
        .catch((error: unknown) => {
          const isOutage = error instanceof SourceError && error.retry === "after-wait";
          throw isOutage ? new UnfetchedFileError(error.code, error.message, error) : error;
        }),
    readCommit: async (commit) => readVerified(commit, async (reader) => reader.readCommit(commit)),
    readSignedCommit: async (commit) =>
      readVerified(commit, async ({ store }) => verifier?.copy(store, commit)),
    verifySignedCommit: async (commit, signed) => verifier?.verifyCopy(commit, signed),
    relate: async (commit, other) => repository.relate(commit, other),
    isTagged: async (commit) => repository.isTagged(commit),
    async readHistory(tip) {
      async function readCommits(): ReturnType<CommitReader["readHistory"]> {
        return readVerified(tip, async (reader) => reader.readHistory(tip));
      }
      const local = await readCommits();
      const isDeeper = local.isShallow && "deepen" in repository && (await repository.deepen());
      return {
        commits: (isDeeper ? await readCommits() : local).commits,
        readTree: async (commit) =>
          repository.read(commit, async (reader) => reader.readTree(commit, "")),
      };
    },
    ...("watch" in repository && { watch: (onChange) => repository.watch(onChange) }),
    close: async () => repository.close(),
  };
  return source;
}

function openRepository(
  config: SourceConfig,
  options: SourceOptions,
): LocalRepository | RemoteRepository {
  const location = parseRepositoryUrl(config.url, options.configFolder);
  const isRevisionCommitId =
    /^[0-9a-f]{40}$/i.test(config.revision ?? "") && config.commit === undefined;
  const ref = isRevisionCommitId
    ? { branch: config.branch, commit: config.revision?.toLowerCase() }
    : config;
  return location.kind === "folder"
    ? new LocalRepository({ ...options, folder: location.path, ref })
    : new RemoteRepository(openRemoteClone(config, { url: location.url, ref }, options));
}

/** Completes the options for a stack's repository. Each stack has its own work folder. */
export function resolveSourceOptions(
  target: {
    readonly config: AgentConfig;
    readonly stack: StackConfig;
    readonly configFolder: string;
  },
  base: Omit<SourceOptions, "workDir" | "configFolder" | "seedFolder">,
): SourceOptions {
  const { config, stack, configFolder } = target;
  const agentFolder = resolve(configFolder, config.agent.workDir);
  const [workDir, cloneFolder] = [
    join(agentFolder, "stacks", stack.name),
    join(agentFolder, "clones"),
  ];
  const seedFolder = locateExample(config, stack, configFolder)?.manifests;
  const remotes = stack.source.artifact && stack.remotes;
  // The administrator chose the top-level stack's repository, so its redirects are trusted.
  const root = config.stacks.find(({ name }) => name === stack.parent?.lineage[0]);
  const childLimits =
    stack.parent === undefined || stack.source.url === root?.source.url
      ? undefined
      : {
          allowHosts: stack.remotes.allowHosts,
          repositories: stack.children?.allow.repositories ?? [],
        };
  return { ...base, workDir, cloneFolder, configFolder, seedFolder, remotes, childLimits };
}

/**
 * `not-example` means that the stack has another source. `existing` is also returned if there is no
 * `manifests-example` to create the repository from.
 */
type ExampleState = "created" | "existing" | "not-example";

/**
 * Creates the example repository from `manifests-example` beside the configuration, if the stack's
 * `source.url` names a folder directly inside `agent.workDir`, and that folder does not exist yet.
 */
export async function seedExample(
  config: AgentConfig,
  stack: StackConfig,
  configFolder: string,
): Promise<ExampleState> {
  const example = locateExample(config, stack, configFolder);
  if (example === undefined) return "not-example";
  const isCreated = await seedRepository({ ...example, branch: stack.source.branch });
  return isCreated ? "created" : "existing";
}

/**
 * The paths of the example repository and its manifests, which may not exist. `undefined` for any
 * other source.
 */
function locateExample(
  config: AgentConfig,
  stack: StackConfig,
  configFolder: string,
): { readonly repository: string; readonly manifests: string } | undefined {
  const location = parseRepositoryUrl(stack.source.url, configFolder);
  const workDir = resolve(configFolder, config.agent.workDir);
  if (location.kind !== "folder" || dirname(location.path) !== workDir) return undefined;
  return { repository: location.path, manifests: join(configFolder, "manifests-example") };
}

/** `seedExample` for a command. @returns the repository's path to show, or `undefined` for any other source. */
export async function createExample(
  config: AgentConfig,
  stack: StackConfig,
  {
    configFolder,
    log,
    workingFolder,
  }: { configFolder: string; log: LogPort; workingFolder: string },
): Promise<string | undefined> {
  const outcome = await seedExample(config, stack, configFolder);
  const { url } = stack.source;
  if (outcome === "created") {
    log.info(`created the example repository ${url} from manifests-example`);
  }
  return outcome === "not-example"
    ? undefined
    : displayPath(resolve(configFolder, url), workingFolder);
}
