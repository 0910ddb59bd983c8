import { type FSWatcher, watch } from "node:fs";
import { dirname, join } from "node:path";
import { followsBranch, type SourceRef } from "../../../core/config/git/ref.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import type { ClockPort } from "../../../ports/clock-port.ts";
import { errorCode } from "../../files/errors.ts";
import { findRef, HEADS, TAGS } from "../store/refs.ts";
import { findGitdir } from "./gitdir.ts";
import { listLocalRefs } from "./ref-files.ts";

/**
 * File events within this time count as one change, because a push or commit changes several files.
 */
const COALESCE_MS = 50;
/**
 * How often the ref is polled. Polling covers folders that do not exist yet, and file systems
 * without change events.
 */
const POLL_MS = 2_000;

interface WatchOptions {
  readonly folder: string;
  readonly ref: SourceRef;
  readonly clock: ClockPort;
  readonly onChange: () => void;
}

/**
 * Calls back when the value of a local ref changes. The ref is read after each file event and on a
 * timer. The first read always calls back, because it runs in the background and the ref may have
 * moved since the caller resolved it.
 */
export class RefWatcher {
  readonly #options: WatchOptions;
  /**
   * The ref's object id, `undefined` if the ref is missing, or an error code if the repository
   * cannot be read. It is `null` until the first read.
   */
  #lastValue: string | undefined | null = null;
  #watchers: FSWatcher[] = [];
  /** Empty if the watchers must be created again. */
  #watchedGitdir = "";
  #cancelCheck: (() => void) | undefined;
  #isEventCheckScheduled = false;
  #isStopped = false;

  constructor(options: WatchOptions) {
    this.#options = options;
    void this.#check();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelCheck?.();
    this.#closeWatchers();
  }

  async #check(): Promise<void> {
    this.#isEventCheckScheduled = false;
    const value = await this.#readValue();
    if (this.#isStopped) return;
    const isChanged = value !== this.#lastValue;
    this.#lastValue = value;
    // An event that arrived during the read has already scheduled the next check.
    if (!this.#isEventCheckScheduled) this.#scheduleCheck(POLL_MS);
    if (isChanged) this.#options.onChange();
  }

  #onEvent(): void {
    // The folder may have been replaced, so the next check recreates the watchers.
    this.#watchedGitdir = "";
    if (this.#isEventCheckScheduled || this.#isStopped) return;
    this.#isEventCheckScheduled = true;
    this.#scheduleCheck(COALESCE_MS);
  }

  #scheduleCheck(delayMs: number): void {
    this.#cancelCheck?.();
    this.#cancelCheck = this.#options.clock.after(delayMs, () => void this.#check());
  }

  async #readValue(): Promise<string | undefined> {
    try {
      // Try the Git folder that is already watched. Finding the folder again takes most of a poll's
      // time, and is not needed while the ref is unchanged.
      const [watchedGitdir, last] = [this.#watchedGitdir, this.#lastValue];
      if (watchedGitdir !== "" && last && (await this.#readRef(watchedGitdir)) === last) {
        return last;
      }
      const gitdir = await findGitdir(this.#options.folder);
      this.#watchFolders(gitdir);
      return await this.#readRef(gitdir);
    } catch (error) {
      // Return the error code as the value, so that a repository that disappears or reappears
      // counts as a change.
      if (error instanceof SourceError) return error.code;
      throw error;
    }
  }

  async #readRef(gitdir: string): Promise<string | undefined> {
    const { ref } = this.#options;
    const listRefs = listLocalRefs.bind(undefined, gitdir);
    // Any tag may change the choice of a range, if the time of its commit breaks a tie.
    const tags = ref.tagRules?.ties === "newest" ? await listRefs(TAGS) : [];
    const found = await findRef(ref, listRefs);
    return found && [found, ...tags].map(({ oid }) => oid).join(" ");
  }

  /** Watches each parent folder of the ref, and the Git folder, which holds `packed-refs`. */
  #watchFolders(gitdir: string): void {
    const { ref } = this.#options;
    const name = followsBranch(ref) ? HEADS + ref.branch : TAGS + (ref.tag ?? "*");
    const folders = [gitdir, ...parentFoldersOf(name).map((folder) => join(gitdir, folder))];
    if (this.#isStopped) return;
    if (this.#watchedGitdir === gitdir && this.#watchers.length === folders.length) return;
    this.#closeWatchers();
    this.#watchedGitdir = gitdir;
    for (const folder of folders) this.#watchFolder(folder);
  }

  #watchFolder(folder: string): void {
    try {
      const watcher = watch(folder, { persistent: false }, () => this.#onEvent());
      watcher.on("error", () => this.#onEvent());
      this.#watchers.push(watcher);
    } catch (error) {
      // The folder is missing, or the system is out of watches. The poll still detects changes.
      if (errorCode(error) === undefined) throw error;
    }
  }

  #closeWatchers(): void {
    for (const watcher of this.#watchers) watcher.close();
    this.#watchers = [];
  }
}

function parentFoldersOf(ref: string): readonly string[] {
  const parent = dirname(ref);
  return parent === "." ? [] : [...parentFoldersOf(parent), parent];
}
