import { describe, expect, test } from "vitest";
import type { ProposedDrift } from "../../../../../src/core/drift/proposals/proposal.ts";
import { ForgeError } from "../../../../../src/core/model/base/errors.ts";
import { configMapText, type FakeStack } from "../../../../support/agent/fake-stack.ts";
import { expireLease, setLeader } from "../../../../support/agent/leadership.ts";
import {
  EVERY_MS,
  openProposalStack,
  pass,
  restartAgent,
  snapshot,
} from "../../../../support/agent/proposal-fixture.ts";
import { found, proposed } from "../../../../support/documents/proposal-builder.ts";

describe("the rate limit of pull requests", () => {
  test("webhooks caused by our own pushes do not speed up the rebuilds", async () => {
    const fake = await openProposalStack();
    for (let live = 2; live < 22; live += 1) {
      fake.stack.pullRequests.refresh();
      await snapshot(fake, proposed("x", { live: String(live) }));
      await fake.clock.pass(10_000);
    }
    await fake.stack.pullRequests.settle();
    expect(fake.forge.changes).toHaveLength(2);
    await fake.clock.pass(EVERY_MS);
    await fake.stack.pullRequests.settle();
    expect(fake.forge.offer?.files.get("a.yaml")).toBe(configMapText("a", "21"));
    expect(fake.forge.changes).toHaveLength(4);
  });

  test.each([false, true])(
    "drift that comes and goes for a day opens at most ten pull requests (webhooks: %s)",
    async (hasHooks) => {
      const fake = await openProposalStack();
      await comeAndGo(fake, async (drifts) => {
        if (hasHooks) fake.stack.pullRequests.refresh();
        await snapshot(fake, ...drifts);
      });
      expect(fake.forge.pulls.length).toBeLessThanOrEqual(10);
      await snapshot(fake, proposed("x"));
      await fake.clock.pass(100 * EVERY_MS);
      await fake.stack.pullRequests.settle();
      expect(fake.stack.pullRequests.proposal.pullRequest).toMatchObject({ offered: 1 });
    },
  );
});

test("drift that comes and goes twenty times, with a restart each time, opens at most six pull requests", async () => {
  let fake = await openProposalStack();
  for (let time = 0; time < 20; time += 1) {
    await snapshot(fake, proposed("x"));
    await fake.clock.pass(EVERY_MS);
    await fake.stack.pullRequests.settle();
    fake = await restartAgent(fake);
    await fake.clock.pass(EVERY_MS);
    await fake.stack.pullRequests.settle();
  }
  expect(fake.forge.pulls.length).toBeLessThanOrEqual(6);
  await snapshot(fake, proposed("x"));
  await fake.clock.pass(40 * EVERY_MS);
  await fake.stack.pullRequests.settle();
  expect(fake.stack.pullRequests.proposal.pullRequest).toMatchObject({ offered: 1 });
});

describe("a drift that comes and goes for a day opens at most ten pull requests", () => {
  test("while a declined pull request is polled for a reopening", async () => {
    const fake = await openProposalStack();
    const declined = proposed("y", { path: "/data/y", class: "added", desired: undefined });
    await snapshot(fake, declined);
    fake.forge.change(1, { state: "closed" });
    await fake.clock.pass(EVERY_MS);
    await fake.stack.pullRequests.settle();
    expect(fake.stack.pullRequests.proposal.book).toMatchObject([{ isDeclined: true }]);
    await comeAndGo(fake, async (drifts) => {
      await snapshot(fake, declined, ...drifts);
    });
    expect(fake.forge.pulls.length).toBeLessThanOrEqual(1 + 10);
    fake.forge.change(1, { state: "open" });
    await fake.clock.pass(EVERY_MS);
    await fake.stack.pullRequests.settle();
    expect(fake.stack.pullRequests.proposal.book).toMatchObject([{ isDeclined: false }]);
  });

  test("if the forge rejects comments", async () => {
    const fake = await openProposalStack();
    const refusal = new ForgeError("refused", "no comments here");
    fake.forge.onRequest = (name) => {
      fake.forge.error = name === "comment" ? refusal : undefined;
    };
    await comeAndGo(fake, async (drifts) => {
      await snapshot(fake, ...drifts);
    });
    expect(fake.forge.pulls.length).toBeLessThanOrEqual(10);
  });

  test("if the forge fails intermittently", async () => {
    const fake = await openProposalStack();
    await comeAndGo(fake, async (drifts) => {
      if (drifts.length > 0) {
        fake.forge.error = new ForgeError("unreachable", "the forge is down");
        fake.stack.pullRequests.refresh();
      }
      await snapshot(fake, ...drifts);
      fake.forge.error = undefined;
    });
    expect(fake.forge.pulls.length).toBeLessThanOrEqual(10);
  });
});

