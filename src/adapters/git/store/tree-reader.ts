import { LRUCache } from "lru-cache";
import type { TreeEntry } from "../../../core/manifests/files/source-tree.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import { DamagedStoreError } from "./errors.ts";
import { isTree, parseGitTree, type StoredEntry } from "./git-tree.ts";
import type { ObjectStore } from "./object-store.ts";

/** The most files in one listing. */
const FILES_MAX = 500_000;
/**
 * The most folders in one listing. A tree can reference one subtree many times, so a few small
 * trees could expand almost without limit.
 */
const FOLDERS_MAX = 100_000;
const DEPTH_MAX = 200;
/** The most tree entries that are cached, over all folders. */
const CACHED_ENTRIES_MAX = 400_000;
const CACHED_LISTINGS_MAX = 4;
/** The most versions of one folder that are cached. Otherwise each commit would add to the cache until it is full. */
const CACHED_VERSIONS_MAX = 16;

interface FolderEntry {
  readonly name: string;
  /** The name's raw bytes as latin1. */
  readonly storedName?: string;
  readonly kind: TreeEntry["kind"] | "folder";
  readonly oid: string;
}

interface Folder {
  /** The folder's path with a trailing slash, or empty for the root. */
  readonly prefix: string;
  readonly oid: string;
  readonly depth: number;
}

/** Lists the folders of Git trees; equal trees are read once. */
export class TreeReader {
  readonly #store: ObjectStore;
  readonly #onSuperseded: (oid: string) => void;
  readonly #entriesByTreeId = new LRUCache<string, readonly FolderEntry[]>({
    maxSize: CACHED_ENTRIES_MAX,
    sizeCalculation: (entries) => entries.length + 1,
  });
  readonly #recursiveListings = new LRUCache<string, readonly TreeEntry[]>({
    max: CACHED_LISTINGS_MAX,
  });

  /**
   * The ids of the trees last read at each path, latest first. The next version of a tree reuses the
   * unchanged entries, which saves validation and memory.
   */
  readonly #versionsByPath = new LRUCache<string, readonly string[]>({
    maxSize: FOLDERS_MAX,
    sizeCalculation: () => 1,
  });

  /** @param onSuperseded Called for each entry of a dropped version that the latest one does not have. */
  constructor(store: ObjectStore, onSuperseded: (oid: string) => void) {
    this.#store = store;
    this.#onSuperseded = onSuperseded;
  }

  /** The entry at `path` (`.` is the root), or `undefined`. Symlinks are not followed. */
  async find(root: string, path: string): Promise<FolderEntry | undefined> {
    let found: FolderEntry | undefined = { name: "", kind: "folder", oid: root };
    let prefix = "";
    for (const name of path.split("/").filter((part) => part !== "" && part !== ".")) {
      if (found?.kind !== "folder") return undefined;
      const entries = await this.#readFolder({ prefix, oid: found.oid, depth: 0 });
      found = entries.find((entry) => entry.name === name);
      prefix += `${name}/`;
    }
    return found;
  }

  /**
   * All files, symlinks and submodules below a tree. It throws instead of returning a partial list,
   * because the Kubernetes objects in the omitted files would be pruned.
   *
   * @throws {SourceError} `too-large` for more than 500,000 files, 100,000 folders or a depth
   * over 200; `unsupported` for an unknown mode, or a name that is not UTF-8 or that Git forbids.
   */
  async list(tree: { readonly oid: string; readonly path: string }): Promise<readonly TreeEntry[]> {
    const prefix = tree.path === "." || tree.path === "" ? "" : `${tree.path}/`;
    const key = `${tree.oid} ${prefix}`;
    const cached = this.#recursiveListings.get(key);
    if (cached !== undefined) return cached;
    const entries = await this.#walk({ prefix, oid: tree.oid, depth: 0 });
    this.#recursiveListings.set(key, entries);
    return entries;
  }

  async #walk(start: Folder): Promise<readonly TreeEntry[]> {
    const found: TreeEntry[] = [];
    const pendingFolders: Folder[] = [start];
    for (let visitedCount = 0; pendingFolders.length > 0; visitedCount += 1) {
      const folder = pendingFolders.pop() ?? start;
      if (visitedCount === FOLDERS_MAX || folder.depth > DEPTH_MAX) {
        throw new SourceError(
          "too-large",
          `the tree has more than ${FOLDERS_MAX} folders or is deeper than ${DEPTH_MAX}, at ${folder.prefix.slice(0, 200)}`,
        );
      }
      // Most folders are unchanged, and awaiting each of them would cost more than listing it.
      const entries = this.#entriesByTreeId.get(folder.oid) ?? (await this.#readFolder(folder));
      for (const { kind, name, oid } of entries) {
        const path = `${folder.prefix}${name}`;
        if (kind === "folder") {
          pendingFolders.push({ prefix: `${path}/`, oid, depth: folder.depth + 1 });
        } else found.push({ path, kind, oid });
      }
      if (found.length > FILES_MAX) {
        throw new SourceError("too-large", `the tree has more than ${FILES_MAX} files`);
      }
    }
    return found;
  }

  async #readFolder(folder: Folder): Promise<readonly FolderEntry[]> {
    const cached = this.#entriesByTreeId.get(folder.oid);
    if (cached !== undefined) return cached;
    const storedEntries = parseGitTree(await this.#store.read(folder.oid, "tree"));
    if (storedEntries === undefined) {
      throw new DamagedStoreError(`tree ${folder.oid} does not parse`);
    }
    const versions = this.#versionsByPath.get(folder.prefix) ?? [];
    const previousEntries = this.#entriesByTreeId.peek(versions[0] ?? "") ?? [];
    const entries = storedEntries.map(
      (entry, index) =>
        // An added or removed file shifts the later entries, so also try the same position counted
        // from the end.
        reuseIfUnchanged(previousEntries[index], entry) ??
        reuseIfUnchanged(previousEntries.at(index - storedEntries.length), entry) ??
        toFolderEntry(entry, folder.prefix),
    );
    const newVersions = [...new Set([folder.oid, ...versions])];
    for (const oid of newVersions.splice(CACHED_VERSIONS_MAX)) this.#drop(oid, entries);
    this.#versionsByPath.set(folder.prefix, newVersions);
    this.#entriesByTreeId.set(folder.oid, entries);
    return entries;
  }

  #drop(treeId: string, latestEntries: readonly FolderEntry[]): void {
    const kept = new Set(latestEntries.map(({ oid }) => oid));
    for (const { oid } of this.#entriesByTreeId.peek(treeId) ?? []) {
      if (!kept.has(oid)) this.#onSuperseded(oid);
    }
    this.#entriesByTreeId.delete(treeId);
  }
}

