import { describe, expect, test } from "vitest";
import type { ProposedDrift } from "../../../../../src/core/drift/proposals/proposal.ts";
import { ForgeError } from "../../../../../src/core/model/base/errors.ts";
import {
  configMapText,
  type FakeStack,
  openFakeStack,
} from "../../../../support/agent/fake-stack.ts";
import {
  EVERY_MS,
  openProposalStack,
  PROPOSAL_CONFIG,
  pass,
  restartAgent,
  revert,
  snapshot,
} from "../../../../support/agent/proposal-fixture.ts";
import { proposed } from "../../../../support/documents/proposal-builder.ts";

/** Simulates a crash: the forge receives `requestCount` more requests, and no others. */
function killAfter(fake: FakeStack, after: number): void {
  let left = after;
  fake.forge.onRequest = () => {
    left -= 1;
    if (left < 0) throw new ForgeError("unreachable", "killed");
  };
}

const AFTER = [0, 1, 2, 3, 4, 5, 6, 7];

test.each(AFTER)(
  "after a crash at request %i of opening, updating or closing, one pull request is open and has the latest value",
  async (after) => {
    let fake = openFakeStack({ config: PROPOSAL_CONFIG });
    fake.source.commit({ "a.yaml": configMapText("a", "1") });
    await pass(fake);
    const rounds: readonly (readonly ProposedDrift[])[] = [
      [proposed("x")],
      [proposed("x", { live: "3" })],
      [],
      [proposed("x", { live: "4" })],
    ];
    for (const drifts of rounds) {
      killAfter(fake, after);
      await snapshot(fake, ...drifts);
      fake = await restartAgent(fake);
      await snapshot(fake, ...drifts);
      // Closing after a restart counts towards the rate limit, so the next pull request is delayed.
      await fake.clock.pass(20 * EVERY_MS);
      await snapshot(fake, ...drifts);
      const open = fake.forge.pulls.filter(({ state }) => state === "open");
      expect(open).toHaveLength(drifts.length);
    }
    expect(fake.forge.offer?.files.get("a.yaml")).toBe(configMapText("a", "4"));
  },
);

/** Makes the forge create the next pull request, but lose the response. */
function loseResponse({ forge }: FakeStack): void {
  forge.onRequest = (name) => {
    if (name !== "create") return;
    const number = forge.pulls.length + 1;
    const texts = { title: "Adopt", body: "", url: `https://forge.example/pulls/${number}` };
    const headCommit = forge.offer?.commit ?? "";
    forge.pulls.push({ number, state: "open", headCommit, base: "main", ...texts });
    throw new ForgeError("unreachable", "killed");
  };
}

describe("a pull request whose creation was not confirmed", () => {
  test.each([
    ["after a crash", restartAgent],
    ["after a lost response", async (fake: FakeStack) => await Promise.resolve(fake)],
  ])("%s: a user's close is respected until the drift changes", async (_, resume) => {
    const fake = await openProposalStack();
    loseResponse(fake);
    await revert(fake, "2");
    fake.forge.onRequest = () => undefined;
    fake.forge.change(1, { state: "closed" });
    const again = await resume(fake);
    await again.clock.pass(EVERY_MS);
    await again.stack.pullRequests.settle();
    expect(again.stack.pullRequests.proposal.book).toMatchObject([
      { pullRequest: 1, isDeclined: true },
    ]);
    expect(again.forge.pulls).toHaveLength(1);
    await revert(again, "3");
    await again.clock.pass(EVERY_MS);
    await again.stack.pullRequests.settle();
    expect(again.forge.pulls).toHaveLength(2);
  });

  test("the close of an earlier pull request is not mistaken for a close of this one", async () => {
    const fake = await openProposalStack();
    await revert(fake, "2");
    fake.forge.change(1, { state: "closed" });
    await fake.clock.pass(EVERY_MS);
    await fake.stack.pullRequests.settle();
    fake.forge.onRequest = (name) => {
      if (name === "create") throw new ForgeError("unreachable", "killed");
    };
    await revert(fake, "3");
    // Forges report the branch's current tip even for a pull request that was closed earlier.
    fake.forge.change(1, { headCommit: fake.forge.offer?.commit ?? "" });
    const again = await restartAgent(fake);
    expect(again.stack.pullRequests.proposal.book).toMatchObject([
      { pullRequest: 2, isDeclined: false },
    ]);
    expect(again.forge.pulls.map(({ state }) => state)).toEqual(["closed", "open"]);
  });
});

test("after a crash following our own close, recurring drift does not count as declined", async () => {
  const fake = await openProposalStack();
  await snapshot(fake, proposed("x"));
  fake.forge.onRequest = (name) => {
    if (name === "comment") throw new ForgeError("unreachable", "killed");
  };
  await snapshot(fake);
  await fake.clock.pass(EVERY_MS);
  await fake.stack.pullRequests.settle();
  expect(fake.forge.changes.at(-1)).toBe("close 1");
  fake.stack.pullRequests.stop();
  fake.forge.onRequest = () => undefined;
  const again = openFakeStack({ config: PROPOSAL_CONFIG, like: fake });
  await again.stack.restore();
  await snapshot(again, proposed("x"));
  expect(again.stack.pullRequests.proposal.book).toMatchObject([{ isDeclined: false }]);
});
