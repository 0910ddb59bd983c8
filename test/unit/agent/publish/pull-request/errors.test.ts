import { describe, expect, test } from "vitest";
import { ForgeError } from "../../../../../src/core/model/base/errors.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import {
  EVERY_MS,
  openProposalStack,
  pass,
  restartAgent,
  snapshot,
} from "../../../../support/agent/proposal-fixture.ts";
import { proposed } from "../../../../support/documents/proposal-builder.ts";

const RETRY_MS = 30_000;

describe("forge errors", () => {
  test("a failing forge is not retried on every pass, and gets the update once it recovers", async () => {
    const fake = await openProposalStack();
    fake.forge.error = new ForgeError("unreachable", "the forge is down");
    await snapshot(fake, proposed("x"));
    await snapshot(fake, proposed("x"));
    const { reads } = fake.forge;
    await snapshot(fake, proposed("x"));
    expect(fake.forge.reads).toBe(reads);
    expect(fake.stack.errors.get("forge")?.code).toBe("unreachable");
    fake.forge.error = undefined;
    await fake.clock.pass(RETRY_MS);
    await fake.stack.pullRequests.settle();
    expect(fake.forge.pulls).toHaveLength(1);
    expect(fake.stack.errors.has("forge")).toBe(false);
  });

  test("the forge's Retry-After is respected", async () => {
    const fake = await openProposalStack();
    const retryAtMs = fake.clock.now() + 10 * RETRY_MS;
    fake.forge.error = new ForgeError("rate-limited", "slow down", { retryAtMs });
    await snapshot(fake, proposed("x"));
    const { reads } = fake.forge;
    await fake.clock.pass(9 * RETRY_MS);
    expect(fake.forge.reads).toBe(reads);
  });

  test("a branch with another author's commits is not overwritten, and the status reports it", async () => {
    const fake = await openProposalStack();
    await snapshot(fake, proposed("x"));
    const { offer } = fake.forge;
    if (offer !== undefined) fake.forge.offer = { ...offer, commit: "theirs", isOurs: false };
    await fake.clock.pass(EVERY_MS);
    await snapshot(fake, proposed("x", { live: "3" }));
    expect(fake.forge.changes).toHaveLength(2);
    expect(fake.stack.errors.get("forge")?.message).toMatch(
      /^cannot update pull request 1: branch lockstep\/demo\/shop-adopt has commits that Lockstep did not push/,
    );
  });

  test("after reports.author changes, only a commit that we recorded as ours is overwritten", async () => {
    const fake = await openProposalStack();
    await snapshot(fake, proposed("x"));
    await fake.clock.pass(2_000);
    await pass(fake);
    const { offer } = fake.forge;
    if (offer !== undefined) fake.forge.offer = { ...offer, isOurs: false };
    const again = await restartAgent(fake);
    await snapshot(again, proposed("x", { live: "3" }));
    await again.clock.pass(EVERY_MS);
    await again.stack.pullRequests.settle();
    expect(again.stack.errors.list().length).toBe(0);
    const made = again.forge.offer;
    expect(made?.files.get("a.yaml")).toBe(configMapText("a", "3"));
    if (made !== undefined) again.forge.offer = { ...made, commit: "theirs", isOurs: false };
    await again.clock.pass(EVERY_MS);
    await snapshot(again, proposed("x", { live: "4" }));
    expect(again.stack.errors.get("forge")?.message).toMatch(
      /branch lockstep\S+ has commits that Lockstep did not push/,
    );
  });

  test("a merged pull request leaves the status, even if another author then pushes to its branch", async () => {
    const fake = await openProposalStack();
    await snapshot(fake, proposed("x"));
    const { offer } = fake.forge;
    if (offer !== undefined) fake.forge.offer = { ...offer, commit: "theirs", isOurs: false };
    fake.forge.change(1, { state: "merged" });
    await fake.clock.pass(EVERY_MS);
    await snapshot(fake, proposed("x", { live: "3" }));
    await pass(fake);
    expect(fake.stack.errors.has("forge")).toBe(true);
    expect(fake.stack.status.pullRequest).toBeUndefined();
  });
});
