import { expect, onTestFinished, test } from "vitest";
import { CommitWalker } from "../../../src/agent/changes/commit-walker.ts";
import { searchSteps } from "../../../src/agent/changes/search.ts";
import { makeServedFixture } from "../../support/git/git-fixture.ts";
import { commitFiles, git } from "../../support/git/git-repository.ts";
import { instantClock } from "../../support/git/report-branch.ts";

test("a new shallow clone finds the commits that changed a folder, and a merge stands for its branch", async () => {
  const fixture = await makeServedFixture();
  onTestFinished(async () => fixture.close());
  const { folder, url } = await fixture.makeRepository();
  const base = await commitFiles(folder, { files: { "web/a": "1" } });
  const direct = await commitFiles(folder, { files: { "web/a": "2" } });
  const topic = await commitFiles(folder, { files: { "web/b": "1" } });
  const parents = ["-p", direct, "-p", topic];
  const merge = await git(folder, ["commit-tree", ...parents, "-mMerge topic", `${topic}^{tree}`]);
  await git(folder, ["update-ref", "HEAD", merge.trim()]);
  await commitFiles(folder, { files: { "other/a": "1" } });
  const source = fixture.openSource(url);
  const ports = { source, clock: { ...instantClock, after: () => () => undefined } };
  const steps = await searchSteps({ ports }, new CommitWalker(), {
    base,
    head: await source.findTip(),
    outcome: "head",
    touchesOwn: (files) => files.touches(["web"]),
    childPaths: new Map(),
    findDeclaring: () => [],
    render: async (commit) => commit,
    mask: (text) => text,
  });
  expect(steps).toMatchObject([
    { cause: { commit: direct }, outcome: direct },
    { cause: { subject: "Merge topic" }, outcome: "head" },
    { outcome: undefined },
  ]);
});
