import { describe, expect, test } from "vitest";
import {
  PROPOSALS_MAX,
  type ProposedDrift,
} from "../../../../../src/core/drift/proposals/proposal.ts";
import type { FakeStack } from "../../../../support/agent/fake-stack.ts";
import {
  openProposalStack,
  pass,
  publishAllReverted,
  publishObserved,
  REPORT_INTERVAL_MS,
  restartAgent,
} from "../../../../support/agent/proposal-fixture.ts";
import { proposedDrift } from "../../../../support/documents/proposal-builder.ts";

/** The manifest of a ConfigMap with these values under the keys `k0`, `k1`, …. */
function configMapWith(name: string, values: readonly string[]): string {
  const lines = values.map((value, index) => `  k${index}: ${value}\n`);
  return `apiVersion: v1\nkind: ConfigMap\nmetadata: { name: ${name} }\ndata:\n${lines.join("")}`;
}

function driftsOf(name: string, count: number): readonly ProposedDrift[] {
  const id = { group: "", kind: "ConfigMap", namespace: "shop", name };
  return Array.from({ length: count }, (_, index) => proposedDrift(`k${index}`, { id }));
}

/**
 * A stack with two ConfigMaps: `a` has `count` editable values, and `b` has 150 whose YAML tags
 * prevent edits.
 */
async function openLargeStack(count: number): Promise<FakeStack> {
  const fake = await openProposalStack();
  fake.source.commit({
    "a.yaml": configMapWith(
      "a",
      Array.from({ length: count }, () => '"1"'),
    ),
    "b.yaml": configMapWith(
      "b",
      Array.from({ length: 150 }, () => '!!str "1"'),
    ),
  });
  await pass(fake);
  fake.forge.writes.splice(0);
  return fake;
}

describe("more drift than fits in one pull request", () => {
  test("drift that cannot be adopted does not displace older drift that can", async () => {
    const fake = await openLargeStack(2);
    await publishObserved(fake, ...driftsOf("a", 2), ...driftsOf("b", 150));
    // `offered` is the number of proposed changes.
    expect(fake.reconciler.readers.pullRequests.pullRequestState.pullRequest).toMatchObject({
      offered: 2,
    });
    expect([...(fake.forge.branchTip?.files.keys() ?? [])]).toContain("a.yaml");
    const body = fake.forge.pulls[0]?.body ?? "";
    expect(body).toContain("Not included: 150 more differences");
    expect(body).not.toContain("deferred until");
  });

  test("the newest adoptable drift is proposed, and the body mentions the rest", async () => {
    const fake = await openLargeStack(PROPOSALS_MAX + 5);
    await publishObserved(fake, ...driftsOf("b", 1), ...driftsOf("a", PROPOSALS_MAX + 5));
    expect(fake.reconciler.readers.pullRequests.pullRequestState.pullRequest).toMatchObject({
      offered: PROPOSALS_MAX,
    });
    const text = fake.forge.branchTip?.files.get("a.yaml") ?? "";
    // `PROPOSALS_MAX` is 100, so the five oldest drifts, `k0` to `k4`, are left out.
    expect(text).toContain('  k4: "1"\n  k5: "2"\n');
    expect(text).toContain('  k104: "2"\n');
    // The sixth is the drift of `b`, whose file is skipped once the pull request is full.
    const overflowNote =
      "6 more differences are deferred until some of the changes above are resolved: older ones that do not fit, and those in files that were not read.";
    expect(fake.forge.pulls[0]?.body).toContain(overflowNote);
  });

  test("only as many long values are proposed as can be stored, so a close declines each, even across a restart", async () => {
    const fake = await openLargeStack(PROPOSALS_MAX);
    const drifts = driftsOf("a", PROPOSALS_MAX).map((each) => ({
      ...each,
      live: "x".repeat(1_000),
    }));
    await publishAllReverted(fake, drifts);
    const { offered: proposedCount = 0 } =
      fake.reconciler.readers.pullRequests.pullRequestState.pullRequest ?? {};
    expect(proposedCount).toBeGreaterThan(40);
    fake.forge.editPullRequest(1, { state: "closed" });
    await fake.clock.advance(REPORT_INTERVAL_MS);
    await fake.reconciler.readers.pullRequests.settle();
    await pass(fake);
    const restarted = await restartAgent(fake);
    await restarted.clock.advance(REPORT_INTERVAL_MS);
    await publishAllReverted(restarted, drifts);
    const declined = restarted.reconciler.readers.pullRequests.pullRequestState.proposals.filter(
      ({ isDeclined }) => isDeclined,
    );
    expect(declined).toHaveLength(proposedCount);
    // The declined proposals leave almost no room for others.
    expect(
      restarted.reconciler.readers.pullRequests.pullRequestState.pullRequest?.offered ?? 0,
    ).toBeLessThan(3);
  });

  test("no more files are read once the pull request is full", async () => {
    const fake = await openLargeStack(PROPOSALS_MAX);
    fake.source.requests.splice(0);
    await publishObserved(fake, ...driftsOf("b", 150), ...driftsOf("a", PROPOSALS_MAX));
    // "blob" is the request for the content of a file.
    const blobReads = fake.source.requests.filter((line) => line === "blob");
    expect(blobReads).toHaveLength(1);
  });
});
