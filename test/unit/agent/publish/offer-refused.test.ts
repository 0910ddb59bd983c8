import { describe, expect, test } from "vitest";
import { ForgeError } from "../../../../src/core/base/errors.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import {
  EVERY_MS,
  look,
  openOffering,
  pass,
  startAnew,
} from "../../../support/agent/offer-world.ts";
import { offered } from "../../../support/documents/offer-builder.ts";

const RETRY_MS = 30_000;

describe("forge errors", () => {
  test("a failing forge is not retried on every pass, and gets the update once it recovers", async () => {
    const world = await openOffering();
    world.forge.refusal = new ForgeError("unreachable", "the forge is down");
    await look(world, offered("x"));
    await look(world, offered("x"));
    const { reads } = world.forge;
    await look(world, offered("x"));
    expect(world.forge.reads).toBe(reads);
    expect(world.stack.errors.get("forge")?.code).toBe("unreachable");
    world.forge.refusal = undefined;
    await world.clock.pass(RETRY_MS);
    await world.stack.pullRequests.settle();
    expect(world.forge.pulls).toHaveLength(1);
    expect(world.stack.errors.has("forge")).toBe(false);
  });

  test("the forge's Retry-After is respected", async () => {
    const world = await openOffering();
    const retryAtMs = world.clock.now() + 10 * RETRY_MS;
    world.forge.refusal = new ForgeError("rate-limited", "slow down", { retryAtMs });
    await look(world, offered("x"));
    const { reads } = world.forge;
    await world.clock.pass(9 * RETRY_MS);
    expect(world.forge.reads).toBe(reads);
  });

  test("a branch with another author's commits is not overwritten, and the status reports it", async () => {
    const world = await openOffering();
    await look(world, offered("x"));
    const { offer } = world.forge;
    if (offer !== undefined) world.forge.offer = { ...offer, commit: "theirs", isOurs: false };
    await world.clock.pass(EVERY_MS);
    await look(world, offered("x", { live: "3" }));
    expect(world.forge.changes).toHaveLength(2);
    expect(world.stack.errors.get("forge")?.message).toMatch(
      /^cannot update pull request 1: branch lockstep\/demo\/shop-adopt has commits that Lockstep did not push/,
    );
  });

  test("after reports.author changes, only a commit that we recorded as ours is overwritten", async () => {
    const world = await openOffering();
    await look(world, offered("x"));
    await world.clock.pass(2_000);
    await pass(world);
    const { offer } = world.forge;
    if (offer !== undefined) world.forge.offer = { ...offer, isOurs: false };
    const again = await startAnew(world);
    await look(again, offered("x", { live: "3" }));
    await again.clock.pass(EVERY_MS);
    await again.stack.pullRequests.settle();
    expect(again.stack.errors.list().length).toBe(0);
    const made = again.forge.offer;
    expect(made?.files.get("a.yaml")).toBe(configMapText("a", "3"));
    if (made !== undefined) again.forge.offer = { ...made, commit: "theirs", isOurs: false };
    await again.clock.pass(EVERY_MS);
    await look(again, offered("x", { live: "4" }));
    expect(again.stack.errors.get("forge")?.message).toMatch(
      /branch lockstep\S+ has commits that Lockstep did not push/,
    );
  });

  test("a merged pull request leaves the status, even if another author then pushes to its branch", async () => {
    const world = await openOffering();
    await look(world, offered("x"));
    const { offer } = world.forge;
    if (offer !== undefined) world.forge.offer = { ...offer, commit: "theirs", isOurs: false };
    world.forge.change(1, { state: "merged" });
    await world.clock.pass(EVERY_MS);
    await look(world, offered("x", { live: "3" }));
    await pass(world);
    expect(world.stack.errors.has("forge")).toBe(true);
    expect(world.stack.status.pullRequest).toBeUndefined();
  });
});
