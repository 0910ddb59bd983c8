import { rm } from "node:fs/promises";
import { join, sep } from "node:path";
import pLimit from "p-limit";
import type { SourceConfig } from "../../core/config/agent-config.ts";
import { SharedPool } from "../../core/model/base/shared-pool.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import { overlayFolder } from "../files/folder-source.ts";
import { locateClone } from "./remote/clone-settings.ts";
import { openSource, type RepositorySource, type SourceOptions } from "./source.ts";

const COMMIT = /^[0-9a-f]{40}$/;

type RepositoryOpener = (config: SourceConfig, options: SourceOptions) => RepositorySource;

/**
 * The settings that must be equal for stacks to share a clone. These include the Git credentials,
 * so a stack never fetches with another's. The `credentials` setting is for charts and remote
 * bases, and does not affect the clone.
 */
export function cloneSettingsOf(config: SourceConfig): object {
  return {
    ...config,
    path: undefined,
    conventions: undefined,
    defaultBranch: undefined,
    directory: undefined,
    submodules: undefined,
    ignore: undefined,
    allowHosts: undefined,
    credentials: undefined,
  };
}

/**
 * Lets stacks with the same URL, ref, credentials and trusted keys share a source, with its polls and
 * caches. It uses the first stack's work folder.
 */
export class SourcePool {
  readonly #repositories = new SharedPool<SharedRepository>();
  readonly #usedFolders = new Set<string>();
  readonly #openRepository: RepositoryOpener;

  constructor(openRepository: RepositoryOpener = openSource) {
    this.#openRepository = openRepository;
  }

  open(config: SourceConfig, options: SourceOptions): SourcePort {
    const key = JSON.stringify([
      cloneSettingsOf(config),
      { ...options, workDir: undefined, clock: undefined },
    ]);
    const { resource, leave } = this.#repositories.join(key, () =>
      this.#openShared(config, options),
    );
    return resource.openForStack(config.path, leave);
  }

  /**
   * Opens the source of a child stack that is being removed. Closing it also deletes the stack's
   * clone and work folder, unless other stacks still use them.
   */
  openForRemoval(config: SourceConfig, options: SourceOptions): SourcePort {
    const source = this.open(config, options);
    const { workDir } = options;
    return {
      ...source,
      close: async () => {
        await source.close();
        options.clones?.removeIfUnused(locateClone(config, options));
        if ([...this.#usedFolders].some((each) => (each + sep).startsWith(workDir + sep))) return;
        // The folder is only a cache, so a failure must not stop the agent.
        await rm(workDir, { recursive: true, force: true }).catch(() => undefined);
      },
    };
  }

  /**
   * Opens a new shared source. Another may still use the stack's work folder, for example from
   * before its settings changed. The new one then gets a subfolder, so that no file has two writers
   * or two sets of credentials.
   */
  #openShared(config: SourceConfig, options: SourceOptions): SharedRepository {
    let { workDir } = options;
    for (let count = 2; this.#usedFolders.has(workDir); count += 1) {
      workDir = join(options.workDir, `clone-${count}`);
    }
    const repository = this.#openRepository(config, { ...options, workDir });
    this.#usedFolders.add(workDir);
    return new SharedRepository(repository, () => this.#usedFolders.delete(workDir));
  }

  /**
   * Like `open`, but a ref or folder in `preview` replaces the configured tip. Sends no request.
   *
   * @throws {SourceError} `unsupported` for an unsupported URL.
   */
  openForPreview(
    config: SourceConfig,
    options: SourceOptions,
    preview: { readonly ref?: string; readonly folder?: string },
  ): SourcePort {
    const { ref, folder } = preview;
    if (folder !== undefined) {
      return overlayFolder(this.open(config, options), folder, config.path);
    }
    if (ref === undefined) return this.open(config, options);
    if (COMMIT.test(ref)) return this.open({ ...config, commit: ref }, options);
    const clearedRefSettings = {
      tag: undefined,
      semver: undefined,
      commit: undefined,
      revision: undefined,
    };
    return this.open({ ...config, ...clearedRefSettings, branch: ref, mayBeTag: true }, options);
  }
}

class SharedRepository {
  readonly #repository: RepositorySource;
  readonly #onClose: () => void;
  /** The change callbacks of each stack that has this repository open. */
  readonly #callbacksPerStack = new Set<Set<() => void>>();
  readonly #tipQueue = pLimit(1);
  #queuedTipRequest: Promise<string> | undefined;
  #stopWatch: (() => void) | undefined;

  constructor(repository: RepositorySource, onClose: () => void) {
    this.#repository = repository;
    this.#onClose = onClose;
  }

  /** Opens one stack's source, whose `readTree` lists `path`. */
  openForStack(path: string, leave: () => Promise<void>): SourcePort {
    const repository = this.#repository;
    const callbacks = new Set<() => void>();
    this.#callbacksPerStack.add(callbacks);
    return {
      findTip: async () => this.#findTip(),
      findDefaultBranch: async () => repository.findDefaultBranch?.(),
      readTree: async (commit) => repository.readTree(commit, path),
      readRepositoryTree: async (commit) => repository.readRepositoryTree(commit),
      findFile: async (commit, file) => repository.findFile(commit, file),
      readBytes: async (blob) => repository.readBytes(blob),
      readCommit: async (commit) => repository.readCommit(commit),
      readSignedCommit: async (commit) => repository.readSignedCommit?.(commit),
      verifySignedCommit: async (commit, signed) => repository.verifySignedCommit?.(commit, signed),
      relate: async (commit, other) => repository.relate(commit, other),
      findTag: (commit) => repository.findTag?.(commit),
      isTagged: async (commit) => repository.isTagged?.(commit),
      readHistory: async (tip) => repository.readHistory?.(tip),
      watch: (onChange) => {
        callbacks.add(onChange);
        this.#stopWatch ??= repository.watch?.(() => {
          for (const each of this.#callbacksPerStack) for (const callback of each) callback();
        });
        return () => void callbacks.delete(onChange);
      },
      close: async () => {
        this.#callbacksPerStack.delete(callbacks);
        await leave();
      },
    };
  }

  async close(): Promise<void> {
    this.#onClose();
    this.#stopWatch?.();
    await this.#repository.close();
  }

  /**
   * Finds the tip. Concurrent callers share the next queued request. They never join the running
   * request, because it may have started before the push that they are reacting to.
   */
  async #findTip(): Promise<string> {
    this.#queuedTipRequest ??= this.#tipQueue(async () => {
      this.#queuedTipRequest = undefined;
      return this.#repository.findTip();
    });
    return this.#queuedTipRequest;
  }
}
