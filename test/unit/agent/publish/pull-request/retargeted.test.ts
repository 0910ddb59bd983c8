import { describe, expect, test } from "vitest";
import { explainPullRequest } from "../../../../../src/core/report/messages/adoption.ts";
import { configMapText, type FakeStack } from "../../../../support/agent/fake-stack.ts";
import {
  openProposalStack,
  pass,
  publishObserved,
  REPORT_INTERVAL_MS,
} from "../../../../support/agent/proposal-fixture.ts";
import { proposedDrift } from "../../../../support/documents/proposal-builder.ts";

const OPENING_WRITES = [
  "push a.yaml",
  "create 1: Adopt the change of x in ConfigMap/a (shop on demo)",
];

/** A stack whose pull request a user has retargeted to the branch `release`. */
async function openRetargeted(): Promise<FakeStack> {
  const fake = await openProposalStack();
  await publishObserved(fake, proposedDrift("x"));
  fake.forge.editPullRequest(1, { base: "release" });
  await fake.clock.advance(REPORT_INTERVAL_MS);
  await fake.reconciler.readers.pullRequests.settle();
  return fake;
}

describe("a pull request that a user retargeted to another branch", () => {
  test("is left unchanged, no second one is opened, and the status reports it", async () => {
    const fake = await openRetargeted();
    await publishObserved(fake, proposedDrift("x", { live: "3" }));
    await fake.clock.advance(REPORT_INTERVAL_MS);
    await publishObserved(fake);
    await fake.clock.advance(REPORT_INTERVAL_MS);
    await fake.reconciler.readers.pullRequests.settle();
    expect(fake.forge.writes).toEqual(OPENING_WRITES);
    await publishObserved(fake, proposedDrift("x"));
    await pass(fake);
    const { pullRequest } = fake.reconciler.status;
    expect(pullRequest).toMatchObject({ number: 1, base: "release" });
    expect(pullRequest && explainPullRequest(pullRequest)).toMatch(
      /^pull request 1 proposes \d changes? to release, which is not the synced branch; Lockstep will not update it/,
    );
  });

  test("is rebuilt once it targets the original branch again", async () => {
    const fake = await openRetargeted();
    await publishObserved(fake, proposedDrift("x", { live: "3" }));
    fake.forge.editPullRequest(1, { base: "main" });
    await fake.clock.advance(REPORT_INTERVAL_MS);
    await fake.reconciler.readers.pullRequests.settle();
    expect(fake.forge.branchTip?.files.get("a.yaml")).toBe(configMapText("a", "3"));
    expect(fake.reconciler.readers.pullRequests.pullRequestState.pullRequest).toEqual({
      number: 1,
      url: fake.forge.pulls[0]?.url,
      // `offered` is the number of proposed changes.
      offered: 1,
    });
  });

  test.each(["closed", "merged"] as const)(
    "once %s, the same drift is not proposed again, but another value is",
    async (state) => {
      const fake = await openRetargeted();
      fake.forge.editPullRequest(1, { state });
      await fake.clock.advance(REPORT_INTERVAL_MS);
      await publishObserved(fake, proposedDrift("x"));
      await fake.clock.advance(REPORT_INTERVAL_MS);
      await fake.reconciler.readers.pullRequests.settle();
      expect(fake.forge.writes).toEqual(OPENING_WRITES);
      expect(fake.reconciler.readers.pullRequests.pullRequestState.proposals).toMatchObject([
        { outcome: "declined" },
      ]);
      await publishObserved(fake, proposedDrift("x", { live: "3" }));
      await fake.clock.advance(REPORT_INTERVAL_MS);
      await fake.reconciler.readers.pullRequests.settle();
      expect(fake.forge.pulls).toMatchObject([{ state }, { state: "open", base: "main" }]);
    },
  );
});