function reuseIfUnchanged(
  cached: FolderEntry | undefined,
  entry: StoredEntry,
): FolderEntry | undefined {
  const isSame =
    cached?.oid === entry.oid &&
    cached.storedName === entry.name &&
    cached.kind === kindOf(entry, cached.name);
  return isSame ? cached : undefined;
}

function toFolderEntry(entry: StoredEntry, prefix: string): FolderEntry {
  const bytes = Buffer.from(entry.name, "latin1");
  const name = bytes.toString("utf8");
  const isSegment = name !== "" && name !== "." && name !== ".." && !name.includes("/");
  if (!isSegment || name.toLowerCase() === ".git" || !bytes.equals(Buffer.from(name, "utf8"))) {
    throw new SourceError(
      "unsupported",
      `${prefix}${name}: the file name is not UTF-8 or is forbidden by Git; rename it`,
    );
  }
  return { name, storedName: entry.name, kind: kindOf(entry, `${prefix}${name}`), oid: entry.oid };
}

function kindOf(entry: StoredEntry, path: string): FolderEntry["kind"] {
  if (isTree(entry)) return "folder";
  if (entry.mode.startsWith("100")) return "file";
  if (entry.mode === "120000") return "symlink";
  if (entry.mode === "160000") return "submodule";
  throw new SourceError("unsupported", `${path}: a tree entry of unknown mode ${entry.mode}`);
}
