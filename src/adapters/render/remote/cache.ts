import { randomUUID } from "node:crypto";
import { mkdir, readdir, readFile, rename, rm, stat, utimes, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { sha256Hex } from "../../digest/digests.ts";
import { translateFileError } from "../../files/errors.ts";

const UNUSED_MS_MAX = 90 * 86_400_000;
const CHECKSUM_LENGTH = 64;

/** The reads and downloads in progress. This is global, because stacks can share a folder. */
const pendingByPath = new Map<string, Promise<unknown>>();

/**
 * A disk cache for downloads whose content is fixed by a version or digest. Each file starts with
 * its checksum, so a damaged one is downloaded again.
 */
export class DownloadCache {
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = folder;
  }

  async get(key: string, download: () => Promise<Buffer>): Promise<Buffer> {
    const path = join(this.#folder, sha256Hex(key));
    // Wait for a download of the same entry that is in progress. If it fails, download again, so
    // that the error names this caller's file and line.
    const pending = pendingByPath.get(path);
    if (pending !== undefined) await Promise.allSettled([pending]);
    const result = this.#readOrDownload(path, download);
    if (pendingByPath.has(path)) return result;
    pendingByPath.set(path, result);
    return result.finally(() => pendingByPath.delete(path));
  }

  async #readOrDownload(path: string, download: () => Promise<Buffer>): Promise<Buffer> {
    const entry = await readFile(path).catch(() => Buffer.alloc(0));
    const cached = entry.subarray(CHECKSUM_LENGTH);
    try {
      if (entry.toString("latin1", 0, CHECKSUM_LENGTH) === sha256Hex(cached)) {
        // The modification time records the last use, for `#removeUnused`.
        await utimes(path, new Date(), new Date());
        return cached;
      }
      const bytes = await download();
      const temporaryPath = `${path}.${randomUUID()}`;
      await mkdir(this.#folder, { recursive: true });
      await this.#removeUnused();
      await writeFile(temporaryPath, [sha256Hex(bytes), bytes]);
      await rename(temporaryPath, path);
      return bytes;
    } catch (error) {
      throw translateFileError(error, this.#folder);
    }
  }

  /** The cache folder for a Git clone. It expires like any other entry. */
  async folderFor(key: string): Promise<string> {
    const path = join(this.#folder, `${sha256Hex(key)}.d`);
    await utimes(path, new Date(), new Date()).catch(() => undefined);
    return path;
  }

  async #removeUnused(): Promise<void> {
    await Promise.allSettled(
      (await readdir(this.#folder)).map(async (name) => {
        const path = join(this.#folder, name);
        if (Date.now() - (await stat(path)).mtimeMs > UNUSED_MS_MAX) {
          await rm(path, { recursive: true });
        }
      }),
    );
  }
}
