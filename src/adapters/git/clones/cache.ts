import { dirname, join } from "node:path";
import { CloneFolder, listOrEmpty } from "./folder.ts";
import { CloneLimitError } from "./limit-error.ts";
import type { WatchMemory } from "./pack-writer.ts";

export const DISK_VARIABLE = "LOCKSTEP_CLONE_DISK_MIB";

const MIB = 2 ** 20;
const DEFAULT_DISK_MIB = 10_240;
/** Small downloads may exceed the limit by this share, so that a full cache does not stop every stack. */
const SMALL_DOWNLOAD_SHARE = 0.1;
const SMALL_DOWNLOAD_BYTES_MAX = 4 * MIB;
const CLONE_NAME = /^[0-9a-f]{20}$/;

/** The disk space of a pack that is arriving. */
interface Download extends Disposable {
  /** @throws {CloneLimitError} */
  readonly add: (bytes: number) => void;
}

/**
 * The clones of one process, within one limit on their total size. Kubernetes evicts a pod whose
 * `emptyDir` outgrows its `sizeLimit`, and no write fails before that.
 */
export class CloneCache {
  readonly watchMemory: WatchMemory | undefined;
  readonly #bytesMax: number;
  readonly #folders = new Map<string, CloneFolder>();
  readonly #downloads = new Set<{ bytes: number }>();

  /** @param options.diskMib The value of `DISK_VARIABLE`. It is ignored unless it is a positive number. */
  constructor(
    options: { readonly diskMib?: string | undefined; readonly watchMemory?: WatchMemory } = {},
  ) {
    const mib = Number(options.diskMib);
    this.#bytesMax = (mib > 0 ? mib : DEFAULT_DISK_MIB) * MIB;
    this.watchMemory = options.watchMemory;
  }

  /** The clones beside it count too, because an earlier process may have left them. */
  folderAt(gitdir: string): CloneFolder {
    const known = this.#folders.get(gitdir);
    if (known !== undefined) return known;
    for (const name of listOrEmpty(dirname(gitdir)).filter((each) => CLONE_NAME.test(each))) {
      const path = join(dirname(gitdir), name);
      if (!this.#folders.has(path)) this.#folders.set(path, new CloneFolder(path));
    }
    const folder = new CloneFolder(gitdir);
    this.#folders.set(gitdir, folder);
    return folder;
  }

  /** Deletes a clone unless a ref has it open. */
  removeIfUnused(gitdir: string): void {
    const folder = this.#folders.get(gitdir);
    if (folder === undefined || folder.users.size > 0) return;
    this.#folders.delete(gitdir);
    try {
      folder.clear();
    } catch {
      // The folder is only a cache, so a failure must not stop the agent.
    }
  }

  /** @param url The repository, for messages. */
  startDownload(folder: CloneFolder, url: string): Download {
    const download = { bytes: 0 };
    this.#downloads.add(download);
    let hasMadeRoom = false;
    return {
      add: (bytes) => {
        download.bytes += bytes;
        if (this.#fits(download.bytes)) return;
        if (!hasMadeRoom) this.#makeRoom();
        hasMadeRoom = true;
        if (!this.#fits(download.bytes)) throw this.#limitError(url, folder, download.bytes);
      },
      [Symbol.dispose]: () => void this.#downloads.delete(download),
    };
  }

  /** If several downloads are too large together, only the largest fails. */
  #fits(downloadBytes: number): boolean {
    const downloads = Array.from(this.#downloads, ({ bytes }) => bytes);
    const isLargest = downloads.every((bytes) => bytes <= downloadBytes);
    const incomingBytes = isLargest ? downloads.reduce((a, b) => a + b) : downloadBytes;
    const share = downloadBytes > SMALL_DOWNLOAD_BYTES_MAX ? 1 : 1 + SMALL_DOWNLOAD_SHARE;
    return this.#storedBytes() + incomingBytes <= this.#bytesMax * share;
  }

  #storedBytes(): number {
    let sum = 0;
    for (const { bytes } of this.#folders.values()) sum += bytes;
    return sum;
  }

  #makeRoom(): void {
    for (const [gitdir, folder] of this.#folders) {
      this.removeIfUnused(gitdir);
      folder.measureAgain();
    }
  }

  #limitError(url: string, folder: CloneFolder, downloadBytes: number): CloneLimitError {
    // Unlike `downloadBytes`, this does not depend on the size of the pack's last chunk.
    const freeBytes = this.#bytesMax - this.#storedBytes();
    const [own, others, limit] = [
      folder.bytes + downloadBytes,
      this.#storedBytes() - folder.bytes,
      this.#bytesMax,
    ].map((bytes) => Math.floor(bytes / MIB));
    const share = others === 0 ? "" : `, of which others use ${others} MiB`;
    return new CloneLimitError(
      `${url}: the clone needs more than ${own} MiB, and all clones may use ${limit} MiB${share}; raise ${DISK_VARIABLE} and the size of the work volume, or allow partial clones on the server`,
      folder.bytes > freeBytes,
    );
  }
}
