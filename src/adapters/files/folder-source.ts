import { readFile, readlink, stat } from "node:fs/promises";
import { join } from "node:path";
import type { TreeEntry } from "../../core/manifest/tree-entry.ts";
import { SourceError } from "../../core/source-error.ts";
import type { Relation, SourcePort } from "../../ports/source-port.ts";
import { checkFileSize, editableText } from "./file-content.ts";
import { FolderTree, readingFile } from "./folder-tree.ts";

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
