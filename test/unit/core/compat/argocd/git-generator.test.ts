import { expect, test } from "vitest";
import { GitGenerators } from "../../../../../src/core/compat/argocd/application-set/git.ts";

const ENTRIES = Array.from({ length: 300 }, (_, index) => ({
  path: `apps/${index}/config.yaml`,
  kind: "file" as const,
  oid: "",
}));

test("a Git generator pauses while it matches its patterns", async () => {
  let pauseCount = 0;
  async function pause(): Promise<void> {
    pauseCount += 1;
  }
  const commit = { entries: ENTRIES, readText: async () => "", matchesSource: () => true, pause };
  const directories = [{ path: "apps/1?" }, { path: `${"*".repeat(1000)}/10`, exclude: true }];
  expect(await new GitGenerators(commit, false).run({ repoURL: "", directories })).toHaveLength(9);
  expect(pauseCount).toBeGreaterThan(4);
});
