import { createHash } from "node:crypto";
import { existsSync, type Stats } from "node:fs";
import { lstat, readdir, readFile, readlink, realpath, stat } from "node:fs/promises";
import { dirname, join, posix, relative, sep } from "node:path";
import pLimit from "p-limit";
import { parseGitmodules } from "../../core/config/git/submodules.ts";
import { buildIgnoreMatcher } from "../../core/manifests/files/selection.ts";
import {
  ancestorsOf,
  isWithin,
  normalizeFolder,
  type TreeEntry,
} from "../../core/manifests/files/source-tree.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import type { Parsed } from "../../core/model/base/problem.ts";
import { compareText } from "../../core/model/base/text.ts";
import { WORKING_TREE } from "../../core/plan/policy/confirmation.ts";
import type { LogPort } from "../../ports/log-port.ts";
import type { CommitRelation, LocalPath, SourcePort } from "../../ports/source-port.ts";
import { sha256Hex } from "../digest/digests.ts";
import { resolveExistingFolder } from "./paths.ts";

const CONCURRENT_READS_MAX = 16;
const SKIPPED_FOLDERS: ReadonlySet<string> = new Set([".git", "node_modules"]);

/** The texts of the `.gitignore` files in a path's parent folders, keyed by folder. */
type IgnoreFiles = ReadonlyMap<string, string>;

/**
 * The cached listings and file hashes (blob ids) of working trees. The stacks of one command share
 * the cache, so that each file is hashed once.
 */
export class WorkingTreeCache {
  readonly listings = new Map<string, Promise<readonly TreeEntry[]>>();
  /** The location on disk of each file that was listed. */
  readonly filesByBlobId = new Map<
    string,
    { readonly file: string; readonly isSymlink: boolean }
  >();
  readonly limitConcurrency = pLimit(CONCURRENT_READS_MAX);
  /** Whether files get the ids and the order that they would have in a commit. */
  readonly isLikeCommit: boolean;

  constructor({ isLikeCommit = false } = {}) {
    this.isLikeCommit = isLikeCommit;
  }
}

/**
 * A source that reads a working tree instead of a commit, for `validate` and `plan` of uncommitted
 * changes. Untracked and ignored files are listed too, except in `node_modules` and in ignored
 * folders outside the stack's path. A file's id is a hash of its content.
 */
export class FolderSource implements SourcePort {
  readonly #root: string;
  readonly #stackPath: string;
  readonly #cache: WorkingTreeCache;

  /** `root` is the repository's root folder, and `stackPath` is the stack's path relative to it. */
  constructor(root: string, stackPath = ".", cache = new WorkingTreeCache()) {
    this.#cache = cache;
    this.#root = root;
    this.#stackPath = normalizeFolder(stackPath);
  }

  async findTip(): Promise<string> {
    return Promise.resolve(WORKING_TREE);
  }

