import { expect, test } from "vitest";
import { ForgeError } from "../../../../src/core/base/errors.ts";
import { NO_NOTES } from "../../../../src/core/offer/offer.ts";
import { renderOffers } from "../../../../src/core/offer/storage.ts";
import type { FakeStack } from "../../../support/agent/fake-stack.ts";
import {
  EVERY_MS,
  look,
  openOffering,
  pass,
  revert,
  startAnew,
} from "../../../support/agent/offer-world.ts";
import { offered } from "../../../support/documents/offer-builder.ts";

const RETRY_MS = 30_000;

/** A stack whose pull request was opened and could not be labelled. */
async function openUnlabelled(): Promise<FakeStack> {
  const world = await openOffering();
  world.forge.onRequest = (name) => {
    if (name === "label") throw new ForgeError("forbidden", "may not label pull request 1");
  };
  await revert(world, "2");
  return world;
}

test("a failure to label is reported with the pull request's number, and retried", async () => {
  const world = await openUnlabelled();
  await pass(world);
  expect(world.stack.errors.get("forge")?.message).toMatch(/may not label pull request 1$/);
  expect(world.stack.pullRequests.proposal.pullRequest?.number).toBe(1);
  world.forge.onRequest = () => undefined;
  await world.clock.pass(EVERY_MS);
  await world.stack.pullRequests.settle();
  expect(world.forge.labels).toEqual(["drift"]);
  expect(world.stack.errors.has("forge")).toBe(false);
});

test("a lasting failure to label does not change the rate of updates", async () => {
  const world = await openUnlabelled();
  for (let live = 3; live < 20; live += 1) {
    await look(world, offered("x", { live: String(live) }));
    await world.clock.pass(RETRY_MS);
    await world.stack.pullRequests.settle();
  }
  const pushes = world.forge.changes.filter((each) => each.startsWith("push"));
  expect(pushes).toHaveLength(1 + Math.floor((17 * RETRY_MS) / EVERY_MS));
});

test("after a crash before labelling, the labels are added once", async () => {
  const world = await openUnlabelled();
  const again = await startAnew(world);
  expect(again.forge.labels).toEqual(["drift"]);
  await again.clock.pass(2_000);
  await pass(again);
  await startAnew(again);
  expect(again.forge.labels).toEqual(["drift"]);
});

test("labels are not added again after the state is lost, because a user may have removed them", async () => {
  const world = await openOffering();
  await revert(world, "2");
  world.forge.labels.splice(0);
  world.stack.pullRequests.restore(
    renderOffers({ ...world.stack.pullRequests.proposal, notes: NO_NOTES }),
  );
  await world.clock.pass(2 * EVERY_MS);
  await revert(world, "3");
  expect(world.forge.changes.at(-1)).toMatch(/^update 1/);
  expect(world.forge.labels).toEqual([]);
});
