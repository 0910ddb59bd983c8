import { existsSync, type Stats } from "node:fs";
import { lstat, readdir, readFile, readlink } from "node:fs/promises";
import { join, posix } from "node:path";
import pLimit from "p-limit";
import { SourceError } from "../../core/base/errors.ts";
import { findIgnored } from "../../core/manifest/files/selection.ts";
import { isWithin, plainFolder, type TreeEntry } from "../../core/manifest/files/source-tree.ts";
import { sha256Hex } from "../digest/digests.ts";

const READS_MAX = 16;
const SKIPPED_FOLDERS: ReadonlySet<string> = new Set([".git", "node_modules"]);

/** The texts of the `.gitignore` files above a path, by folder. */
type IgnoreFiles = ReadonlyMap<string, string>;

/** Lists a working tree as Git would store it. An entry's id is the SHA-256 of its content. */
export class FolderTree {
  readonly #root: string;
  readonly #stackPath: string;
  readonly #limit = pLimit(READS_MAX);
  readonly #entries = new Map<string, TreeEntry>();

  constructor(root: string, stackPath: string) {
    this.#root = root;
    this.#stackPath = plainFolder(stackPath);
  }

  async listStack(): Promise<readonly TreeEntry[]> {
    if (!existsSync(join(this.#root, this.#stackPath))) {
      const message = `${this.#root} has no folder or file ${this.#stackPath}: check source.path of the stack`;
      throw new SourceError("not-found", message);
    }
    return await this.#list(this.#stackPath, new Map());
  }

  /** Outside the stack's path, folders that Git ignores are skipped: build output can be very large. */
  async listRepository(): Promise<readonly TreeEntry[]> {
    return await this.#list(".", new Map());
  }

  entryOf(oid: string): TreeEntry | undefined {
    return this.#entries.get(oid);
  }

  async #list(path: string, ignoreFiles: IgnoreFiles): Promise<readonly TreeEntry[]> {
    const file = join(this.#root, path);
    return await readingFile(file, async () => {
      const stats = await lstat(file);
      if (path === "." || stats.isDirectory()) return await this.#listFolder(path, ignoreFiles);
      if (!stats.isFile() && !stats.isSymbolicLink()) return [];
      const oid = await this.#limit(async () => sha256Hex(await contentOf(file, stats)));
      const entry: TreeEntry = { path, kind: stats.isFile() ? "file" : "symlink", oid };
      this.#entries.set(oid, entry);
      return [entry];
    });
  }

  async #listFolder(path: string, above: IgnoreFiles): Promise<readonly TreeEntry[]> {
    const isOutside = !isWithin(path, this.#stackPath) && !isWithin(this.#stackPath, path);
    if (isOutside && findIgnored(above)(path, true)) return [];
    const names = (await readdir(join(this.#root, path))).toSorted();
    if (path !== "." && (await this.#isSubmodule(path, names))) {
      return [{ path, kind: "submodule", oid: sha256Hex(path) }];
    }
    const ignoreFiles = names.includes(".gitignore")
      ? new Map([...above, [path, await readFile(join(this.#root, path, ".gitignore"), "utf8")]])
      : above;
    const lists = names
      .filter((name) => !SKIPPED_FOLDERS.has(name))
      .map(async (name) => this.#list(posix.join(path, name), ignoreFiles));
    return (await Promise.all(lists)).flat();
  }

  /** A submodule that is not checked out is an empty folder, which only `.gitmodules` identifies. */
  async #isSubmodule(path: string, names: readonly string[]): Promise<boolean> {
    if (names.length > 0) return names.includes(".git");
    const file = join(this.#root, ".gitmodules");
    const lines = existsSync(file) ? (await readFile(file, "utf8")).split("\n") : [];
    return lines.some((line) => line.trim() === `path = ${path}`);
  }
}

/** Turns an error of the file system into one that names the file. */
export async function readingFile<Result>(
  file: string,
  read: () => Promise<Result>,
): Promise<Result> {
  try {
    return await read();
  } catch (error) {
    if (!(error instanceof Error && "syscall" in error && "code" in error)) throw error;
    throw new SourceError("unsupported", `cannot read ${file} (${String(error.code)})`, error);
  }
}

/** A file over the size limit is never read, so its name and size identify it. */
async function contentOf(file: string, stats: Stats): Promise<Uint8Array | string> {
  if (stats.isSymbolicLink()) return await readlink(file);
  return stats.size > FILE_BYTES_MAX ? `${file}\0${stats.size}` : await readFile(file);
}

const MIB = 1024 * 1024;
const FILE_BYTES_MAX: number = 128 * MIB;
const EDITABLE_BYTES_MAX = 4 * MIB;

/** @throws {SourceError} `too-large` over the limit. */
export function checkFileSize(sizeBytes: number, bytesMax: number = FILE_BYTES_MAX): void {
  if (sizeBytes <= bytesMax) return;
  throw new SourceError("too-large", `the file is larger than ${bytesMax / MIB} MiB`);
}

/**
 * Text that encodes back to the same bytes, byte order mark included.
 *
 * @throws {SourceError} `too-large` over 4 MiB, `unsupported` for bytes that are not UTF-8.
 */
export function editableText(bytes: Uint8Array): string {
  checkFileSize(bytes.length, EDITABLE_BYTES_MAX);
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch (error) {
    throw new SourceError("unsupported", "the file is not UTF-8 text", error);
  }
}
