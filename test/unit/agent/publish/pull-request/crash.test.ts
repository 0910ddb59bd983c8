import { describe, expect, test } from "vitest";
import type { ProposedDrift } from "../../../../../src/core/edits/proposals/proposal.ts";
import { ForgeError } from "../../../../../src/core/model/base/errors.ts";
import {
  configMapText,
  type FakeStack,
  openFakeStack,
} from "../../../../support/agent/fake-stack.ts";
import {
  openProposalStack,
  PROPOSAL_CONFIG,
  pass,
  publishObserved,
  publishReverted,
  REPORT_INTERVAL_MS,
  restartAgent,
} from "../../../../support/agent/proposal-fixture.ts";
import { proposedDrift } from "../../../../support/documents/proposal-builder.ts";

/** Simulates a crash: the forge receives `requestCount` more requests, and no others. */
function killAfter(fake: FakeStack, requestCount: number): void {
  let remainingRequests = requestCount;
  fake.forge.onRequest = () => {
    remainingRequests -= 1;
    if (remainingRequests < 0) throw new ForgeError("unreachable", "killed");
  };
}

const CRASH_POINTS = [0, 1, 2, 3, 4, 5, 6, 7];

test.each(CRASH_POINTS)(
  "after a crash at request %i of opening, updating or closing, one pull request is open while there is drift, and none otherwise",
  async (requestCount) => {
    let fake = openFakeStack({ config: PROPOSAL_CONFIG });
    fake.source.commit({ "a.yaml": configMapText("a", "1") });
    await pass(fake);
    const driftsByRound: readonly (readonly ProposedDrift[])[] = [
      [proposedDrift("x")],
      [proposedDrift("x", { live: "3" })],
      [],
      [proposedDrift("x", { live: "4" })],
    ];
    for (const drifts of driftsByRound) {
      killAfter(fake, requestCount);
      await publishObserved(fake, ...drifts);
      fake = await restartAgent(fake);
      await publishObserved(fake, ...drifts);
      // Each pull request that the agent closes delays the next one, even across a restart.
      await fake.clock.advance(20 * REPORT_INTERVAL_MS);
      await publishObserved(fake, ...drifts);
      const openPullRequests = fake.forge.pulls.filter(({ state }) => state === "open");
      expect(openPullRequests).toHaveLength(drifts.length);
    }
    expect(fake.forge.branchTip?.files.get("a.yaml")).toBe(configMapText("a", "4"));
  },
);

/** Makes the forge create the next pull request, but lose the response. */
function loseResponse({ forge }: FakeStack): void {
  forge.onRequest = (name) => {
    if (name !== "create") return;
    const number = forge.pulls.length + 1;
    const texts = { title: "Adopt", body: "", url: `https://forge.example/pulls/${number}` };
    const headCommit = forge.branchTip?.commit ?? "";
    forge.pulls.push({ number, state: "open", headCommit, base: "main", ...texts });
    throw new ForgeError("unreachable", "killed");
  };
}

describe("a pull request whose creation was not confirmed", () => {
  test.each([
    ["after a crash", restartAgent],
    ["after a lost response", async (fake: FakeStack) => await Promise.resolve(fake)],
  ])(
    "%s: once a user closes it, no other is opened until the drift changes",
    async (_, resumeAgent) => {
      const fake = await openProposalStack();
      loseResponse(fake);
      await publishReverted(fake, "2");
      fake.forge.onRequest = () => undefined;
      fake.forge.editPullRequest(1, { state: "closed" });
      const restarted = await resumeAgent(fake);
      await restarted.clock.advance(REPORT_INTERVAL_MS);
      await restarted.reconciler.readers.pullRequests.settle();
      expect(restarted.reconciler.readers.pullRequests.pullRequestState.proposals).toMatchObject([
        { pullRequest: 1, outcome: "declined" },
      ]);
      expect(restarted.forge.pulls).toHaveLength(1);
      await publishReverted(restarted, "3");
      await restarted.clock.advance(REPORT_INTERVAL_MS);
      await restarted.reconciler.readers.pullRequests.settle();
      expect(restarted.forge.pulls).toHaveLength(2);
    },
  );

  test("an earlier closed pull request is not mistaken for this one", async () => {
    const fake = await openProposalStack();
    await publishReverted(fake, "2");
    fake.forge.editPullRequest(1, { state: "closed" });
    await fake.clock.advance(REPORT_INTERVAL_MS);
    await fake.reconciler.readers.pullRequests.settle();
    fake.forge.onRequest = (name) => {
      if (name === "create") throw new ForgeError("unreachable", "killed");
    };
    await publishReverted(fake, "3");
    // Forges report the branch's current tip even for a pull request that was closed earlier.
    fake.forge.editPullRequest(1, { headCommit: fake.forge.branchTip?.commit ?? "" });
    const restarted = await restartAgent(fake);
    expect(restarted.reconciler.readers.pullRequests.pullRequestState.proposals).toMatchObject([
      { pullRequest: 2, outcome: "pending" },
    ]);
    expect(restarted.forge.pulls.map(({ state }) => state)).toEqual(["closed", "open"]);
  });
});

test("after a crash that follows the agent closing its pull request, recurring drift does not count as declined", async () => {
  const fake = await openProposalStack();
  await publishObserved(fake, proposedDrift("x"));
  fake.forge.onRequest = (name) => {
    if (name === "comment") throw new ForgeError("unreachable", "killed");
  };
  await publishObserved(fake);
  await fake.clock.advance(REPORT_INTERVAL_MS);
  await fake.reconciler.readers.pullRequests.settle();
  expect(fake.forge.writes.at(-1)).toBe("close 1");
  fake.reconciler.readers.pullRequests.stop();
  fake.forge.onRequest = () => undefined;
  const restarted = openFakeStack({ config: PROPOSAL_CONFIG, reuseFrom: fake });
  await restarted.reconciler.restore();
  await publishObserved(restarted, proposedDrift("x"));
  expect(restarted.reconciler.readers.pullRequests.pullRequestState.proposals).toMatchObject([
    { outcome: "pending" },
  ]);
});
