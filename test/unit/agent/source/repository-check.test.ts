import { expect, test } from "vitest";
import { confirmReset } from "../../../../src/agent/operations/controls.ts";
import { child, live, PARENT } from "../../../support/agent/child-removal.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { FakeSource } from "../../../support/agent/fake-source.ts";
import { configMapText, type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { loseLease } from "../../../support/agent/leadership.ts";
import { liveValue, setStateText, stateText } from "../../../support/agent/pins.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const OWN = "git.example/team/stack";

function files(value: string) {
  return { "a.yaml": configMapText("a", value) };
}

async function sync({ reconciler }: FakeStack): Promise<void> {
  await reconciler.source.fetch();
  await reconciler.pass();
  await reconciler.pass();
}

/** A new leader of a stack that has run the values 1 and 2 from `recorded`. Its repository has `values`. */
async function openAfter(recorded: string, values: readonly string[]) {
  const former = openFakeStack();
  for (const value of ["1", "2"]) {
    former.source.commit(files(value));
    await sync(former);
  }
  expect(stateText(former.cluster, "shop", "repository")).toBe(OWN);
  loseLease(former.reconciler);
  await former.reconciler.close();
  setStateText(former.cluster, "shop", "repository", recorded);
  const next = openFakeStack({ reuseFrom: { ...former, source: new FakeSource() } });
  for (const value of values) next.source.commit(files(value));
  return next;
}

test.each([
  ["has moved", "old.example/stack", ["1", "2", "3"]],
  ["has moved, and lost the last commit", "old.example/stack", ["1", "3"]],
  ["was force-pushed", OWN, ["3"]],
  ["an earlier release did not record", "", ["1", "2", "3"]],
])("a repository that %s is applied and recorded", async (_, recorded, values) => {
  const next = await openAfter(recorded, values);
  await sync(next);
  expect(liveValue(next.cluster, "shop/a")).toBe("3");
  expect(stateText(next.cluster, "shop", "repository")).toBe(OWN);
});

test.each([
  ["has no common history", "3"],
  ["is a clone that is behind", "1"],
])("another repository that %s needs --confirm-reset", async (_, value) => {
  const next = await openAfter("other.example/stack", [value]);
  await sync(next);
  expect(liveValue(next.cluster, "shop/a")).toBe("2");
  expect(stateText(next.cluster, "shop", "repository")).toBe("other.example/stack");
  expect(next.reconciler.status).toMatchObject({
    inSync: false,
    refusals: [{ code: "behind-cluster", message: expect.stringContaining("--confirm-reset") }],
  });
  const command = openFakeStack({ reuseFrom: next, term: undefined });
  expect(await confirmReset(command.reconciler, next.source.tip)).toBe(true);
  next.reconciler.state.invalidate();
  await sync(next);
  expect(liveValue(next.cluster, "shop/a")).toBe(value);
  expect(next.reconciler.status.refusals).toEqual([]);
  expect(stateText(next.cluster, "shop", "repository")).toBe(OWN);
});

test("a pass that began before --confirm-reset does not undo it", async () => {
  const next = await openAfter("other.example/stack", ["3"]);
  await sync(next);
  const command = openFakeStack({ reuseFrom: next, term: undefined });
  await confirmReset(command.reconciler, next.source.tip);
  // Its state is outdated, and it has a revert to store.
  next.cluster.remove(keyFrom("ConfigMap/shop/a"));
  await next.reconciler.pass();
  expect(liveValue(next.cluster, "shop/a")).toBe("2");
  expect(stateText(next.cluster, "shop", "revision")).toBe(next.source.tip);
});

test("another repository changes, adds and removes no child, until its parent is confirmed", async () => {
  const agent = await runParent({ ...child("db"), ...child("web") });
  const before = JSON.stringify(["db", "web"].map((name) => live(agent, `ConfigMap/shop/${name}`)));
  const other = new FakeSource();
  agent.world.repositories.set("other", other);
  const tip = other.commit({
    ...child("db"),
    ...child("mail"),
    "db/a.yaml": configMapText("db", "other"),
  });
  const source = { url: "https://git.example/team/other", path: "clusters/prod" };
  await agent.install({ prod: { ...PARENT, source } });
  await agent.clock.advance(120_000);
  expect(agent.statusOf("prod")?.refusals).toMatchObject([{ code: "behind-cluster" }]);
  expect(JSON.stringify(["db", "web"].map((name) => live(agent, `ConfigMap/shop/${name}`)))).toBe(
    before,
  );
  expect(live(agent, "ConfigMap/shop/mail")).toEqual({});
  await agent.editState("prod", { revision: tip });
  await agent.clock.advance(120_000);
  expect(live(agent, "ConfigMap/shop/db")).toMatchObject({ data: { x: "other" } });
});
