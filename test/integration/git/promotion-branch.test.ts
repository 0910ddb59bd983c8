import { expect, onTestFinished, test } from "vitest";
import { makeServedFixture } from "../../support/git/git-fixture.ts";
import { commitFiles } from "../../support/git/git-repository.ts";

const FILES = ["0", "1", "2", "3", "4"];

/** Five commits on `main`. Each adds the file that is named after its index. */
async function openRepository() {
  const fixture = await makeServedFixture();
  onTestFinished(async () => fixture.close());
  const { folder, url } = await fixture.makeRepository();
  const commits: string[] = [];
  for (const name of FILES) commits.push(await commitFiles(folder, { files: { [name]: name } }));
  return { commits, folder, promotion: fixture.openPromotion(url) };
}

test("the new commits are those that the target branch lacks, or all if it is missing", async () => {
  const { commits, promotion } = await openRepository();
  const first = await promotion.previewMerge("production", commits[1]);
  expect(first).toEqual({ commits: new Set(commits.slice(0, 2)) });
  await promotion.fastForward("production", commits[1], () => true);
  const later = await promotion.previewMerge("production", commits[3]);
  expect(later).toEqual({ commits: new Set(commits.slice(2, 4)), base: commits[1] });
});

test.each([
  ["the same file", { "3": "other" }, "3"],
  ["the same file in the same way", { "3": "3" }, undefined],
  ["another file", { "0": "other" }, undefined],
])("a branch that has changed %s conflicts only as Git would say", async (_, files, conflict) => {
  const { commits, folder, promotion } = await openRepository();
  await commitFiles(folder, { files, branch: "production", from: commits[1] });
  const merge = await promotion.previewMerge("production", commits[3]);
  expect(merge).toMatchObject({ base: commits[1], conflict });
});

test("a commit's neighbors are the tips just after and before it, and it has none without a later one", async () => {
  const { commits, promotion } = await openRepository();
  const [c0, c1, c2, c3, c4] = commits;
  const neighbors = await promotion.findNeighbors([c4, c2, c0], [c3, c1]);
  const changedFiles = [...neighbors.values()].map((each) =>
    [...each].map(([tip, changes]) => [tip, FILES.filter((path) => changes.touches([path]))]),
  );
  expect(changedFiles).toEqual([
    [],
    [
      [c3, ["3"]],
      [c1, ["2"]],
    ],
    [[c1, ["1"]]],
  ]);
});
