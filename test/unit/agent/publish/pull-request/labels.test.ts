import { expect, test } from "vitest";
import { EMPTY_PULL_REQUEST_RECORD } from "../../../../../src/core/edits/proposals/proposal.ts";
import { ForgeError } from "../../../../../src/core/model/base/errors.ts";
import type { FakeStack } from "../../../../support/agent/fake-stack.ts";
import {
  openProposalStack,
  pass,
  publishObserved,
  publishReverted,
  REPORT_INTERVAL_MS,
  restartAgent,
} from "../../../../support/agent/proposal-fixture.ts";
import { editLogText, proposedDrift } from "../../../../support/documents/proposal-builder.ts";

const RETRY_MS = 30_000;

/** A stack whose pull request was opened and could not be labelled. */
async function openUnlabelled(): Promise<FakeStack> {
  const fake = await openProposalStack();
  fake.forge.onRequest = (name) => {
    if (name === "label") throw new ForgeError("forbidden", "may not label pull request 1");
  };
  await publishReverted(fake, "2");
  return fake;
}

test("a failure to label is reported with the pull request's number, and retried", async () => {
  const fake = await openUnlabelled();
  await pass(fake);
  expect(fake.reconciler.errors.get("forge")?.message).toMatch(/may not label pull request 1$/);
  expect(fake.reconciler.readers.pullRequests.pullRequestState.pullRequest?.number).toBe(1);
  fake.forge.onRequest = () => undefined;
  await fake.clock.advance(REPORT_INTERVAL_MS);
  await fake.reconciler.readers.pullRequests.settle();
  expect(fake.forge.labels).toEqual(["drift"]);
  expect(fake.reconciler.errors.has("forge")).toBe(false);
});

test("a lasting failure to label does not change the rate of updates", async () => {
  const fake = await openUnlabelled();
  for (let live = 3; live < 20; live += 1) {
    await publishObserved(fake, proposedDrift("x", { live: String(live) }));
    await fake.clock.advance(RETRY_MS);
    await fake.reconciler.readers.pullRequests.settle();
  }
  const pushes = fake.forge.writes.filter((each) => each.startsWith("push"));
  // The first push, and then one for each report interval that the 17 rounds span.
  expect(pushes).toHaveLength(1 + Math.floor((17 * RETRY_MS) / REPORT_INTERVAL_MS));
});

test("after a crash before labelling, the labels are added once", async () => {
  const fake = await openUnlabelled();
  const restarted = await restartAgent(fake);
  expect(restarted.forge.labels).toEqual(["drift"]);
  await restarted.clock.advance(2_000);
  await pass(restarted);
  await restartAgent(restarted);
  expect(restarted.forge.labels).toEqual(["drift"]);
});

test("labels are not added again after the state is lost, because a user may have removed them", async () => {
  const fake = await openProposalStack();
  await publishReverted(fake, "2");
  fake.forge.labels.splice(0);
  fake.reconciler.readers.pullRequests.restore(undefined, {
    live: {},
    content: {
      edits: editLogText({
        ...fake.reconciler.readers.pullRequests.pullRequestState,
        // `notes` is the agent's stored record of its pull request.
        notes: EMPTY_PULL_REQUEST_RECORD,
      }),
    },
  });
  await fake.clock.advance(2 * REPORT_INTERVAL_MS);
  await publishReverted(fake, "3");
  expect(fake.forge.writes.at(-1)).toMatch(/^update 1/);
  expect(fake.forge.labels).toEqual([]);
});
