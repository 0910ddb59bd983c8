import { expect, test } from "vitest";
import { readOffers } from "../../../../src/core/offer/storage.ts";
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

const WITH_PASSWORD = "https://anna:hunter2@db.example/";

async function poll(world: FakeStack): Promise<void> {
  await world.clock.pass(EVERY_MS);
  await world.stack.pullRequests.settle();
}

test("drift with a credential is reported and stored without its value", async () => {
  const world = await openOffering();
  await revert(world, WITH_PASSWORD);
  await poll(world);
  const { storedText } = world.stack.pullRequests;
  expect(world.forge.pulls).toMatchObject([
    { state: "open", body: expect.stringContaining("holds a credential") },
  ]);
  expect(world.forge.offer?.files.has("a.yaml")).toBe(false);
  expect(JSON.stringify([world.forge.pulls, storedText])).not.toContain("hunter2");
  expect(readOffers(storedText).book).toEqual(world.stack.pullRequests.proposal.book);
});

test.each(["closed", "merged"] as const)(
  "a %s report is not opened again after a restart, until there is new drift",
  async (state) => {
    const first = await openOffering();
    await revert(first, WITH_PASSWORD);
    first.forge.change(1, { state });
    await poll(first);
    await pass(first);
    const world = await startAnew(first);
    await revert(world, WITH_PASSWORD);
    await poll(world);
    expect(world.forge.pulls).toHaveLength(1);

    await look(world, offered("y", { live: WITH_PASSWORD }));
    expect(world.forge.pulls[1]?.title).toMatch(/^Report 2 changes/);
  },
);

test("a report is closed when its drift is gone", async () => {
  const world = await openOffering();
  await look(
    world,
    offered("x", { class: "missing", path: "", live: undefined, desired: undefined }),
  );
  expect(world.forge.pulls[0]?.body).toContain("the object was deleted");
  await look(world);
  await poll(world);
  expect(world.forge.pulls).toMatchObject([{ state: "closed" }]);
});