/** Simulates a day in which every other pass finds the drift `x`. */
async function comeAndGo(
  fake: FakeStack,
  see: (drifts: readonly ProposedDrift[]) => Promise<void>,
): Promise<void> {
  for (let time = 0; time < 288; time += 1) {
    await see(time % 2 === 0 ? [proposed("x")] : []);
    await fake.clock.pass(EVERY_MS);
    await fake.stack.pullRequests.settle();
  }
}

test("a webhook reveals a user's close even while an update is deferred", async () => {
  const fake = await openProposalStack();
  await snapshot(fake, proposed("x"));
  const other = proposed("y", { path: "/data/y", class: "added", desired: undefined });
  fake.stack.pullRequests.refresh();
  await snapshot(fake, proposed("x"), other);
  fake.forge.change(1, { state: "closed" });
  fake.stack.pullRequests.refresh();
  await snapshot(fake, proposed("x"), other);
  expect(fake.stack.pullRequests.proposal.book).toMatchObject([
    { isDeclined: true },
    { isDeclined: false },
  ]);
  expect(fake.forge.pulls).toHaveLength(2);
});

test("drift whose Git value has since changed causes no more forge reads, although each pass finds it", async () => {
  const fake = await openProposalStack();
  const held = proposed("x", { desired: "0" });
  await snapshot(fake, held);
  const { reads } = fake.forge;
  for (let time = 0; time < 5; time += 1) {
    await snapshot(fake, held);
    await fake.clock.pass(EVERY_MS);
  }
  expect(fake.forge.reads).toBe(reads);
  await snapshot(
    fake,
    held,
    proposed("y", { path: "/data/y", class: "added", desired: undefined }),
  );
  expect(fake.forge.pulls).toHaveLength(1);
});

describe("after another process takes the Lease", () => {
  test("the former leader sends nothing to the forge until it leads again", async () => {
    const fake = await openProposalStack();
    await snapshot(fake, proposed("x"));
    const { reads } = fake.forge;
    expireLease(fake.stack);
    await fake.clock.pass(10 * EVERY_MS);
    await fake.stack.pullRequests.settle();
    fake.stack.commitStatuses.publish();
    expect(fake.forge.reads).toBe(reads);
    setLeader(fake.stack, true);
    await fake.clock.pass(EVERY_MS);
    await fake.stack.pullRequests.settle();
    expect(fake.forge.reads).toBeGreaterThan(reads);
  });

  test("proposals that the other leader removed are not proposed again", async () => {
    const fake = await openProposalStack();
    fake.stack.pullRequests.publish({
      found: [found(proposed("x"), "reverted")],
      judged: new Set(),
    });
    await fake.stack.pullRequests.settle();
    await fake.clock.pass(2_000);
    await pass(fake);
    await fake.stack.state.write(() => ({ offers: "" }));
    setLeader(fake.stack, false);
    setLeader(fake.stack, true);
    await pass(fake);
    expect(fake.stack.pullRequests.proposal.book).toEqual([]);
  });
});
