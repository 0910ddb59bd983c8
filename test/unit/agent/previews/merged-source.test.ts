import { expect, test } from "vitest";
import {
  openMergedSources,
  readChanges,
} from "../../../../src/agent/previews/repository/merged-source.ts";

/**
 * Merges three versions of a file. Commas stand for line breaks and `-` for a missing file. Returns
 * the merged text or an error code.
 */
async function mergeVersions(mergeBase: string, tip: string, head: string): Promise<string> {
  const texts = { mergeBase, tip, head };
  const repository = {
    readRepositoryTree: async (commit) =>
      texts[commit] === "-" ? [] : [{ path: "a.yaml", kind: "file", oid: texts[commit] }],
    readCommit: async () => undefined,
    readBytes: async (blob) => Buffer.from(blob.replaceAll(",", "\n")),
  };
  const commits = { mergeBase: "mergeBase", tip: "tip", head: "head" };
  const source = (
    await openMergedSources(repository, commits, await readChanges(repository, commits))
  )(".");
  const [entry] = await source.readRepositoryTree("head");
  return entry === undefined
    ? "-"
    : source.readBytes(entry.oid).then(
        (bytes) => String(bytes).replaceAll("\n", ","),
        ({ code }) => code,
      );
}

// `tip` is the base branch and `head` the pull request. "unsupported" is the code of a conflict.
test.each([
  ["a", "b", "a", "b"],
  ["a", "a", "b", "b"],
  ["a", "b", "b", "b"],
  ["-", "a", "-", "a"],
  ["a", "-", "a", "-"],
  ["a", "a", "-", "-"],
  ["s,a,b,c,e", "s,A,b,c,e", "s,a,b,C,D,e", "s,A,b,C,D,e"],
  ["a", "b", "c", "unsupported"],
  ["a", "-", "b", "unsupported"],
  ["-", "a", "b", "unsupported"],
])("base %s, tip %s and head %s give %s", async (base, tip, head, expected) => {
  expect(await mergeVersions(base, tip, head)).toBe(expected);
});

test("a changed file is fetched again if the clone was replaced after the changes were read", async () => {
  const fetched = new Set<string>();
  const repository = {
    readRepositoryTree: async () => [],
    readCommit: async (commit) => fetched.add(commit),
    readBytes: async () => (fetched.has("head") ? "content" : "missing"),
  };
  const changes = new Map([["a.yaml", [undefined, { path: "a.yaml", kind: "file", oid: "new" }]]]);
  const sourceAt = await openMergedSources(
    repository,
    { mergeBase: "tip", tip: "tip", head: "head" },
    changes,
  );
  expect(fetched.size).toBe(0);
  expect(await sourceAt(".").readBytes("new")).toBe("content");
});
