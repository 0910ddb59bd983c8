import { posix } from "node:path";
import { ancestorsOf, folderOf, isWithin } from "../../../core/manifests/files/source-tree.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { memoize } from "../../../core/model/base/memoize.ts";
import type { RenderEntry } from "../../../ports/renderer.ts";
import type { SourcePort } from "../../../ports/source-port.ts";

/** The most symlinks that one path may go through, as on Linux. */
const LINKS_MAX = 40;

export interface TreeFile {
  /** Names the file in messages. */
  readonly path: string;
  /** An id that changes whenever the content does. */
  readonly id: string;
  readonly read: () => Promise<Buffer>;
}

export interface ResolvedTreePath {
  /** The path with all symlinks resolved. */
  readonly path: string;
  /** The file, or `undefined` for a folder. */
  readonly file: TreeFile | undefined;
  /** The symlinks that the path goes through, each with its final target. */
  readonly links: ReadonlyMap<string, string>;
}

interface PathLookup {
  readonly where: string;
  readonly requestedPath: string;
  readonly links: Map<string, string>;
  symlinkCount: number;
}

type Blobs = Pick<SourcePort, "readBytes">;

interface Index {
  readonly root: string;
  readonly entriesByPath: ReadonlyMap<string, RenderEntry>;
  readonly namesByFolder: ReadonlyMap<string, ReadonlySet<string>>;
}

function indexEntries(entries: readonly RenderEntry[]): Index {
  const namesByFolder = new Map<string, Set<string>>();
  for (const entry of entries) {
    for (let path = entry.path; path !== "."; path = folderOf(path)) {
      const names = namesByFolder.get(folderOf(path));
      namesByFolder.set(folderOf(path), (names ?? new Set<string>()).add(posix.basename(path)));
      if (names !== undefined) break;
    }
  }
  const entriesByPath = new Map(entries.map((entry) => [entry.path, entry]));
  return { root: ".", entriesByPath, namesByFolder };
}

const EMPTY_INDEX = indexEntries([]);

/** One commit as a read-only file system that no path or symlink can leave. */
export class CommitFileSystem {
  /** All renders of a commit share one index. */
  static readonly #indexOf = memoize(indexEntries);
  /**
   * The files and missing paths that were looked up, and the folders that were listed. A change to
   * any of them can change the render.
   */
  readonly accessedPaths = new Set<string>();
  readonly #blobs: Blobs;
  /** The commit's index, after those of the submodules that paths have entered, innermost first. */
  readonly #indexes: Index[];

  constructor(entries: readonly RenderEntry[], blobs: Blobs) {
    this.#indexes = [CommitFileSystem.#indexOf(entries)];
    this.#blobs = blobs;
  }

  /** Opens the submodules on the way to a folder, which `namesIn` and relative paths rely on. */
  async enter(folder: string, where: string): Promise<void> {
    const lookup = { where, requestedPath: folder };
    for (const path of [folder, ...ancestorsOf(folder)].toReversed()) {
      await this.#enter(path, lookup);
    }
  }

  namesIn(folder: string): readonly string[] {
    this.accessedPaths.add(folder);
    return [...(this.#indexAt(folder).namesByFolder.get(folder) ?? [])];
  }

  /**
   * Resolves a path relative to `folder`. Returns `undefined` if it does not exist.
   *
   * @throws {RenderError} if the path leaves the repository, loops, or enters an unreadable submodule.
   */
  async find(
    folder: string,
    requestedPath: string,
    where: string,
  ): Promise<ResolvedTreePath | undefined> {
    await this.enter(folder, where);
    const links = new Map<string, string>();
    const lookup = { where, requestedPath, links, symlinkCount: 0 };
    const path = await this.#walk(folder, posix.normalize(requestedPath), lookup);
    if (path === undefined) return undefined;
    const entry = this.#indexAt(path).entriesByPath.get(path);
    const file = entry && { path, id: entry.oid, read: async () => this.#read(entry) };
    return { path, file, links };
  }

  /** Like `find`, for a path that must exist. */
  async get(folder: string, requestedPath: string, where: string): Promise<ResolvedTreePath> {
    const found = await this.find(folder, requestedPath, where);
    if (found === undefined) throw invalidPathError({ where, requestedPath }, "does not exist");
    return found;
  }

  async getFile(folder: string, requestedPath: string, where: string): Promise<TreeFile> {
    const { file } = await this.get(folder, requestedPath, where);
    if (file === undefined) {
      throw invalidPathError({ where, requestedPath }, "is a folder, not a file");
    }
    return file;
  }

  #indexAt(path: string): Index {
    return this.#indexes.find(({ root }) => isWithin(path, root)) ?? EMPTY_INDEX;
  }

  /** Opens the submodule at a path, if there is one, and returns the index that has the path. */
  async #enter(path: string, lookup: Pick<PathLookup, "where" | "requestedPath">): Promise<Index> {
    const link = this.#indexAt(path).entriesByPath.get(path);
    if (link?.kind !== "submodule") return this.#indexAt(path);
    this.accessedPaths.add(path);
    if (link.list === undefined) {
      throw invalidPathError(lookup, "is in a Git submodule, which needs source.submodules");
    }
    const entries = await link.list();
    // Another lookup may have opened it meanwhile.
    if (this.#indexAt(path).root !== path) {
      this.#indexes.unshift({ ...CommitFileSystem.#indexOf(entries), root: path });
    }
    return this.#indexAt(path);
  }

  async #read({ oid, read }: RenderEntry): Promise<Buffer> {
    const bytes = await (read?.() ?? this.#blobs.readBytes(oid));
    return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  async #walk(folder: string, relative: string, lookup: PathLookup): Promise<string | undefined> {
    if (relative.startsWith("/")) throw invalidPathError(lookup, "leaves the repository");
    let path = folder;
    for (const name of relative.split("/")) {
      path = posix.join(path, name);
      if (path === "..") throw invalidPathError(lookup, "leaves the repository");
      const { entriesByPath, namesByFolder } = await this.#enter(path, lookup);
      const entry = entriesByPath.get(path);
      if (!namesByFolder.has(path)) this.accessedPaths.add(path);
      if (entry === undefined && !namesByFolder.has(path)) return undefined;
      if (entry?.kind !== "symlink") continue;
      lookup.symlinkCount += 1;
      if (lookup.symlinkCount > LINKS_MAX) throw invalidPathError(lookup, "is a symlink loop");
      const target = await this.#walk(folderOf(path), String(await this.#read(entry)), lookup);
      if (target === undefined) return undefined;
      lookup.links.set(path, target);
      path = target;
    }
    return path;
  }
}

function invalidPathError(
  { where, requestedPath }: Pick<PathLookup, "where" | "requestedPath">,
  reason: string,
): RenderError {
  const what = `${JSON.stringify(requestedPath.slice(0, 200))} ${reason}`;
  return new RenderError({ where, what, expected: "a path to something in the repository" });
}
