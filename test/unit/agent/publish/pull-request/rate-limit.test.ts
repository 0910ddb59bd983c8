import { describe, expect, test } from "vitest";
import type { ProposedDrift } from "../../../../../src/core/edits/proposals/proposal.ts";
import { ForgeError } from "../../../../../src/core/model/base/errors.ts";
import { configMapText, type FakeStack } from "../../../../support/agent/fake-stack.ts";
import { expireLease, renewLease } from "../../../../support/agent/leadership.ts";
import {
  openProposalStack,
  publishObserved,
  REPORT_INTERVAL_MS,
  restartAgent,
} from "../../../../support/agent/proposal-fixture.ts";
import { proposedDrift } from "../../../../support/documents/proposal-builder.ts";

describe("the rate limit of pull requests", () => {
  test("webhooks caused by our own pushes do not speed up the rebuilds", async () => {
    const fake = await openProposalStack();
    for (let live = 2; live < 22; live += 1) {
      fake.reconciler.readers.pullRequests.refresh();
      await publishObserved(fake, proposedDrift("x", { live: String(live) }));
      await fake.clock.advance(10_000);
    }
    await fake.reconciler.readers.pullRequests.settle();
    // Opening the pull request takes two writes, and so does each rebuild.
    expect(fake.forge.writes).toHaveLength(2);
    await fake.clock.advance(REPORT_INTERVAL_MS);
    await fake.reconciler.readers.pullRequests.settle();
    expect(fake.forge.branchTip?.files.get("a.yaml")).toBe(configMapText("a", "21"));
    expect(fake.forge.writes).toHaveLength(4);
  });

  test.each([false, true])(
    "drift that comes and goes for a day opens at most ten pull requests (webhooks: %s)",
    async (hasWebhooks) => {
      const fake = await openProposalStack();
      await simulateFlappingDrift(fake, async (drifts) => {
        if (hasWebhooks) fake.reconciler.readers.pullRequests.refresh();
        await publishObserved(fake, ...drifts);
      });
      expect(fake.forge.pulls.length).toBeLessThanOrEqual(10);
      await publishObserved(fake, proposedDrift("x"));
      await fake.clock.advance(100 * REPORT_INTERVAL_MS);
      await fake.reconciler.readers.pullRequests.settle();
      // `offered` is the number of proposed changes.
      expect(fake.reconciler.readers.pullRequests.pullRequestState.pullRequest).toMatchObject({
        offered: 1,
      });
    },
  );
});

test("drift that comes and goes twenty times, with a restart each time, opens at most six pull requests", async () => {
  let fake = await openProposalStack();
  for (let round = 0; round < 20; round += 1) {
    await publishObserved(fake, proposedDrift("x"));
    await fake.clock.advance(REPORT_INTERVAL_MS);
    await fake.reconciler.readers.pullRequests.settle();
    fake = await restartAgent(fake);
    await fake.clock.advance(REPORT_INTERVAL_MS);
    await fake.reconciler.readers.pullRequests.settle();
  }
  expect(fake.forge.pulls.length).toBeLessThanOrEqual(6);
  await publishObserved(fake, proposedDrift("x"));
  await fake.clock.advance(40 * REPORT_INTERVAL_MS);
  await fake.reconciler.readers.pullRequests.settle();
  expect(fake.reconciler.readers.pullRequests.pullRequestState.pullRequest).toMatchObject({
    offered: 1,
  });
});

