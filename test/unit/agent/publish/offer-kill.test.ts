import { describe, expect, test } from "vitest";
import { ForgeError } from "../../../../src/core/base/errors.ts";
import type { OfferedDrift } from "../../../../src/core/offer/offer.ts";
import { configMapText, type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import {
  EVERY_MS,
  look,
  OFFERING,
  openOffering,
  pass,
  revert,
  startAnew,
} from "../../../support/agent/offer-world.ts";
import { offered } from "../../../support/documents/offer-builder.ts";

/** Simulates a crash: after `after` more requests, none reaches the forge. */
function killAfter(world: FakeStack, after: number): void {
  let left = after;
  world.forge.onRequest = () => {
    left -= 1;
    if (left < 0) throw new ForgeError("unreachable", "killed");
  };
}

const AFTER = [0, 1, 2, 3, 4, 5, 6, 7];

test.each(AFTER)(
  "after a crash at request %i of opening, updating or closing, one pull request is open and has the latest value",
  async (after) => {
    let world = openFakeStack({ config: OFFERING });
    world.source.commit({ "a.yaml": configMapText("a", "1") });
    await pass(world);
    const stories: readonly (readonly OfferedDrift[])[] = [
      [offered("x")],
      [offered("x", { live: "3" })],
      [],
      [offered("x", { live: "4" })],
    ];
    for (const drifts of stories) {
      killAfter(world, after);
      await look(world, ...drifts);
      world = await startAnew(world);
      await look(world, ...drifts);
      // A close after a restart counts as our own, so the next pull request is delayed.
      await world.clock.pass(20 * EVERY_MS);
      await look(world, ...drifts);
      const open = world.forge.pulls.filter(({ state }) => state === "open");
      expect(open).toHaveLength(drifts.length);
    }
    expect(world.forge.offer?.files.get("a.yaml")).toBe(configMapText("a", "4"));
  },
);

/** The forge creates the next pull request, but the response is lost. */
function loseAnswer({ forge }: FakeStack): void {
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
    ["killed", startAnew],
    ["without an answer", async (world: FakeStack) => await Promise.resolve(world)],
  ])("%s: a user's close is respected until the drift changes", async (_, goOn) => {
    const world = await openOffering();
    loseAnswer(world);
    await revert(world, "2");
    world.forge.onRequest = () => undefined;
    world.forge.change(1, { state: "closed" });
    const again = await goOn(world);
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
    const world = await openOffering();
    await revert(world, "2");
    world.forge.change(1, { state: "closed" });
    await world.clock.pass(EVERY_MS);
    await world.stack.pullRequests.settle();
    world.forge.onRequest = (name) => {
      if (name === "create") throw new ForgeError("unreachable", "killed");
    };
    await revert(world, "3");
    // Forges report the branch's current tip even for a pull request that was closed earlier.
    world.forge.change(1, { headCommit: world.forge.offer?.commit ?? "" });
    const again = await startAnew(world);
    expect(again.stack.pullRequests.proposal.book).toMatchObject([
      { pullRequest: 2, isDeclined: false },
    ]);
    expect(again.forge.pulls.map(({ state }) => state)).toEqual(["closed", "open"]);
  });
});

test("after a crash following our own close, recurring drift does not count as declined", async () => {
  const world = await openOffering();
  await look(world, offered("x"));
  world.forge.onRequest = (name) => {
    if (name === "comment") throw new ForgeError("unreachable", "killed");
  };
  await look(world);
  await world.clock.pass(EVERY_MS);
  await world.stack.pullRequests.settle();
  expect(world.forge.changes.at(-1)).toBe("close 1");
  world.stack.pullRequests.stop();
  world.forge.onRequest = () => undefined;
  const again = openFakeStack({ config: OFFERING, like: world });
  await again.stack.restore();
  await look(again, offered("x"));
  expect(again.stack.pullRequests.proposal.book).toMatchObject([{ isDeclined: false }]);
});
