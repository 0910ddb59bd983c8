import { expect, test } from "vitest";
import { MergeBases } from "../../../../../src/agent/previews/repository/merge-bases.ts";

/**
 * Creates the cache with a fake forge, in which a commit's ancestors are the prefixes of its id:
 * `abc` has the ancestors `a` and `ab`. A comparison omits its commits if there are more than
 * `commitsMax`. After the first request, the forge no longer has `lostCommit`.
 */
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

test("when the base branch advances, one comparison validates all cached merge bases", async () => {
  const { find, requests } = openMergeBases();
  for (const tip of ["ab", "abc", "abcd"]) {
    const foundBases = await Promise.all(
      ["ax", "abx", "abxy", "ax"].map(async (head) => find(head, tip)),
    );
    expect(foundBases).toEqual(["a", "ab", "ab", "a"]);
  }
  expect(requests).toEqual(["ab...ax", "ab...abx", "ab...abxy", "ab...abc", "abc...abcd"]);
});

// The pull request's head is `abxy`, and the base branch starts at `ab`. Columns: title, the
// forge's options, the base branch's new tip, and the new merge base.
test.each([
  ["gains a commit of the pull request", {}, "abxz", "abx"],
  ["gains the whole pull request", {}, "abxy", "abxy"],
  ["is rewritten", {}, "az", "a"],
  ["is rewritten, and its old tip is lost", { lostCommit: "ab" }, "az", "a"],
  ["gains too many commits to list", { commitsMax: 2 }, "abxzz", "abx"],
  ["gains a commit of a pull request whose commits are unlisted", { commitsMax: 1 }, "abx", "abx"],
])("the merge base moves if the base branch %s", async (_, options, tip, expected) => {
  const { find } = openMergeBases(options);
  expect(await find("abxy", "ab")).toBe("ab");
  expect(await find("abxy", tip)).toBe(expected);
});
