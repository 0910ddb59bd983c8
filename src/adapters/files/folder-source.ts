import { existsSync } from "node:fs";
import { readFile, readlink, realpath, stat } from "node:fs/promises";
import { dirname, join, relative, sep } from "node:path";
import { SourceError } from "../../core/base/errors.ts";
import type { Parsed } from "../../core/base/problem.ts";
import { plainFolder, type TreeEntry } from "../../core/manifest/files/source-tree.ts";
import type { LogPort } from "../../ports/log-port.ts";
import type { LocalPath, Relation, SourcePort } from "../../ports/source-port.ts";
import { sha256Hex } from "../digest/digests.ts";
import { checkFileSize, editableText, FolderTree, readingFile } from "./folder-tree.ts";
import { findFolder } from "./paths.ts";

/** A working tree as it is now, in place of a commit: for `validate` and `plan` before anything is committed. */
export class FolderSource implements SourcePort {
  readonly #root: string;
  readonly #tree: FolderTree;

  /** `root` stands for the repository's root, and `path` is the stack's path in it. */
  constructor(root: string, path = ".") {
    this.#root = root;
    this.#tree = new FolderTree(root, path);
  }

  async findTip(): Promise<string> {
    return Promise.resolve("working-tree");
  }

  async readTree(): Promise<readonly TreeEntry[]> {
    return await this.#tree.listStack();
  }

  async readRepositoryTree(): Promise<readonly TreeEntry[]> {
    return await this.#tree.listRepository();
  }

  async readBytes(blob: string): Promise<Uint8Array> {
    const entry = this.#tree.entryOf(blob);
    if (entry === undefined) {
      throw new SourceError("not-found", `${this.#root} has no blob ${blob}`);
    }
    const file = join(this.#root, entry.path);
    return await readingFile(file, async () => {
      if (entry.kind === "symlink") return await readlink(file, "buffer");
      checkFileSize((await stat(file)).size);
      return await readFile(file);
    });
  }

  async readText(blob: string): Promise<string> {
    return editableText(await this.readBytes(blob));
  }

  async readCommit(): Promise<{ readonly message: string; readonly author: string }> {
    return Promise.resolve({ message: "", author: "" });
  }

  async relate(): Promise<Relation> {
    return Promise.resolve("unknown");
  }

  watch(): () => void {
    return () => undefined;
  }

  async close(): Promise<void> {
    return Promise.resolve();
  }
}

/** A folder or file named on the command line, in place of a repository. */
export async function openFolder(written: string): Promise<Parsed<LocalPath>> {
  const isFile = existsSync(written) && (await stat(written)).isFile();
  const found = await findFolder(isFile ? dirname(written) : written);
  if (!found.ok) return found;
  const named = await realpath(written);
  const folder = isFile ? dirname(named) : named;
  const root = findWorkTree(folder) ?? folder;
  const path = plainFolder(relative(root, named).replaceAll(sep, "/"));
  function open(stackPath: string | undefined): ReturnType<LocalPath["open"]> {
    return isFile || stackPath === undefined || plainFolder(stackPath) === path
      ? { source: new FolderSource(root, path), path }
      : { source: new FolderSource(named, stackPath), path: stackPath };
  }
  return { ok: true, value: { isFile, open } };
}

/** Symlinks and kustomize bases may point anywhere in the enclosing repository. */
export function findWorkTree(folder: string): string | undefined {
  if (existsSync(join(folder, ".git"))) return folder;
  return dirname(folder) === folder ? undefined : findWorkTree(dirname(folder));
}

/** Git's object ids; those of a folder's files are longer. */
const GIT_ID_LENGTH = 40;

/** A folder of the working tree in place of the branch's tip; what earlier commits said is still the source's to tell. */
export function layFolderOver(source: SourcePort, folder: SourcePort): SourcePort {
  function sideOf(id: string): SourcePort {
    return /^[0-9a-f]+$/.test(id) && id.length === GIT_ID_LENGTH ? source : folder;
  }
  return {
    findTip: async () => folder.findTip(),
    readTree: async (id) => sideOf(id).readTree(id),
    readRepositoryTree: async (id) => sideOf(id).readRepositoryTree(id),
    readBytes: async (blob) => sideOf(blob).readBytes(blob),
    readText: async (blob) => sideOf(blob).readText(blob),
    readCommit: async (id) => sideOf(id).readCommit(id),
    relate: async (id, other) =>
      sideOf(id) === source && sideOf(other) === source ? source.relate(id, other) : "unknown",
    watch: () => () => undefined,
    async close() {
      await Promise.all([source.close(), folder.close()]);
    },
  };
}

/** Files through which a stack can read beyond its own folder. */
const BUILD_FILE = /(?:^|\/)(?:kustomization\.ya?ml|Kustomization|Chart\.yaml)$/;

/**
 * A working tree as a repository with one commit, named by its content. Objects record that name, so a later edit of a
 * file counts as a new revision and passes the gates, and is not taken for drift.
 */
export function openSnapshot(root: string, path: string): SourcePort {
  const folder = new FolderSource(root, path);
  let tip: Promise<string> | undefined;
  async function findTip(): Promise<string> {
    tip ??= hashOf(folder);
    return tip;
  }
  async function folderAt(commit: string): Promise<FolderSource> {
    if (commit === (await findTip())) return folder;
    throw new SourceError("lost-commit", `${root}: a folder has no earlier revisions`);
  }
  return {
    findTip,
    readTree: async (commit) => (await folderAt(commit)).readTree(),
    readRepositoryTree: async (commit) => (await folderAt(commit)).readRepositoryTree(),
    readCommit: async (commit) => (await folderAt(commit)).readCommit(),
    readBytes: async (blob) => folder.readBytes(blob),
    readText: async (blob) => folder.readText(blob),
    relate: async (commit, other) => {
      if (commit === other) return "same";
      return other === (await findTip()) ? "ancestor" : "unknown";
    },
    watch: () => folder.watch(),
    close: async () => folder.close(),
  };
}

async function hashOf(folder: FolderSource): Promise<string> {
  const own = await folder.readTree();
  const readsMore = own.some(({ kind, path }) => kind === "symlink" || BUILD_FILE.test(path));
  const entries = readsMore ? await folder.readRepositoryTree() : own;
  return sha256Hex(JSON.stringify(entries)).slice(0, 40);
}

/** Every earlier revision of a folder is lost, so that is no cause for a warning. */
export function withoutLostCommits(log: LogPort): LogPort {
  return {
    ...log,
    warn: (message, fields) =>
      log[fields?.["code"] === "lost-commit" ? "debug" : "warn"](message, fields),
  };
}
