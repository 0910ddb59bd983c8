import { expect, test } from "vitest";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { createdAt, idOf } from "../../../../src/core/model/object/live-object.ts";
import { live } from "../../../support/agent/child-removal.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { withStatus } from "../../../support/agent/server-side-apply.ts";
import { codesOf } from "../../../support/plan/message-codes.ts";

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

function reasonOf(agent: Agent, stack: string): string {
  return codesOf(agent.statusOf(stack)?.orphans[0]?.why);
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
  expect(reasonOf(agent, "a")).toContain("Covers(prod, 2, Deletions(a, 8), Deletions(b, 7))");
  expect(reasonOf(agent, "b")).toContain("Covers(prod, 2, Deletions(a, 8), Deletions(b, 7))");
  await agent.editState("prod", { confirmedPrune: commit });
  expect(pruned(agent)).toHaveLength(15);
});

test("the status lists the deletions that a later commit adds", async () => {
  const { agent } = await exceedTogether();
  await agent.push(without("c", 12));
  expect(reasonOf(agent, "a")).toContain("Deletions(b, 7), Deletions(c, 12))");
});

test("a confirmation of the parent does not cover the deletions that a later commit adds", async () => {
  const { agent, commit } = await exceedTogether();
  await agent.uninstall();
  await agent.editState("prod", { confirmedPrune: commit });
  await agent.restart(without("c", 12));
  await agent.clock.advance(10_000);
  expect(["a", "b", "c"].filter((name) => agent.has(`ConfigMap/${name}/${name}0`))).toEqual(["c"]);
});

/** The ConfigMaps `mail-<first>` to `mail-<last>` of the child `a`. `null` removes them. */
function numbered(first: number, last: number, value: string | null = "1") {
  const names = Array.from({ length: last - first + 1 }, (_, index) => `mail-${first + index}`);
  return Object.fromEntries(
    names.map((name) => [`apps/a/${name}.yaml`, value && configMapText(name, value)]),
  );
}

/** The fake server dates every write to this time, and sets no creation time. */
const WRITTEN_AT = "2026-01-01T00:00:00Z";

function dateNewObjects({ cluster }: Agent, creationTimestamp: string): void {
  for (const object of cluster.objects.values()) {
    if (!idOf(object).name.startsWith("mail-") || createdAt(object) !== "") continue;
    const metadata = { ...objectAt(object, "metadata"), creationTimestamp };
    cluster.put(withStatus({ ...object, metadata }, {}));
  }
}

test.each([
  ["only drops", {}, WRITTEN_AT],
  ["changes the newer ones and drops", numbered(13, 24, "2"), "2025-06-01T00:00:00Z"],
])(
  "a commit that %s the older of two batches of numbered objects is held",
  async (_, changes, time) => {
    const agent = await runParent(numbered(1, 12));
    dateNewObjects(agent, "2025-01-01T00:00:00Z");
    await agent.push(numbered(13, 24));
    dateNewObjects(agent, time);
    await agent.push({ ...numbered(1, 12, null), ...changes });
    await agent.restart(objects("b", 1));
    expect(pruned(agent)).toEqual([]);
    expect(reasonOf(agent, "a")).toContain("(12 objects of 24)");
  },
);

test("replaced objects do not count after their successors exist, a later commit and a restart", async () => {
  const agent = await runParent(numbered(1, 12));
  dateNewObjects(agent, "2025-01-01T00:00:00Z");
  agent.cluster.onRequest = (line) => {
    if (line.startsWith("delete ")) throw new ClusterError("throttled", "busy");
  };
  await agent.push({ ...numbered(1, 12, null), ...numbered(13, 24) });
  dateNewObjects(agent, WRITTEN_AT);
  await agent.push({ "apps/a/other.yaml": configMapText("other", "1") });
  await agent.restart();
  expect(agent.has("ConfigMap/a/mail-1")).toBe(true);
  agent.cluster.onRequest = () => undefined;
  await agent.clock.advance(120_000);
  expect(agent.statusOf("a")?.orphans).toEqual([]);
});
