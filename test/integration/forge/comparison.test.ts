import { expect, test } from "vitest";
import { openScriptedForge, RESPONSE_BYTES_MAX } from "../../support/forge/scripted-forge.ts";

const [HEAD, TIP, BASE] = ["a", "b", "c"].map((digit) => digit.repeat(40));

// `total` is the number of commits, and `large` lists the commits whose diff exceeds the response
// limit. `commits` is the expected list, which is returned only if it is complete.
test.each([
  { name: "one commit", total: 1, large: [], mayRequestPage2: false, commits: [HEAD] },
  { name: "more commits than a page holds", total: 101, large: [], mayRequestPage2: false },
  { name: "a large diff", total: 1, large: [HEAD], mayRequestPage2: false },
  { name: "large diffs on both branches", total: 2, large: [HEAD, TIP], mayRequestPage2: true },
])(
  "GitHub: the merge base is found for $name",
  async ({ total, large, mayRequestPage2, commits }) => {
    const { previews } = await openScriptedForge("github", ({ path, query }) => {
      const json = {
        merge_base_commit: { sha: BASE },
        total_commits: total,
        commits: [{ sha: HEAD }],
      };
      if (query.get("page") === "2") return mayRequestPage2 ? { json } : { status: 404 };
      const patch = large.some((commit) => path.endsWith(commit))
        ? "x".repeat(RESPONSE_BYTES_MAX)
        : "";
      return { json: { ...json, files: [{ patch }] } };
    });
    expect(await previews.compare({ base: TIP, head: HEAD })).toEqual({ mergeBase: BASE, commits });
  },
);

test("GitLab: a full page of commits may be incomplete, so no commit list is returned", async () => {
  const { previews } = await openScriptedForge("gitlab", ({ path }) => ({
    json: path.endsWith("merge_base")
      ? { id: BASE }
      : Array.from({ length: 100 }, () => ({ id: HEAD })),
  }));
  expect(await previews.compare({ base: TIP, head: HEAD })).toEqual({ mergeBase: BASE });
});
