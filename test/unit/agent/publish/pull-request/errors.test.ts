import { describe, expect, test } from "vitest";
import { ForgeError } from "../../../../../src/core/model/base/errors.ts";
import { configMapText, openFakeStack } from "../../../../support/agent/fake-stack.ts";
import {
  openProposalStack,
  PROPOSAL_CONFIG,
  pass,
  publishObserved,
  REPORT_INTERVAL_MS,
  restartAgent,
} from "../../../../support/agent/proposal-fixture.ts";
import { proposedDrift } from "../../../../support/documents/proposal-builder.ts";

const RETRY_MS = 30_000;

describe("forge errors", () => {
  test("a failing forge is not retried on every pass, and gets the update once it recovers", async () => {
    const fake = await openProposalStack();
    fake.forge.error = new ForgeError("unreachable", "the forge is down");
    await publishObserved(fake, proposedDrift("x"));
    await publishObserved(fake, proposedDrift("x"));
    const { requestCount } = fake.forge;
    await publishObserved(fake, proposedDrift("x"));
    expect(fake.forge.requestCount).toBe(requestCount);
    expect(fake.reconciler.errors.get("forge")?.code).toBe("unreachable");
    fake.forge.error = undefined;
    await fake.clock.advance(RETRY_MS);
    await fake.reconciler.readers.pullRequests.settle();
    expect(fake.forge.pulls).toHaveLength(1);
    expect(fake.reconciler.errors.has("forge")).toBe(false);
  });

  test("the forge's Retry-After is respected", async () => {
    const fake = await openProposalStack();
    const retryAtMs = fake.clock.now() + 10 * RETRY_MS;
    fake.forge.error = new ForgeError("rate-limited", "slow down", { retryAtMs });
    await publishObserved(fake, proposedDrift("x"));
    const { requestCount } = fake.forge;
    await fake.clock.advance(9 * RETRY_MS);
    expect(fake.forge.requestCount).toBe(requestCount);
  });

  test.each([
    { code: "rate-limited", inSync: true, errors: 0, warnings: 1 },
    { code: "unauthorized", inSync: false, errors: 1, warnings: 0 },
  ] as const)("after $code, the stack is in sync: $inSync", async ({ code, ...expected }) => {
    const fake = openFakeStack({
      config: PROPOSAL_CONFIG.filter((line) => line !== "mode: observe"),
    });
    async function passTwice(): Promise<typeof fake.reconciler.status> {
      await pass(fake);
      await fake.reconciler.readers.pullRequests.settle();
      await pass(fake);
      return fake.reconciler.status;
    }
    fake.forge.error = new ForgeError(code, "no", { retryAtMs: fake.clock.now() + RETRY_MS });
    fake.source.commit({ "a.yaml": configMapText("a", "1") });
    const { inSync, refusals, lints } = await passTwice();
    expect({ inSync, errors: refusals.length, warnings: lints.length }).toEqual(expected);
    expect(JSON.stringify([refusals, lints])).toContain("cannot look for a drift pull request: no");
    fake.forge.error = undefined;
    await fake.clock.advance(2 * RETRY_MS);
    expect(await passTwice()).toMatchObject({ inSync: true, refusals: [], lints: [] });
  });

  test("a branch with another author's commits is not overwritten, and the status reports it", async () => {
    const fake = await openProposalStack();
    await publishObserved(fake, proposedDrift("x"));
    const { branchTip } = fake.forge;
    if (branchTip !== undefined) {
      fake.forge.branchTip = { ...branchTip, commit: "foreign-commit", isOurs: false };
    }
    await fake.clock.advance(REPORT_INTERVAL_MS);
    await publishObserved(fake, proposedDrift("x", { live: "3" }));
    // The only writes are the first push and the creation of the pull request.
    expect(fake.forge.writes).toHaveLength(2);
    expect(fake.reconciler.errors.get("forge")?.message).toMatch(
      /^cannot update pull request 1: branch lockstep\/demo\/shop-adopt has commits that Lockstep did not push/,
    );
  });

  test("after reports.author changes, Lockstep overwrites its last pushed commit, but not a user's", async () => {
    const fake = await openProposalStack();
    await publishObserved(fake, proposedDrift("x"));
    // Let a pass store the id of the pushed commit in the state ConfigMap.
    await fake.clock.advance(2_000);
    await pass(fake);
    // Simulate the new `reports.author`: the commit's committer no longer matches it.
    const { branchTip } = fake.forge;
    if (branchTip !== undefined) fake.forge.branchTip = { ...branchTip, isOurs: false };
    const restarted = await restartAgent(fake);
    await publishObserved(restarted, proposedDrift("x", { live: "3" }));
    await restarted.clock.advance(REPORT_INTERVAL_MS);
    await restarted.reconciler.readers.pullRequests.settle();
    expect(restarted.reconciler.errors.list().length).toBe(0);
    const rebuiltTip = restarted.forge.branchTip;
    expect(rebuiltTip?.files.get("a.yaml")).toBe(configMapText("a", "3"));
    if (rebuiltTip !== undefined) {
      restarted.forge.branchTip = { ...rebuiltTip, commit: "foreign-commit", isOurs: false };
    }
    await restarted.clock.advance(REPORT_INTERVAL_MS);
    await publishObserved(restarted, proposedDrift("x", { live: "4" }));
    expect(restarted.reconciler.errors.get("forge")?.message).toMatch(
      /branch lockstep\S+ has commits that Lockstep did not push/,
    );
  });

  test("a merged pull request is removed from the status, even if another author then pushes to its branch", async () => {
    const fake = await openProposalStack();
    await publishObserved(fake, proposedDrift("x"));
    const { branchTip } = fake.forge;
    if (branchTip !== undefined) {
      fake.forge.branchTip = { ...branchTip, commit: "foreign-commit", isOurs: false };
    }
    fake.forge.editPullRequest(1, { state: "merged" });
    await fake.clock.advance(REPORT_INTERVAL_MS);
    await publishObserved(fake, proposedDrift("x", { live: "3" }));
    await pass(fake);
    expect(fake.reconciler.errors.has("forge")).toBe(true);
    expect(fake.reconciler.status.pullRequest).toBeUndefined();
  });
});
