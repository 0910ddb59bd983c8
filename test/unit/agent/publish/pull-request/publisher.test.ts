import { describe, expect, test } from "vitest";
import { parseProposals } from "../../../../../src/core/drift/proposals/storage.ts";
import { objectKey } from "../../../../../src/core/model/object/object-id.ts";
import { configMapText, openFakeStack } from "../../../../support/agent/fake-stack.ts";
import {
  EVERY_MS,
  openProposalStack,
  PROPOSAL_CONFIG,
  pass,
  snapshot,
} from "../../../../support/agent/proposal-fixture.ts";
import { found, proposed } from "../../../../support/documents/proposal-builder.ts";

describe("the drift pull request", () => {
  test("is opened once for a drift, with the edit, the labels and the number in the status", async () => {
    const fake = await openProposalStack();
    await snapshot(fake, proposed("x"));
    await snapshot(fake, proposed("x"));
    expect(fake.forge.changes).toEqual([
      "push a.yaml",
      "create 1: Adopt 1 change made in demo into stack shop",
    ]);
    expect(fake.forge.offer?.files.get("a.yaml")).toBe(configMapText("a", "2"));
    expect(fake.forge.labels).toEqual(["drift"]);
    await pass(fake);
    expect(fake.stack.status.pullRequest).toMatchObject({ number: 1, offered: 1 });
  });

  test("a burst of changes opens one pull request, rebuilt at most once per reports.every", async () => {
    const fake = await openProposalStack();
    for (let live = 2; live < 50; live += 1) {
      await snapshot(fake, proposed("x", { live: String(live) }));
    }
    expect(fake.forge.changes).toHaveLength(2);
    await fake.clock.pass(EVERY_MS);
    await fake.stack.pullRequests.settle();
    expect(fake.forge.changes.slice(2)).toEqual([
      "push a.yaml",
      "update 1: Adopt 1 change made in demo into stack shop",
    ]);
    expect(fake.forge.offer?.files.get("a.yaml")).toBe(configMapText("a", "49"));
  });

  test("is closed with a comment when nothing is left to propose, and new drift opens another", async () => {
    const fake = await openProposalStack();
    await snapshot(fake, proposed("x"));
    await snapshot(fake);
    await fake.clock.pass(EVERY_MS);
    await fake.stack.pullRequests.settle();
    expect(fake.forge.changes.slice(2)).toEqual(["close 1", "comment 1"]);
    expect(fake.stack.pullRequests.proposal.pullRequest).toBeUndefined();
    await fake.clock.pass(EVERY_MS);
    await snapshot(fake, proposed("x"));
    expect(fake.forge.changes.slice(4)).toEqual(
      ["push a.yaml", "create 2: Adopt 1 change made in demo into stack shop"].slice(1),
    );
  });

  test("after a user closes it, the same drift does not reopen it, but another value does", async () => {
    const fake = await openProposalStack();
    await snapshot(fake, proposed("x"));
    fake.forge.change(1, { state: "closed" });
    await fake.clock.pass(EVERY_MS);
    await fake.stack.pullRequests.settle();
    await snapshot(fake, proposed("x"));
    await fake.clock.pass(3 * EVERY_MS);
    expect(fake.forge.pulls).toHaveLength(1);
    await snapshot(fake, proposed("x", { live: "3" }));
    await fake.clock.pass(EVERY_MS);
    await fake.stack.pullRequests.settle();
    expect(fake.forge.pulls).toHaveLength(2);
  });

  test("a user's close is remembered after a restart", async () => {
    const fake = await openProposalStack();
    fake.stack.pullRequests.publish({
      found: [found(proposed("x"), "reverted")],
      judged: new Set(),
    });
    await fake.stack.pullRequests.settle();
    fake.forge.change(1, { state: "closed" });
    await fake.clock.pass(EVERY_MS);
    await fake.stack.pullRequests.settle();
    await fake.clock.pass(2_000);
    await pass(fake);
    const text = fake.stack.state.current?.content.offers ?? "";
    expect(parseProposals(text).book).toMatchObject([{ isDeclined: true, pullRequest: 1 }]);
    const again = openFakeStack({ config: PROPOSAL_CONFIG, like: fake });
    await pass(again);
    expect(again.stack.pullRequests.proposal.book).toMatchObject([{ isDeclined: true }]);
  });

  test("after a merge, nothing is proposed or closed", async () => {
    const fake = await openProposalStack();
    await snapshot(fake, proposed("x"));
    fake.source.commit({ "a.yaml": configMapText("a", "2") });
    fake.forge.change(1, { state: "merged" });
    await pass(fake);
    await snapshot(fake);
    await fake.clock.pass(EVERY_MS);
    await fake.stack.pullRequests.settle();
    expect(fake.forge.changes).toHaveLength(2);
    expect(fake.stack.pullRequests.proposal.book).toEqual([]);
  });

  test("is closed when a commit sets the field to another value", async () => {
    const fake = await openProposalStack();
    await snapshot(fake, proposed("x"));
    fake.source.commit({ "a.yaml": configMapText("a", "7") });
    await pass(fake);
    await fake.clock.pass(EVERY_MS);
    await fake.stack.pullRequests.settle();
    expect(fake.forge.changes.slice(2)).toEqual(["close 1", "comment 1"]);
  });

  test("is rebuilt on the new tip when the base branch moves", async () => {
    const fake = await openProposalStack();
    await snapshot(fake, proposed("x"));
    const tip = fake.source.commit({ "a.yaml": configMapText("a", "1"), "b.txt": "new" });
    await pass(fake);
    await snapshot(fake, proposed("x"));
    await fake.clock.pass(EVERY_MS);
    await fake.stack.pullRequests.settle();
    expect(fake.forge.offer?.base).toBe(tip);
    expect(fake.forge.changes.slice(2)).toEqual(["push a.yaml"]);
  });

  test("an edit of an older commit is not pushed onto a tip that arrives meanwhile", async () => {
    const fake = await openProposalStack();
    fake.forge.onRequest = async (name) => {
      if (name !== "tip") return;
      fake.forge.onRequest = () => undefined;
      fake.source.commit({ "a.yaml": configMapText("a", "2") });
      await fake.stack.source.fetch();
    };
    await snapshot(fake, proposed("x"));
    expect(fake.forge.changes).toEqual([]);
    await pass(fake);
    await fake.clock.pass(2_000);
    await fake.stack.pullRequests.settle();
    expect([fake.forge.pulls, fake.stack.errors.list().length]).toEqual([[], 0]);
  });

  test.each(["WIP: ", "[WIP] ", "Draft: "])(
    "keeps the draft prefix %j in its title",
    async (mark) => {
      const fake = await openProposalStack();
      await snapshot(fake, proposed("x"));
      fake.forge.change(1, { title: `${mark}${fake.forge.pulls[0]?.title ?? ""}` });
      await fake.clock.pass(EVERY_MS);
      await snapshot(
        fake,
        proposed("x"),
        proposed("y", { path: "/data/y", class: "added", live: "5" }),
      );
      await fake.clock.pass(EVERY_MS);
      await fake.stack.pullRequests.settle();
      expect(fake.forge.pulls.map(({ title }) => title)).toEqual([
        `${mark}Adopt 2 changes made in demo into stack shop`,
      ]);
    },
  );

  test("a webhook makes the next pass read the forge, without waiting for the poll", async () => {
    const fake = await openProposalStack();
    await snapshot(fake, proposed("x"));
    fake.forge.change(1, { state: "closed" });
    fake.stack.pullRequests.refresh();
    await snapshot(fake, proposed("x"));
    expect(fake.stack.pullRequests.proposal.book).toMatchObject([{ isDeclined: true }]);
  });

  test("drift found while the tip was invalid is proposed once the branch is reset", async () => {
    const fake = await openProposalStack();
    const good = fake.source.tip;
    fake.source.commit({ "a.yaml": "kind: [" });
    await pass(fake);
    await snapshot(fake, proposed("x"));
    expect(fake.forge.pulls).toHaveLength(0);
    fake.source.tip = good;
    await fake.stack.source.fetch();
    await snapshot(fake, proposed("x"));
    expect(fake.forge.pulls).toHaveLength(1);
  });

  test("drift found during an update is proposed after it", async () => {
    const fake = await openProposalStack();
    fake.forge.onRequest = (name) => {
      if (name !== "create") return;
      fake.forge.onRequest = () => undefined;
      fake.stack.pullRequests.publish({
        found: [found(proposed("x", { live: "3" }), "observed")],
        judged: new Set<string>([objectKey(proposed("x").id)]),
      });
    };
    await snapshot(fake, proposed("x"));
    await fake.clock.pass(EVERY_MS);
    await fake.stack.pullRequests.settle();
    expect(fake.forge.offer?.files.get("a.yaml")).toBe(configMapText("a", "3"));
    expect(fake.forge.pulls).toHaveLength(1);
  });

  test("the forge is read only once while there is nothing to propose", async () => {
    const fake = await openProposalStack();
    const { reads } = fake.forge;
    for (let time = 0; time < 5; time += 1) {
      await snapshot(fake);
      await fake.clock.pass(EVERY_MS);
    }
    expect(fake.forge.reads).toBe(reads);
  });
});