describe("a drift that comes and goes for a day opens at most ten pull requests", () => {
  test("while the agent polls a declined pull request to see whether it is reopened", async () => {
    const fake = await openProposalStack();
    const declinedDrift = proposedDrift("y", {
      path: "/data/y",
      class: "added",
      desired: undefined,
    });
    await publishObserved(fake, declinedDrift);
    fake.forge.editPullRequest(1, { state: "closed" });
    await fake.clock.advance(REPORT_INTERVAL_MS);
    await fake.reconciler.readers.pullRequests.settle();
    expect(fake.reconciler.readers.pullRequests.pullRequestState.proposals).toMatchObject([
      { outcome: "declined" },
    ]);
    await simulateFlappingDrift(fake, async (drifts) => {
      await publishObserved(fake, declinedDrift, ...drifts);
    });
    expect(fake.forge.pulls.length).toBeLessThanOrEqual(1 + 10);
    fake.forge.editPullRequest(1, { state: "open" });
    await fake.clock.advance(REPORT_INTERVAL_MS);
    await fake.reconciler.readers.pullRequests.settle();
    expect(fake.reconciler.readers.pullRequests.pullRequestState.proposals).toMatchObject([
      { outcome: "pending" },
    ]);
  });

  test("if the forge rejects comments", async () => {
    const fake = await openProposalStack();
    const rejection = new ForgeError("refused", "no comments here");
    fake.forge.onRequest = (name) => {
      fake.forge.error = name === "comment" ? rejection : undefined;
    };
    await simulateFlappingDrift(fake, async (drifts) => {
      await publishObserved(fake, ...drifts);
    });
    expect(fake.forge.pulls.length).toBeLessThanOrEqual(10);
  });

  test("if the forge fails intermittently", async () => {
    const fake = await openProposalStack();
    await simulateFlappingDrift(fake, async (drifts) => {
      if (drifts.length > 0) {
        fake.forge.error = new ForgeError("unreachable", "the forge is down");
        fake.reconciler.readers.pullRequests.refresh();
      }
      await publishObserved(fake, ...drifts);
      fake.forge.error = undefined;
    });
    expect(fake.forge.pulls.length).toBeLessThanOrEqual(10);
  });
});

/** Simulates a day of passes five minutes apart. Every other pass finds the drift `x`. */
async function simulateFlappingDrift(
  fake: FakeStack,
  publish: (drifts: readonly ProposedDrift[]) => Promise<void>,
): Promise<void> {
  for (let round = 0; round < 288; round += 1) {
    await publish(round % 2 === 0 ? [proposedDrift("x")] : []);
    await fake.clock.advance(REPORT_INTERVAL_MS);
    await fake.reconciler.readers.pullRequests.settle();
  }
}

test("after a webhook, the agent notices that a user closed the pull request, even while an update is deferred", async () => {
  const fake = await openProposalStack();
  await publishObserved(fake, proposedDrift("x"));
  const otherDrift = proposedDrift("y", { path: "/data/y", class: "added", desired: undefined });
  fake.reconciler.readers.pullRequests.refresh();
  await publishObserved(fake, proposedDrift("x"), otherDrift);
  fake.forge.editPullRequest(1, { state: "closed" });
  fake.reconciler.readers.pullRequests.refresh();
  await publishObserved(fake, proposedDrift("x"), otherDrift);
  expect(fake.reconciler.readers.pullRequests.pullRequestState.proposals).toMatchObject([
    { outcome: "declined" },
    { outcome: "pending" },
  ]);
  expect(fake.forge.pulls).toHaveLength(2);
});

test("drift whose Git value has since changed causes no more forge reads, although each pass finds it", async () => {
  const fake = await openProposalStack();
  const outdatedDrift = proposedDrift("x", { desired: "0" });
  await publishObserved(fake, outdatedDrift);
  const { requestCount } = fake.forge;
  for (let round = 0; round < 5; round += 1) {
    await publishObserved(fake, outdatedDrift);
    await fake.clock.advance(REPORT_INTERVAL_MS);
  }
  expect(fake.forge.requestCount).toBe(requestCount);
  await publishObserved(
    fake,
    outdatedDrift,
    proposedDrift("y", { path: "/data/y", class: "added", desired: undefined }),
  );
  expect(fake.forge.pulls).toHaveLength(1);
});

test("an overdue Lease renewal delays the pull request, but does not lose it", async () => {
  const fake = await openProposalStack();
  expireLease(fake.reconciler);
  await publishObserved(fake, proposedDrift("x"));
  await fake.clock.advance(10 * REPORT_INTERVAL_MS);
  await fake.reconciler.readers.pullRequests.settle();
  expect(fake.forge.writes).toEqual([]);
  renewLease(fake.reconciler);
  await fake.clock.advance(REPORT_INTERVAL_MS);
  await fake.reconciler.readers.pullRequests.settle();
  expect(fake.forge.pulls).toMatchObject([{ state: "open" }]);
});
