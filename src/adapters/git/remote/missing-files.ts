import pLimit from "p-limit";
import { SourceError } from "../../../core/model/base/errors.ts";
import { DamagedStoreError } from "../store/errors.ts";
import type { ObjectStore } from "../store/object-store.ts";
import { RefusalError } from "../transport/server-message.ts";
import { ReadAhead } from "./read-ahead.ts";

const CHECKS_MAX = 32;
/** For a read, these codes would say that the file itself is absent or unusable. */
const MISLEADING_CODES: ReadonlySet<string> = new Set(["not-found", "too-large", "unsupported"]);

interface PartialClone {
  readonly url: string;
  readonly store: ObjectStore;
  readonly fetchObjects: (oids: readonly string[]) => Promise<void>;
  /** The tree of a commit that the server certainly has. */
  readonly findTipTree: () => Promise<string | undefined>;
  readonly stopUsingFilters: () => void;
}

/** Fetches the files that a partial clone lacks when they are read, with as few requests as possible. */
export class MissingFiles {
  readonly readAhead = new ReadAhead();
  readonly #clone: PartialClone;
  readonly #queue = pLimit(1);
  /** The reads that wait for the next request. */
  #batch: { readonly blobs: Set<string>; readonly done: Promise<void> } | undefined;

  constructor(clone: PartialClone) {
    this.#clone = clone;
  }

  /**
   * @throws {SourceError} `lost-commit` if the server no longer has the blob, and never a code that
   * could be taken for an absent file.
   * @throws {DamagedStoreError} if the server serves no single files, so that a new clone must have them all.
   */
  async fetch(blob: string): Promise<void> {
    try {
      await this.#joinBatch(blob).catch(async (error: unknown) => {
        // Another file of the batch may be at fault.
        if (!isRefused(error) && !hasCode(error, "too-large")) throw error;
        await this.#queue(async () => this.#fetchAlone(blob));
      });
    } catch (error) {
      if (!(error instanceof SourceError) || !MISLEADING_CODES.has(error.code)) throw error;
      const code = error.code === "too-large" ? "no-work-folder" : "unreachable";
      throw new SourceError(code, error.message, error);
    }
  }

  async #joinBatch(blob: string): Promise<void> {
    if (this.#batch === undefined) {
      const blobs = new Set<string>();
      const done = this.#queue(async () => {
        // Concurrent reads notice their missing files a moment apart. They get in during this check.
        await this.#selectMissing([...blobs]);
        this.#batch = undefined;
        const missing = await this.#selectMissing([...blobs]);
        if (missing.length === 0) return;
        const companions = await this.#selectMissing(
          this.readAhead.findCompanions(new Set(missing)),
        );
        await this.#clone.fetchObjects([...missing, ...companions]);
      });
      this.#batch = { blobs, done };
    }
    this.#batch.blobs.add(blob);
    await this.#batch.done;
  }

  async #fetchAlone(blob: string): Promise<void> {
    const { url, fetchObjects, findTipTree, stopUsingFilters } = this.#clone;
    if ((await this.#selectMissing([blob])).length === 0) return;
    async function isServed(oid: string): Promise<boolean> {
      try {
        await fetchObjects([oid]);
        return true;
      } catch (error) {
        if (isRefused(error)) return false;
        throw error;
      }
    }
    if (await isServed(blob)) return;
    const tree = await findTipTree();
    if (tree !== undefined && (await isServed(tree))) {
      throw new SourceError("lost-commit", `${url}: the server no longer has the file ${blob}`);
    }
    if (tree !== undefined) stopUsingFilters();
    throw new DamagedStoreError(`the server does not serve the missing file ${blob} by its id`);
  }

  /** A file that is present but unreadable is left to its reader. */
  async #selectMissing(blobs: readonly string[]): Promise<readonly string[]> {
    const results = await pLimit(CHECKS_MAX).map(blobs, async (oid) =>
      this.#clone.store.find(oid).then(
        (found) => (found === undefined ? [oid] : []),
        () => [],
      ),
    );
    return results.flat();
  }
}

function isRefused(error: unknown): boolean {
  return error instanceof RefusalError;
}

function hasCode(error: unknown, code: SourceError["code"]): boolean {
  return error instanceof SourceError && error.code === code;
}
