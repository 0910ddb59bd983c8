import { expect, test } from "vitest";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { live } from "../../../support/agent/child-removal.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";

function objects(stack: string, count: number, isRemoved = false) {
  return Object.fromEntries(
    Array.from({ length: count }, (_, index) => [
      `apps/${stack}/${index}.yaml`,
      isRemoved ? null : configMapText(`${stack}${index}`, "1"),
    ]),
  );
}

function without(stack: string, count: number) {
  return objects(stack, count, true);
}

function limited(limit: Readonly<Record<string, number>>) {
  const spec = { source: { path: "apps/a" }, prune: { limit } };
  return { "clusters/prod/a.yaml": stackDocument("a", spec) };
}

type Agent = Awaited<ReturnType<typeof runParent>>;

function pruned(agent: Agent): readonly string[] {
  return agent.deletes().filter((id) => !id.includes("/agents/"));
}

function reasonOf(agent: Agent, stack: string): string | undefined {
  return agent.statusOf(stack)?.orphans[0]?.reason;
}

test.each([
  ["loses most of its objects", 15],
  ["is removed", 14],
])("a child that %s waits beside a large sibling, until it is confirmed", async (_, count) => {
  const agent = await runParent({ ...objects("a", count), ...objects("b", 100) });
  await agent.push(without("a", 14));
  expect(pruned(agent)).toEqual([]);
  expect(reasonOf(agent, "a")).toContain(`(14 objects of ${count}). The limit`);
  await agent.push({}, "Yes\n\nLockstep-Confirm-Prune: a");
  expect(pruned(agent)).toHaveLength(14);
});

test("a removed child within the limit needs no confirmation", async () => {
  const agent = await runParent({ ...objects("a", 10), ...objects("b", 1) });
  await agent.push(without("a", 10));
  expect(pruned(agent)).toHaveLength(10);
});

test.each([
  ["stricter", { objects: 1 }, 4, 0],
  ["stricter, and is not reached", { objects: 4 }, 4, 4],
  ["looser", { objects: 50, percent: 100 }, 11, 0],
])("a child's own limit that is %s", async (_, limit, count, expected) => {
  const agent = await runParent({ ...limited(limit), ...objects("a", 12), ...objects("b", 60) });
  await agent.push(without("a", count));
  expect(agent.statusOf("a")?.problems).toEqual([]);
  expect(pruned(agent)).toHaveLength(expected);
});

test("a stricter limit holds the child's removal after a restart", async () => {
  const agent = await runParent({ ...limited({ objects: 1 }), ...objects("a", 2) });
  await agent.restart({ "clusters/prod/a.yaml": null, ...without("a", 2) });
  expect(reasonOf(agent, "a")).toContain("The limit is 1 object or 20%");
});

test("a child without a limit of its own records none", async () => {
  const agent = await runParent(objects("a", 1));
  const { data } = live(agent, "ConfigMap/agents/lockstep-a");
  expect(
    Object.values(data ?? {})
      .map((each) => textAt(each))
      .join(),
  ).toContain('"prune":{"enabled":true}');
});

test("a stricter limit does not apply to the deletions of siblings", async () => {
  const agent = await runParent({
    ...limited({ objects: 1 }),
    ...objects("a", 3),
    ...objects("b", 9),
  });
  await agent.push({ ...without("a", 1), ...without("b", 8) });
  expect(pruned(agent)).toHaveLength(9);
});

async function exceedTogether() {
  const agent = await runParent({ ...objects("a", 9), ...objects("b", 9), ...objects("c", 13) });
  const commit = await agent.push({ ...without("a", 8), ...without("b", 7) });
  return { agent, commit };
}

test("children that exceed the limit together show what a confirmation covers", async () => {
  const { agent, commit } = await exceedTogether();
  expect(reasonOf(agent, "a")).toContain("prod covers 8 objects in stack a, 7 objects in stack b.");
  expect(reasonOf(agent, "b")).toContain("prod covers 8 objects in stack a, 7 objects in stack b.");
  await agent.editState("prod", { confirmedPrune: commit });
  expect(pruned(agent)).toHaveLength(15);
});

test("the status lists the deletions that a later commit adds", async () => {
  const { agent } = await exceedTogether();
  await agent.push(without("c", 12));
  expect(reasonOf(agent, "a")).toContain("7 objects in stack b, 12 objects in stack c.");
});

test("a confirmation of the parent does not cover the deletions that a later commit adds", async () => {
  const { agent, commit } = await exceedTogether();
  await agent.uninstall();
  await agent.editState("prod", { confirmedPrune: commit });
  await agent.restart(without("c", 12));
  await agent.clock.advance(10_000);
  expect(["a", "b", "c"].filter((name) => agent.has(`ConfigMap/${name}/${name}0`))).toEqual(["c"]);
});
