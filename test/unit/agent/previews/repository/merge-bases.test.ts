import { expect, test } from "vitest";
import { MergeBases } from "../../../../../src/agent/previews/repository/merge-bases.ts";

/** A forge in which a commit's id spells its history: `abc` has the ancestors `a` and `ab`. */
function openMergeBases({ commitsMax = 100, lostCommit = "" } = {}) {
  const requests: string[] = [];
  const mergeBases = new MergeBases({
    async compare({ base, head }) {
      requests.push(`${base}...${head}`);
      if (base === lostCommit && requests.length > 1) throw new Error("not found");
      const history = Array.from(head, (_, index) => head.slice(0, index + 1));
      const commits = history.filter((each) => !base.startsWith(each));
      return {
        mergeBase: history.findLast((each) => base.startsWith(each)),
        commits: commits.length > commitsMax ? undefined : commits,
      };
    },
  });
  return { requests, find: async (headCommit, tip) => mergeBases.find({ headCommit }, tip) };
}

test("a new tip costs one comparison for all pull requests and stacks", async () => {
  const { find, requests } = openMergeBases();
  for (const tip of ["ab", "abc", "abcd"]) {
    const foundBases = await Promise.all(
      ["ax", "abx", "abxy", "ax"].map(async (head) => find(head, tip)),
    );
    expect(foundBases).toEqual(["a", "ab", "ab", "a"]);
  }
  expect(requests).toEqual(["ab...ax", "ab...abx", "ab...abxy", "ab...abc", "abc...abcd"]);
});

// The pull request's head is `abxy`, and the branch starts at `ab`. Columns: title, the forge's
// options, the branch's new tip, and the new merge base.
test.each([
  ["gains a commit of the pull request", {}, "abxz", "abx"],
  ["gains the whole pull request", {}, "abxy", "abxy"],
  ["is rewritten", {}, "az", "a"],
  ["is rewritten, and its old tip is lost", { lostCommit: "ab" }, "az", "a"],
  ["gains too many commits to list", { commitsMax: 2 }, "abxzz", "abx"],
  ["gains a commit of a pull request with too many to list", { commitsMax: 1 }, "abx", "abx"],
])("the merge base moves if the branch %s", async (_, options, tip, expected) => {
  const { find } = openMergeBases(options);
  expect(await find("abxy", "ab")).toBe("ab");
  expect(await find("abxy", tip)).toBe(expected);
});
