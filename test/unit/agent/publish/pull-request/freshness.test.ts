import { describe, expect, test } from "vitest";
import { configMapText, type FakeStack } from "../../../../support/agent/fake-stack.ts";
import { loseLease } from "../../../../support/agent/leadership.ts";
import {
  openProposalStack,
  pass,
  publishReverted,
  restartAgent,
} from "../../../../support/agent/proposal-fixture.ts";

/**
 * Runs a pass, waits for the forge, and runs a second pass to get its answer into the status. The
 * clock does not advance.
 */
async function readPullRequestNumber(fake: FakeStack): Promise<number | undefined> {
  await pass(fake);
  await fake.reconciler.readers.pullRequests.settle();
  await pass(fake);
  return fake.reconciler.status.pullRequest?.number;
}

async function openWithPullRequest(): Promise<FakeStack> {
  const fake = await openProposalStack();
  await publishReverted(fake, "2");
  expect(await readPullRequestNumber(fake)).toBe(1);
  return fake;
}

describe("the pull request in the status", () => {
  test.each([
    ["is synced", configMapText("a", "2")],
    ["is invalid", "a: ["],
  ])("is gone once its merge is fetched, if the commit %s", async (_, text) => {
    const fake = await openWithPullRequest();
    fake.source.commit({ "a.yaml": text });
    fake.forge.editPullRequest(1, { state: "merged" });
    expect(await readPullRequestNumber(fake)).toBeUndefined();
    expect(fake.forge.pulls).toHaveLength(1);
  });

  test("is read from the forge once after an unrelated commit, and not in later passes", async () => {
    const fake = await openWithPullRequest();
    const requests: string[] = [];
    fake.forge.onRequest = (name) => {
      if (!name.endsWith("status")) requests.push(name);
    };
    fake.source.commit({ "a.yaml": configMapText("a", "1"), "b.txt": "new" });
    expect(await readPullRequestNumber(fake)).toBe(1);
    expect(await readPullRequestNumber(fake)).toBe(1);
    expect(requests).toEqual(["find"]);
  });

  test("is shown by the next leader", async () => {
    const fake = await openWithPullRequest();
    loseLease(fake.reconciler);
    await fake.reconciler.close();
    expect(await readPullRequestNumber(await restartAgent(fake))).toBe(1);
  });
});
