import { describe, expect, test } from "vitest";
import { objectKey } from "../../../../src/core/object/object-id.ts";
import { readOffers } from "../../../../src/core/offer/storage.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import {
  EVERY_MS,
  look,
  OFFERING,
  openOffering,
  pass,
} from "../../../support/agent/offer-world.ts";
import { found, offered } from "../../../support/documents/offer-builder.ts";

describe("the drift pull request", () => {
  test("is opened once for a drift, with the edit, the labels and the number in the status", async () => {
    const world = await openOffering();
    await look(world, offered("x"));
    await look(world, offered("x"));
    expect(world.forge.changes).toEqual([
      "push a.yaml",
      "create 1: Adopt 1 change made in demo into stack shop",
    ]);
    expect(world.forge.offer?.files.get("a.yaml")).toBe(configMapText("a", "2"));
    expect(world.forge.labels).toEqual(["drift"]);
    await pass(world);
    expect(world.stack.status.pullRequest).toMatchObject({ number: 1, offered: 1 });
  });

  test("a burst of changes makes one pull request, rebuilt at most once per reports.every", async () => {
    const world = await openOffering();
    for (let live = 2; live < 50; live += 1) {
      await look(world, offered("x", { live: String(live) }));
    }
    expect(world.forge.changes).toHaveLength(2);
    await world.clock.pass(EVERY_MS);
    await world.stack.pullRequests.settle();
    expect(world.forge.changes.slice(2)).toEqual([
      "push a.yaml",
      "update 1: Adopt 1 change made in demo into stack shop",
    ]);
    expect(world.forge.offer?.files.get("a.yaml")).toBe(configMapText("a", "49"));
  });

  test("is closed with a comment when nothing is left to propose, and new drift opens another", async () => {
    const world = await openOffering();
    await look(world, offered("x"));
    await look(world);
    await world.clock.pass(EVERY_MS);
    await world.stack.pullRequests.settle();
    expect(world.forge.changes.slice(2)).toEqual(["close 1", "comment 1"]);
    expect(world.stack.pullRequests.proposal.pullRequest).toBeUndefined();
    await world.clock.pass(EVERY_MS);
    await look(world, offered("x"));
    expect(world.forge.changes.slice(4)).toEqual(
      ["push a.yaml", "create 2: Adopt 1 change made in demo into stack shop"].slice(1),
    );
  });

  test("after a user closes it, the same drift does not reopen it, but another value does", async () => {
    const world = await openOffering();
    await look(world, offered("x"));
    world.forge.change(1, { state: "closed" });
    await world.clock.pass(EVERY_MS);
    await world.stack.pullRequests.settle();
    await look(world, offered("x"));
    await world.clock.pass(3 * EVERY_MS);
    expect(world.forge.pulls).toHaveLength(1);
    await look(world, offered("x", { live: "3" }));
    await world.clock.pass(EVERY_MS);
    await world.stack.pullRequests.settle();
    expect(world.forge.pulls).toHaveLength(2);
  });

  test("a user's close is remembered after a restart", async () => {
    const world = await openOffering();
    world.stack.pullRequests.publish({
      found: [found(offered("x"), "reverted")],
      judged: new Set(),
    });
    await world.stack.pullRequests.settle();
    world.forge.change(1, { state: "closed" });
    await world.clock.pass(EVERY_MS);
    await world.stack.pullRequests.settle();
    await world.clock.pass(2_000);
    await pass(world);
    const text = world.stack.state.current?.content.offers ?? "";
    expect(readOffers(text).book).toMatchObject([{ isDeclined: true, pullRequest: 1 }]);
    const again = openFakeStack({ config: OFFERING, like: world });
    await pass(again);
    expect(again.stack.pullRequests.proposal.book).toMatchObject([{ isDeclined: true }]);
  });

  test("after a merge, nothing is proposed or closed", async () => {
    const world = await openOffering();
    await look(world, offered("x"));
    world.source.commit({ "a.yaml": configMapText("a", "2") });
    world.forge.change(1, { state: "merged" });
    await pass(world);
    await look(world);
    await world.clock.pass(EVERY_MS);
    await world.stack.pullRequests.settle();
    expect(world.forge.changes).toHaveLength(2);
    expect(world.stack.pullRequests.proposal.book).toEqual([]);
  });

  test("is closed when a commit sets the field to another value", async () => {
    const world = await openOffering();
    await look(world, offered("x"));
    world.source.commit({ "a.yaml": configMapText("a", "7") });
    await pass(world);
    await world.clock.pass(EVERY_MS);
    await world.stack.pullRequests.settle();
    expect(world.forge.changes.slice(2)).toEqual(["close 1", "comment 1"]);
  });

  test("is rebuilt on the new tip when the base branch moves", async () => {
    const world = await openOffering();
    await look(world, offered("x"));
    const tip = world.source.commit({ "a.yaml": configMapText("a", "1"), "b.txt": "new" });
    await pass(world);
    await look(world, offered("x"));
    await world.clock.pass(EVERY_MS);
    await world.stack.pullRequests.settle();
    expect(world.forge.offer?.base).toBe(tip);
    expect(world.forge.changes.slice(2)).toEqual(["push a.yaml"]);
  });

  test("an edit of an older commit is not pushed onto a tip that arrives meanwhile", async () => {
    const world = await openOffering();
    world.forge.onRequest = async (name) => {
      if (name !== "tip") return;
      world.forge.onRequest = () => undefined;
      world.source.commit({ "a.yaml": configMapText("a", "2") });
      await world.stack.source.fetch();
    };
    await look(world, offered("x"));
    expect(world.forge.changes).toEqual([]);
    await pass(world);
    await world.clock.pass(2_000);
    await world.stack.pullRequests.settle();
    expect([world.forge.pulls, world.stack.errors.list().length]).toEqual([[], 0]);
  });

  test.each(["WIP: ", "[WIP] ", "Draft: "])(
    "keeps the draft prefix %j in its title",
    async (mark) => {
      const world = await openOffering();
      await look(world, offered("x"));
      world.forge.change(1, { title: `${mark}${world.forge.pulls[0]?.title ?? ""}` });
      await world.clock.pass(EVERY_MS);
      await look(world, offered("x"), offered("y", { path: "/data/y", class: "added", live: "5" }));
      await world.clock.pass(EVERY_MS);
      await world.stack.pullRequests.settle();
      expect(world.forge.pulls.map(({ title }) => title)).toEqual([
        `${mark}Adopt 2 changes made in demo into stack shop`,
      ]);
    },
  );

  test("a webhook makes the next pass read the forge, without waiting for the poll", async () => {
    const world = await openOffering();
    await look(world, offered("x"));
    world.forge.change(1, { state: "closed" });
    world.stack.pullRequests.refresh();
    await look(world, offered("x"));
    expect(world.stack.pullRequests.proposal.book).toMatchObject([{ isDeclined: true }]);
  });

  test("drift found while the tip was invalid is proposed once the branch is reset", async () => {
    const world = await openOffering();
    const good = world.source.tip;
    world.source.commit({ "a.yaml": "kind: [" });
    await pass(world);
    await look(world, offered("x"));
    expect(world.forge.pulls).toHaveLength(0);
    world.source.tip = good;
    await world.stack.source.fetch();
    await look(world, offered("x"));
    expect(world.forge.pulls).toHaveLength(1);
  });

  test("drift found during an update is proposed after it", async () => {
    const world = await openOffering();
    world.forge.onRequest = (name) => {
      if (name !== "create") return;
      world.forge.onRequest = () => undefined;
      world.stack.pullRequests.publish({
        found: [found(offered("x", { live: "3" }), "observed")],
        judged: new Set<string>([objectKey(offered("x").id)]),
      });
    };
    await look(world, offered("x"));
    await world.clock.pass(EVERY_MS);
    await world.stack.pullRequests.settle();
    expect(world.forge.offer?.files.get("a.yaml")).toBe(configMapText("a", "3"));
    expect(world.forge.pulls).toHaveLength(1);
  });

  test("the forge is read only once while there is nothing to propose", async () => {
    const world = await openOffering();
    const { reads } = world.forge;
    for (let time = 0; time < 5; time += 1) {
      await look(world);
      await world.clock.pass(EVERY_MS);
    }
    expect(world.forge.reads).toBe(reads);
  });
});