  async readTree(): Promise<readonly TreeEntry[]> {
    if (!existsSync(join(this.#root, this.#stackPath))) {
      const message = `${this.#root} has no folder or file ${this.#stackPath}: check source.path of the stack, and name the root folder of its repository`;
      throw new SourceError("not-found", message);
    }
    return await this.#list(this.#stackPath, new Map());
  }

  /**
   * Lists the whole working tree. Ignored folders outside the stack's path are skipped, because
   * build output can be very large.
   */
  async readRepositoryTree(): Promise<readonly TreeEntry[]> {
    return await this.#list(".", new Map());
  }

  async findFile(_commit: string, path: string): Promise<TreeEntry | undefined> {
    if (!existsSync(join(this.#root, path))) return undefined;
    const entries = await this.#list(path, new Map());
    return entries.find((entry) => entry.path === path && entry.kind === "file");
  }

  async readBytes(blob: string): Promise<Uint8Array> {
    const entry = this.#cache.filesByBlobId.get(blob);
    if (entry === undefined) {
      throw new SourceError("not-found", `${this.#root} has no blob ${blob}`);
    }
    const { file, isSymlink } = entry;
    return await withFileErrors(file, async () => {
      if (isSymlink) return await readlink(file, "buffer");
      checkFileSize((await stat(file)).size);
      return await readFile(file);
    });
  }

  async readCommit(): Promise<{ readonly message: string; readonly author: string }> {
    return Promise.resolve({ message: "", author: "" });
  }

  async relate(): Promise<CommitRelation> {
    return Promise.resolve("unknown");
  }

  async close(): Promise<void> {
    return Promise.resolve();
  }

  async #list(path: string, ignoreFiles: IgnoreFiles): Promise<readonly TreeEntry[]> {
    const isInsideStack = isWithin(path, this.#stackPath);
    // Stacks share the cache, but each skips the ignored folders outside its own path. So the key
    // for an ancestor of the stack's folder includes the stack's path. Any other key only needs to
    // say whether `path` is inside the stack's folder.
    const cacheScope =
      !isInsideStack && isWithin(this.#stackPath, path) ? this.#stackPath : isInsideStack;
    const key = JSON.stringify([this.#root, path, cacheScope]);
    const listing = this.#cache.listings.get(key) ?? this.#listUncached(path, ignoreFiles);
    this.#cache.listings.set(key, listing);
    return listing;
  }

  async #listUncached(path: string, ignoreFiles: IgnoreFiles): Promise<readonly TreeEntry[]> {
    const file = join(this.#root, path);
    return await withFileErrors(file, async () => {
      const stats = await lstat(file);
      if (path === "." || stats.isDirectory()) return await this.#listFolder(path, ignoreFiles);
      if (!stats.isFile() && !stats.isSymbolicLink()) return [];
      const oid = await this.#cache.limitConcurrency(async () =>
        (this.#cache.isLikeCommit ? gitBlobIdOf : sha256Hex)(await hashInputOf(file, stats)),
      );
      const entry: TreeEntry = { path, kind: stats.isFile() ? "file" : "symlink", oid };
      this.#cache.filesByBlobId.set(oid, { file, isSymlink: !stats.isFile() });
      return [entry];
    });
  }

  async #listFolder(path: string, parentIgnoreFiles: IgnoreFiles): Promise<readonly TreeEntry[]> {
    const isOutsideStack = !isWithin(path, this.#stackPath) && !isWithin(this.#stackPath, path);
    if (isOutsideStack && buildIgnoreMatcher(parentIgnoreFiles)(path, true)) return [];
    const names = (await readdir(join(this.#root, path))).toSorted();
    const entries = await this.#listNames(path, names, parentIgnoreFiles);
    if (path === "." || !(await this.#isSubmodule(path, names))) return entries;
    const oid = sha256Hex(JSON.stringify([path, entries]));
    return [{ path, kind: "submodule", oid, checkedOut: entries }];
  }

  async #listNames(
    path: string,
    names: readonly string[],
    parentIgnoreFiles: IgnoreFiles,
  ): Promise<readonly TreeEntry[]> {
    const ignoreFiles = names.includes(".gitignore")
      ? new Map([
          ...parentIgnoreFiles,
          [path, await readFile(join(this.#root, path, ".gitignore"), "utf8")],
        ])
      : parentIgnoreFiles;
    const lists = names
      .filter((name) => !SKIPPED_FOLDERS.has(name))
      .map(async (name) => this.#list(posix.join(path, name), ignoreFiles));
    const entries = await Promise.all(lists);
    return this.#cache.isLikeCommit ? orderAsInCommit(path, entries) : entries.flat();
  }

  /**
   * Whether a folder is a submodule. A submodule that is not checked out is an empty folder, which
   * only `.gitmodules` identifies.
   */
  async #isSubmodule(path: string, names: readonly string[]): Promise<boolean> {
    if (names.length > 0) return names.includes(".git");
    for (const folder of ancestorsOf(path)) {
      const file = join(this.#root, folder, ".gitmodules");
      const text = existsSync(file) ? await readFile(file, "utf8") : "";
      if (parseGitmodules(text).has(posix.relative(folder, path))) return true;
    }
    return false;
  }
}

/** As a commit's tree is read: the folder's own files, then its subfolders in reverse. */
function orderAsInCommit(
  folder: string,
  lists: readonly (readonly TreeEntry[])[],
): readonly TreeEntry[] {
  const files = lists.filter(([first]) => posix.dirname(first?.path ?? "") === folder);
  const subfolders = lists
    .filter(([first]) => posix.dirname(first?.path ?? "") !== folder)
    .toSorted(([a], [b]) => compareText(b?.path ?? "", a?.path ?? ""));
  return [...files, ...subfolders].flat();
}

/** Runs `read`, and turns a file system error into a `SourceError` that names the file. */
async function withFileErrors<Result>(file: string, read: () => Promise<Result>): Promise<Result> {
  try {
    return await read();
  } catch (error) {
    if (!(error instanceof Error && "syscall" in error && "code" in error)) throw error;
    throw new SourceError("unsupported", `cannot read ${file} (${String(error.code)})`, error);
  }
}

/**
 * The data to hash for a file's id. A file over the size limit is never read, so its path and size
 * are hashed instead of its content.
 */
async function hashInputOf(file: string, stats: Stats): Promise<Uint8Array | string> {
  if (stats.isSymbolicLink()) return await readlink(file);
  return stats.size > FILE_BYTES_MAX ? `${file}\0${stats.size}` : await readFile(file);
}

const MIB = 1024 * 1024;
const FILE_BYTES_MAX: number = 128 * MIB;

/** @throws {SourceError} `too-large` */
export function checkFileSize(sizeBytes: number): void {
  if (sizeBytes <= FILE_BYTES_MAX) return;
  throw new SourceError("too-large", `the file is larger than ${FILE_BYTES_MAX / MIB} MiB`);
}

/** Opens a folder or file from the command line as a source. */
export async function openFolder(argument: string): Promise<Parsed<LocalPath>> {
  const isFile = existsSync(argument) && (await stat(argument)).isFile();
  const found = await resolveExistingFolder(isFile ? dirname(argument) : argument);
  if (!found.ok) return found;
  const resolved = await realpath(argument);
  const folder = isFile ? dirname(resolved) : resolved;
  const gitRoot = findGitRoot(folder);
  const root = gitRoot ?? folder;
  function argumentPathIn(ancestor: string): string {
    return normalizeFolder(relative(ancestor, resolved).replaceAll(sep, "/"));
  }
  const cache = new WorkingTreeCache();
  function open(stackPath: string | undefined): ReturnType<LocalPath["open"]> {
    const isWholeStack = isFile || stackPath === undefined;
    const path = isWholeStack ? argumentPathIn(root) : stackPath;
    const sourceRoot =
      isWholeStack || normalizeFolder(path) === argumentPathIn(root)
        ? root
        : (findFolderWith(path, resolved, gitRoot) ?? resolved);
    return {
      source: new FolderSource(sourceRoot, path, cache),
      path,
      ...(!isWholeStack && sourceRoot !== resolved && { subfolder: argumentPathIn(sourceRoot) }),
      openChild: (childPath) => new FolderSource(sourceRoot, childPath, cache),
    };
  }
  return { ok: true, value: { isFile, open } };
}

/**
 * The folder or its nearest ancestor, up to `top`, that contains the path. The root of the file system
 * counts only if the folder is in that path, because `root`, `dev` and `etc` exist there on any machine.
 */
function findFolderWith(path: string, folder: string, top: string | undefined): string | undefined {
  for (let ancestor = folder; ; ancestor = dirname(ancestor)) {
    const isLast = dirname(ancestor) === ancestor;
    const found = join(ancestor, path);
    const isChance = isLast && top === undefined && relative(found, folder).startsWith("..");
    if (!isChance && existsSync(found)) return ancestor;
    if (isLast || ancestor === top) return undefined;
  }
}

/**
 * The root of the Git working tree that contains the folder. A source is opened at this root,
 * because symlinks and kustomize bases may point anywhere in the working tree.
 */
export function findGitRoot(folder: string): string | undefined {
  if (existsSync(join(folder, ".git"))) return folder;
  return dirname(folder) === folder ? undefined : findGitRoot(dirname(folder));
}

const GIT_ID_LENGTH = 40;

function gitBlobIdOf(content: Uint8Array | string): string {
  const header = `blob ${Buffer.byteLength(content)}\0`;
  return createHash("sha1").update(header).update(content).digest("hex");
}

/**
 * Combines a working tree with its repository (`source`). The working tree serves as the tip. It is
 * listed like a commit, so that an unchanged chart is not planned as an upgrade.
 */
export function overlayFolder(source: SourcePort, root: string, stackPath: string): SourcePort {
  const cache = new WorkingTreeCache({ isLikeCommit: true });
  const folder = new FolderSource(root, stackPath, cache);
  function sourceFor(commit: string): SourcePort {
    return /^[0-9a-f]+$/.test(commit) && commit.length === GIT_ID_LENGTH ? source : folder;
  }
  return {
    findTip: async () => folder.findTip(),
    // A working tree can be checked without access to its server.
    findDefaultBranch: async () =>
      source.findDefaultBranch?.().catch((error: unknown) => {
        if (error instanceof SourceError) return undefined;
        throw error;
      }),
    readTree: async (id) => sourceFor(id).readTree(id),
    readRepositoryTree: async (id) => sourceFor(id).readRepositoryTree(id),
    findFile: async (id, path) => sourceFor(id).findFile(id, path),
    readBytes: async (blob) => (cache.filesByBlobId.has(blob) ? folder : source).readBytes(blob),
    readCommit: async (id) => sourceFor(id).readCommit(id),
    relate: async (id, other) =>
      sourceFor(id) === source && sourceFor(other) === source
        ? source.relate(id, other)
        : "unknown",
    async close() {
      await Promise.all([source.close(), folder.close()]);
    },
  };
}

/** Kustomizations and Helm charts may refer to files outside the stack's folder. */
const KUSTOMIZATION_OR_CHART = /(?:^|\/)(?:kustomization\.ya?ml|Kustomization|Chart\.yaml)$/;

/**
 * Opens a working tree as a repository with one commit, whose id is a hash of the content. Applied
 * objects record that id, so a later edit of a file is rolled out as a new revision instead of
 * being treated as drift.
 */
export function openFolderAsCommit(
  root: string,
  path: string,
  cache?: WorkingTreeCache,
): SourcePort {
  const folder = new FolderSource(root, path, cache);
  let tip: Promise<string> | undefined;
  async function findTip(): Promise<string> {
    tip ??= contentHashOf(folder);
    return tip;
  }
  async function folderAt(commit: string): Promise<FolderSource> {
    if (commit === (await findTip())) return folder;
    throw new SourceError("lost-commit", `${root}: a folder has no earlier commits`);
  }
  return {
    findTip,
    readTree: async (commit) => (await folderAt(commit)).readTree(),
    readRepositoryTree: async (commit) => (await folderAt(commit)).readRepositoryTree(),
    findFile: async (commit, file) => (await folderAt(commit)).findFile(commit, file),
    readCommit: async (commit) => (await folderAt(commit)).readCommit(),
    readBytes: async (blob) => folder.readBytes(blob),
    relate: async (commit, other) => {
      if (commit === other) return "same";
      // Any other id counts as an earlier state of the folder.
      return other === (await findTip()) ? "ancestor" : "unknown";
    },
    close: async () => folder.close(),
  };
}

async function contentHashOf(folder: FolderSource): Promise<string> {
  const stackEntries = await folder.readTree();
  const mayReadOutsideFolder = stackEntries.some(
    ({ kind, path }) => kind === "symlink" || KUSTOMIZATION_OR_CHART.test(path),
  );
  const entries = mayReadOutsideFolder ? await folder.readRepositoryTree() : stackEntries;
  return sha256Hex(JSON.stringify(entries)).slice(0, GIT_ID_LENGTH);
}

/**
 * Lowers `lost-commit` warnings to debug level. They are expected for a folder, which has no
 * earlier revisions.
 */
export function withoutLostCommitWarnings(log: LogPort): LogPort {
  return {
    ...log,
    warn: (message, fields) =>
      log[fields?.["code"] === "lost-commit" ? "debug" : "warn"](message, fields),
  };
}
