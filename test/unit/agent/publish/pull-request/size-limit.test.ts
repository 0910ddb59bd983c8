import { expect, test } from "vitest";
import { PROPOSALS_MAX } from "../../../../../src/core/edits/proposals/selection.ts";
import { configMapText, type FakeStack } from "../../../../support/agent/fake-stack.ts";
import {
  openProposalStack,
  pass,
  publishAllReverted,
  REPORT_INTERVAL_MS,
  restartAgent,
} from "../../../../support/agent/proposal-fixture.ts";
import { proposedDrift } from "../../../../support/documents/proposal-builder.ts";

/** A stack with this many ConfigMaps, and a reverted edit of each. */
async function editMany(count: number, live: string) {
  const fake = await openProposalStack();
  const names = Array.from({ length: count }, (_, index) => `c${index}`);
  fake.source.commit(
    Object.fromEntries(names.map((name) => [`${name}.yaml`, configMapText(name, "1")])),
  );
  await pass(fake);
  const drifts = names.map((name) =>
    proposedDrift("x", { id: { ...proposedDrift("x").id, name }, live }),
  );
  await publishAllReverted(fake, drifts);
  return { fake, drifts };
}

function editedFiles({ forge }: FakeStack): readonly string[] {
  return [...(forge.branchTip?.files.keys() ?? [])];
}

test("a full pull request has the newest edits, and counts the rest", async () => {
  const { fake } = await editMany(PROPOSALS_MAX + 5, "2");
  expect(editedFiles(fake)).toHaveLength(PROPOSALS_MAX);
  expect(editedFiles(fake)).not.toContain("c4.yaml");
  expect(fake.forge.pulls[0]?.body).toContain("The next pull request will have 5 more edits.");
});

test("after a full pull request is closed, the next has the other edits, even across a restart", async () => {
  const { fake, drifts } = await editMany(70, "on ".repeat(333));
  const declined = editedFiles(fake);
  fake.forge.editPullRequest(1, { state: "closed" });
  await fake.clock.advance(REPORT_INTERVAL_MS);
  await fake.reconciler.readers.pullRequests.settle();
  await pass(fake);
  const restarted = await restartAgent(fake);
  await publishAllReverted(restarted, drifts);
  await restarted.clock.advance(REPORT_INTERVAL_MS);
  await restarted.reconciler.readers.pullRequests.settle();
  expect(restarted.forge.pulls.map(({ state }) => state)).toEqual(["closed", "open"]);
  expect([...declined, ...editedFiles(restarted)].toSorted()).toEqual(
    drifts.map(({ id }) => `${id.name}.yaml`).toSorted(),
  );
});
