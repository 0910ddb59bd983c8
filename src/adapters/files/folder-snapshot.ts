import { SourceError } from "../../core/base/errors.ts";
import type { LogPort } from "../../ports/log-port.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import { sha256Hex } from "../digest/digests.ts";
import { FolderSource } from "./folder-source.ts";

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
