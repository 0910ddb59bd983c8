import { expect, test } from "vitest";
import { CommitReader } from "../../../../src/adapters/git/store/commit-reader.ts";
import { renderGitTree, TREE_MODE } from "../../../../src/adapters/git/store/git-tree.ts";

/** A reader of an in-memory store, in which each commit changes one of the two files in `apps`. */
function openReader() {
  const [objects, reads] = [new Map(), []];
  function add(type: string, content: string | Uint8Array): string {
    const oid = String(objects.size).padStart(40, "0");
    objects.set(oid, { type, bytes: Buffer.from(content) });
    return oid;
  }
  const reader = new CommitReader({
    find: async (oid) => objects.get(oid),
    read: async (oid, type) => reads.push(type) && objects.get(oid).bytes,
  });
  const unchanged = { mode: "100644", name: "a.yaml", oid: add("blob", "a") };
  return {
    commit(): string {
      const files = [unchanged, { mode: "100644", name: "b.yaml", oid: add("blob", "b") }];
      const apps = { mode: TREE_MODE, name: "apps", oid: add("tree", renderGitTree(files)) };
      return add("commit", `tree ${add("tree", renderGitTree([apps]))}\n\n`);
    },
    /** Reads the files of a commit. @returns the types of the trees and blobs that were not cached. */
    async readFiles(commit: string): Promise<readonly string[]> {
      for (const { oid } of await reader.readTree(commit, "apps")) await reader.readBytes(oid);
      return reads.splice(0);
    },
  };
}

test.each([
  [16, []],
  [17, ["tree", "tree", "blob"]],
])("after %i commits, the first one must read %j again", async (length, expected) => {
  const reader = openReader();
  const commits = Array.from({ length }, () => reader.commit());
  for (const each of commits) await reader.readFiles(each);
  expect(await reader.readFiles(commits[0])).toEqual(expected);
});
