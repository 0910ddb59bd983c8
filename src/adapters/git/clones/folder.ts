import { existsSync, mkdirSync, readdirSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import pLimit, { type LimitFunction } from "p-limit";
import { atomicFs } from "../store/atomic-fs.ts";
import { closePacks } from "../store/cat-file.ts";
import { INCOMING, OWN_PREFIX } from "./pack-writer.ts";
import { readCloneState } from "./state.ts";

/** Each fetch adds a pack, and keeps files that later commits replace. After this many, the clone starts again. */
const FETCHES_MAX = 256;
/** Most loose objects are small, and take one block of the disk each. */
const BLOCK_BYTES = 4_096;
/** Loose objects up to this total size never cause a new clone, however small the repository. */
const LOOSE_BYTES_ALLOWED = 2 * 1024 * 1024;
/** An incoming pack that has not grown for this long was left by a crashed process. */
const ABANDONED_AFTER_MS = 120_000;

/** The folder of a bare clone, which all refs of one repository and credential share. It is only a cache. */
export class CloneFolder {
  readonly gitdir: string;
  /** Runs fetches of whole commits one at a time, so that the second gets only what the first lacked. */
  readonly inTurn: LimitFunction = pLimit(1);
  /** The refs that have it open. */
  readonly users = new Set<object>();
  /** Incremented by `clear`, so that two readers of a damaged clone replace it only once. */
  generation = 0;
  /** Turned off if the server offers filters, but refuses them or the files that they leave out. */
  usesFilters = true;
  #packSizes: readonly number[] | undefined;

  constructor(gitdir: string) {
    this.gitdir = gitdir;
  }

  /** The size of its packs, as last measured. */
  get bytes(): number {
    return this.#sizes().reduce((sum, bytes) => sum + bytes, 0);
  }

  /** About what a new clone would download. */
  get largestPackBytes(): number {
    return this.#sizes().reduce((largest, bytes) => Math.max(largest, bytes), 0);
  }

  addPack(bytes: number): void {
    this.#packSizes &&= [...this.#packSizes, bytes];
  }

  /** Call it if another process, or a cache, may have changed the folder. */
  measureAgain(): void {
    this.#packSizes = undefined;
  }

  /** Creates what Git needs to accept the folder. */
  async ensureInitialized(): Promise<void> {
    const head = join(this.gitdir, "HEAD");
    const folders = ["objects/pack", "refs"].map((each) => join(this.gitdir, each));
    if ([head, ...folders].every((path) => existsSync(path))) return;
    for (const folder of folders) mkdirSync(folder, { recursive: true });
    closePacks(this.gitdir);
    this.measureAgain();
    await atomicFs.promises.writeFile(head, "ref: refs/heads/main\n");
  }

  /** Removes the folder. It is synchronous, so that no fetch sees half of it. */
  clear(): void {
    this.generation += 1;
    this.measureAgain();
    rmSync(this.gitdir, { recursive: true, force: true, maxRetries: 3 });
    closePacks(this.gitdir);
  }

  hasTooManyFetches(): boolean {
    return readCloneState(this.gitdir).fetchCount > FETCHES_MAX;
  }

  /**
   * Whether the loose objects from our own commits use more disk space than a new clone would. The
   * threshold grows with the repository, so a large one is cloned again less often.
   */
  hasTooManyLooseObjects(): boolean {
    const objects = join(this.gitdir, "objects");
    const folders = listOrEmpty(objects).filter((name) => /^[0-9a-f]{2}$/.test(name));
    const bytes = folders.flatMap((name) => listOrEmpty(join(objects, name))).length * BLOCK_BYTES;
    return bytes > LOOSE_BYTES_ALLOWED && bytes > this.largestPackBytes;
  }

  removeAbandonedPacks(): void {
    for (const path of this.#listOthersIncoming()) {
      const changedAtMs = statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? Infinity;
      if (changedAtMs > Date.now() - ABANDONED_AFTER_MS) continue;
      rmSync(path, { force: true });
      this.measureAgain();
    }
  }

  #sizes(): readonly number[] {
    const packs = join(this.gitdir, "objects/pack");
    this.#packSizes ??= [
      ...listOrEmpty(packs).map((name) => join(packs, name)),
      ...this.#listOthersIncoming(),
    ].map((path) => statSync(path, { throwIfNoEntry: false })?.size ?? 0);
    return this.#packSizes;
  }

  #listOthersIncoming(): readonly string[] {
    const folder = join(this.gitdir, INCOMING);
    const names = listOrEmpty(folder).filter((name) => !name.startsWith(OWN_PREFIX));
    return names.map((name) => join(folder, name));
  }
}

/** A folder that cannot be read counts as empty. The next write to it reports the cause. */
export function listOrEmpty(folder: string): readonly string[] {
  try {
    return existsSync(folder) ? readdirSync(folder) : [];
  } catch {
    return [];
  }
}
