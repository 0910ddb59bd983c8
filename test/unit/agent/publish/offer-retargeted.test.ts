import { describe, expect, test } from "vitest";
import { explainPullRequest } from "../../../../src/core/messages/adoption.ts";
import { configMapText, type FakeStack } from "../../../support/agent/fake-stack.ts";
import { EVERY_MS, look, openOffering, pass } from "../../../support/agent/offer-world.ts";
import { offered } from "../../../support/documents/offer-builder.ts";

const OPENED = ["push a.yaml", "create 1: Adopt 1 change made in demo into stack shop"];

/** A stack whose pull request a user has retargeted to the branch `release`. */
async function openRetargeted(): Promise<FakeStack> {
  const world = await openOffering();
  await look(world, offered("x"));
  world.forge.change(1, { base: "release" });
  await world.clock.pass(EVERY_MS);
  await world.stack.pullRequests.settle();
  return world;
}

describe("a pull request that a user retargeted to another branch", () => {
  test("is left unchanged, no second one is opened, and the status reports it", async () => {
    const world = await openRetargeted();
    await look(world, offered("x", { live: "3" }));
    await world.clock.pass(EVERY_MS);
    await look(world);
    await world.clock.pass(EVERY_MS);
    await world.stack.pullRequests.settle();
    expect(world.forge.changes).toEqual(OPENED);
    await look(world, offered("x"));
    await pass(world);
    const { pullRequest } = world.stack.status;
    expect(pullRequest).toMatchObject({ number: 1, base: "release" });
    expect(pullRequest && explainPullRequest(pullRequest)).toMatch(
      /^pull request 1 proposes \d changes? to release, which is not the synced branch; Lockstep will not update it/,
    );
  });

  test("is rebuilt once it targets the original branch again", async () => {
    const world = await openRetargeted();
    await look(world, offered("x", { live: "3" }));
    world.forge.change(1, { base: "main" });
    await world.clock.pass(EVERY_MS);
    await world.stack.pullRequests.settle();
    expect(world.forge.offer?.files.get("a.yaml")).toBe(configMapText("a", "3"));
    expect(world.stack.pullRequests.proposal.pullRequest).toEqual({
      number: 1,
      url: world.forge.pulls[0]?.url,
      offered: 1,
    });
  });

  test.each(["closed", "merged"] as const)(
    "once %s, the same drift is not proposed again, but another value is",
    async (state) => {
      const world = await openRetargeted();
      world.forge.change(1, { state });
      await world.clock.pass(EVERY_MS);
      await look(world, offered("x"));
      await world.clock.pass(EVERY_MS);
      await world.stack.pullRequests.settle();
      expect(world.forge.changes).toEqual(OPENED);
      expect(world.stack.pullRequests.proposal.book).toMatchObject([{ isDeclined: true }]);
      await look(world, offered("x", { live: "3" }));
      await world.clock.pass(EVERY_MS);
      await world.stack.pullRequests.settle();
      expect(world.forge.pulls).toMatchObject([{ state }, { state: "open", base: "main" }]);
    },
  );
});
