import { describe, expect, test } from "vitest";
import { ForgeError } from "../../../../src/core/base/errors.ts";
import type { OfferedDrift } from "../../../../src/core/offer/offer.ts";
import { configMapText, type FakeStack } from "../../../support/agent/fake-stack.ts";
import { expireLease, setLeader } from "../../../support/agent/leadership.ts";
import {
  EVERY_MS,
  look,
  openOffering,
  pass,
  startAnew,
} from "../../../support/agent/offer-world.ts";
import { found, offered } from "../../../support/documents/offer-builder.ts";

describe("the rate limit of pull requests", () => {
  test("webhooks caused by our own pushes do not speed up the rebuilds", async () => {
    const world = await openOffering();
    for (let live = 2; live < 22; live += 1) {
      world.stack.pullRequests.refresh();
      await look(world, offered("x", { live: String(live) }));
      await world.clock.pass(10_000);
    }
    await world.stack.pullRequests.settle();
    expect(world.forge.changes).toHaveLength(2);
    await world.clock.pass(EVERY_MS);
    await world.stack.pullRequests.settle();
    expect(world.forge.offer?.files.get("a.yaml")).toBe(configMapText("a", "21"));
    expect(world.forge.changes).toHaveLength(4);
  });

  test.each([false, true])(
    "drift that comes and goes for a day opens at most ten pull requests (webhooks: %s)",
    async (hasHooks) => {
      const world = await openOffering();
      await comeAndGo(world, async (drifts) => {
        if (hasHooks) world.stack.pullRequests.refresh();
        await look(world, ...drifts);
      });
      expect(world.forge.pulls.length).toBeLessThanOrEqual(10);
      await look(world, offered("x"));
      await world.clock.pass(100 * EVERY_MS);
      await world.stack.pullRequests.settle();
      expect(world.stack.pullRequests.proposal.pullRequest).toMatchObject({ offered: 1 });
    },
  );
});

test("drift that comes and goes twenty times, with a restart each time, opens at most six pull requests", async () => {
  let world = await openOffering();
  for (let time = 0; time < 20; time += 1) {
    await look(world, offered("x"));
    await world.clock.pass(EVERY_MS);
    await world.stack.pullRequests.settle();
    world = await startAnew(world);
    await world.clock.pass(EVERY_MS);
    await world.stack.pullRequests.settle();
  }
  expect(world.forge.pulls.length).toBeLessThanOrEqual(6);
  await look(world, offered("x"));
  await world.clock.pass(40 * EVERY_MS);
  await world.stack.pullRequests.settle();
  expect(world.stack.pullRequests.proposal.pullRequest).toMatchObject({ offered: 1 });
});

describe("a drift that comes and goes for a day opens at most ten pull requests", () => {
  test("while a declined pull request is polled for a reopening", async () => {
    const world = await openOffering();
    const declined = offered("y", { path: "/data/y", class: "added", desired: undefined });
    await look(world, declined);
    world.forge.change(1, { state: "closed" });
    await world.clock.pass(EVERY_MS);
    await world.stack.pullRequests.settle();
    expect(world.stack.pullRequests.proposal.book).toMatchObject([{ isDeclined: true }]);
    await comeAndGo(world, async (drifts) => {
      await look(world, declined, ...drifts);
    });
    expect(world.forge.pulls.length).toBeLessThanOrEqual(1 + 10);
    world.forge.change(1, { state: "open" });
    await world.clock.pass(EVERY_MS);
    await world.stack.pullRequests.settle();
    expect(world.stack.pullRequests.proposal.book).toMatchObject([{ isDeclined: false }]);
  });

  test("if the forge rejects comments", async () => {
    const world = await openOffering();
    const refusal = new ForgeError("refused", "no comments here");
    world.forge.onRequest = (name) => {
      world.forge.refusal = name === "comment" ? refusal : undefined;
    };
    await comeAndGo(world, async (drifts) => {
      await look(world, ...drifts);
    });
    expect(world.forge.pulls.length).toBeLessThanOrEqual(10);
  });

  test("if the forge fails intermittently", async () => {
    const world = await openOffering();
    await comeAndGo(world, async (drifts) => {
      if (drifts.length > 0) {
        world.forge.refusal = new ForgeError("unreachable", "the forge is down");
        world.stack.pullRequests.refresh();
      }
      await look(world, ...drifts);
      world.forge.refusal = undefined;
    });
    expect(world.forge.pulls.length).toBeLessThanOrEqual(10);
  });
});

/** Simulates a day in which every other pass finds the drift `x`. */
async function comeAndGo(
  world: FakeStack,
  see: (drifts: readonly OfferedDrift[]) => Promise<void>,
): Promise<void> {
  for (let time = 0; time < 288; time += 1) {
    await see(time % 2 === 0 ? [offered("x")] : []);
    await world.clock.pass(EVERY_MS);
    await world.stack.pullRequests.settle();
  }
}

test("a webhook reveals a user's close even while an update is deferred", async () => {
  const world = await openOffering();
  await look(world, offered("x"));
  const other = offered("y", { path: "/data/y", class: "added", desired: undefined });
  world.stack.pullRequests.refresh();
  await look(world, offered("x"), other);
  world.forge.change(1, { state: "closed" });
  world.stack.pullRequests.refresh();
  await look(world, offered("x"), other);
  expect(world.stack.pullRequests.proposal.book).toMatchObject([
    { isDeclined: true },
    { isDeclined: false },
  ]);
  expect(world.forge.pulls).toHaveLength(2);
});

test("drift that Git has settled causes no more forge reads, although each pass finds it", async () => {
  const world = await openOffering();
  const held = offered("x", { desired: "0" });
  await look(world, held);
  const { reads } = world.forge;
  for (let time = 0; time < 5; time += 1) {
    await look(world, held);
    await world.clock.pass(EVERY_MS);
  }
  expect(world.forge.reads).toBe(reads);
  await look(world, held, offered("y", { path: "/data/y", class: "added", desired: undefined }));
  expect(world.forge.pulls).toHaveLength(1);
});

describe("after another process takes the Lease", () => {
  test("the former leader sends nothing to the forge until it leads again", async () => {
    const world = await openOffering();
    await look(world, offered("x"));
    const { reads } = world.forge;
    expireLease(world.stack);
    await world.clock.pass(10 * EVERY_MS);
    await world.stack.pullRequests.settle();
    world.stack.commitStatuses.publish();
    expect(world.forge.reads).toBe(reads);
    setLeader(world.stack, true);
    await world.clock.pass(EVERY_MS);
    await world.stack.pullRequests.settle();
    expect(world.forge.reads).toBeGreaterThan(reads);
  });

  test("proposals that the other leader ended are not proposed again", async () => {
    const world = await openOffering();
    world.stack.pullRequests.publish({
      found: [found(offered("x"), "reverted")],
      judged: new Set(),
    });
    await world.stack.pullRequests.settle();
    await world.clock.pass(2_000);
    await pass(world);
    await world.stack.state.write(() => ({ offers: "" }));
    setLeader(world.stack, false);
    setLeader(world.stack, true);
    await pass(world);
    expect(world.stack.pullRequests.proposal.book).toEqual([]);
  });
});
