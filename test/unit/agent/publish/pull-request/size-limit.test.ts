import { describe, expect, test } from "vitest";
import {
  PROPOSALS_MAX,
  type ProposedDrift,
} from "../../../../../src/core/drift/proposals/proposal.ts";
import type { FakeStack } from "../../../../support/agent/fake-stack.ts";
import {
  EVERY_MS,
  openProposalStack,
  pass,
  restartAgent,
  revertAll,
  snapshot,
} from "../../../../support/agent/proposal-fixture.ts";
import { proposed } from "../../../../support/documents/proposal-builder.ts";

/** The manifest of a ConfigMap with these values under the keys `k0`, `k1`, …. */
function textOf(name: string, values: readonly string[]): string {
  const lines = values.map((value, index) => `  k${index}: ${value}\n`);
  return `apiVersion: v1\nkind: ConfigMap\nmetadata: { name: ${name} }\ndata:\n${lines.join("")}`;
}

function driftsOf(name: string, count: number): readonly ProposedDrift[] {
  const id = { group: "", kind: "ConfigMap", namespace: "shop", name };
  return Array.from({ length: count }, (_, index) => proposed(`k${index}`, { id }));
}

/**
 * A stack with two ConfigMaps: `a` has `count` editable values, and `b` has 150 whose YAML tags
 * prevent edits.
 */
async function openFull(count: number): Promise<FakeStack> {
  const fake = await openProposalStack();
  fake.source.commit({
    "a.yaml": textOf(
      "a",
      Array.from({ length: count }, () => '"1"'),
    ),
    "b.yaml": textOf(
      "b",
      Array.from({ length: 150 }, () => '!!str "1"'),
    ),
  });
  await pass(fake);
  fake.forge.changes.splice(0);
  return fake;
}

describe("more drift than fits in one pull request", () => {
  test("drift that cannot be adopted does not displace older drift that can", async () => {
    const fake = await openFull(2);
    await snapshot(fake, ...driftsOf("a", 2), ...driftsOf("b", 150));
    expect(fake.stack.pullRequests.proposal.pullRequest).toMatchObject({ offered: 2 });
    expect([...(fake.forge.offer?.files.keys() ?? [])]).toContain("a.yaml");
    const body = fake.forge.pulls[0]?.body ?? "";
    expect(body).toContain("Not included: 150 more differences");
    expect(body).not.toContain("they are deferred until");
  });

  test("the newest adoptable drift is proposed, and the body mentions the rest", async () => {
    const fake = await openFull(PROPOSALS_MAX + 5);
    await snapshot(fake, ...driftsOf("b", 1), ...driftsOf("a", PROPOSALS_MAX + 5));
    expect(fake.stack.pullRequests.proposal.pullRequest).toMatchObject({ offered: PROPOSALS_MAX });
    const text = fake.forge.offer?.files.get("a.yaml") ?? "";
    expect(text).toContain('  k4: "1"\n  k5: "2"\n');
    expect(text).toContain('  k104: "2"\n');
    const more = "6 more differences are older than these, or in files that were not read";
    expect(fake.forge.pulls[0]?.body).toContain(`${more}: they are deferred until`);
  });

  test("long values are proposed only as far as they can be stored, so declined ones are not proposed again", async () => {
    const fake = await openFull(PROPOSALS_MAX);
    const drifts = driftsOf("a", PROPOSALS_MAX).map((each) => ({
      ...each,
      live: "x".repeat(1_000),
    }));
    await revertAll(fake, drifts);
    const { offered: count = 0 } = fake.stack.pullRequests.proposal.pullRequest ?? {};
    expect(count).toBeGreaterThan(40);
    fake.forge.change(1, { state: "closed" });
    await fake.clock.pass(EVERY_MS);
    await fake.stack.pullRequests.settle();
    await pass(fake);
    const again = await restartAgent(fake);
    await again.clock.pass(EVERY_MS);
    await revertAll(again, drifts);
    const declined = again.stack.pullRequests.proposal.book.filter(({ isDeclined }) => isDeclined);
    expect(declined).toHaveLength(count);
    // The declined proposals leave almost no room for others.
    expect(again.stack.pullRequests.proposal.pullRequest?.offered ?? 0).toBeLessThan(3);
  });

  test("no more files are read once the pull request is full", async () => {
    const fake = await openFull(PROPOSALS_MAX);
    fake.source.requests.splice(0);
    await snapshot(fake, ...driftsOf("b", 150), ...driftsOf("a", PROPOSALS_MAX));
    const read = fake.source.requests.filter((line) => line === "blob");
    expect(read).toHaveLength(1);
  });
});
