import { expect, test } from "vitest";
import { pause } from "../../../../src/agent/runtime/timers.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { editObject, withStatus } from "../../../support/agent/server-side-apply.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const NAMES = Array.from({ length: 10 }, (_, index) => `app${index}`);
const LAST = "ConfigMap/app9/x";

/**
 * Changes an object of the last of ten children while the agent is down. Returns the names of the
 * children in the order in which they load their revisions after the restart, and those that had
 * restored their status when the first one did.
 * @param change Returns `undefined` to delete the object.
 */
async function restartAfter(change: (live: JsonObject) => JsonObject | undefined) {
  const files = NAMES.map((name) => [`apps/${name}/x.yaml`, configMapText("x", "1")]);
  const agent = await runParent(Object.fromEntries(files));
  await agent.uninstall();
  const changed = change(agent.cluster.objects.get(keyFrom(LAST)) ?? {});
  if (changed === undefined) agent.cluster.remove(LAST);
  else agent.cluster.put(changed);
  agent.cluster.requests.length = 0;
  Object.assign(agent.clock, { takeTurn: async () => pause(agent.clock, 1) });
  // The children share their lists, which therefore end together.
  agent.cluster.isListing = true;
  let restored: string[] | undefined;
  agent.cluster.onRequest = (line) => {
    if (!/app\d\.revisions/.test(line)) return;
    restored ??= NAMES.filter((name) => agent.statusOf(name)?.revision !== "");
  };
  agent.declare({ prod: agent.prod });
  await agent.clock.advance(100);
  agent.cluster.catchUp();
  await agent.clock.advance(3_000);
  expect(agent.statusOf("prod")).toMatchObject({ inSync: true, children: { total: 10 } });
  expect(agent.cluster.objects.get(keyFrom(LAST))).toMatchObject({ data: { x: "1" } });
  const order = agent.cluster.requests.flatMap(
    (line) => /(app\d)\.revisions/.exec(line)?.[1] ?? [],
  );
  return { order, restored };
}

test.each([
  ["edited", (live: JsonObject) => editObject(live, "kubectl-edit", { data: { x: "2" } })],
  ["deleted", () => undefined],
])("after a restart, a child goes first if one of its objects was %s", async (_, change) => {
  const { order, restored } = await restartAfter(change);
  expect(order[0]).toBe("app9");
  expect(restored).toEqual(["app9"]);
});

test("a status write while the agent was down moves no child ahead", async () => {
  expect((await restartAfter((live) => withStatus(live, { seen: true }))).order[0]).toBe("app0");
});

test.each([
  [
    "an edit ends",
    (live: JsonObject) => editObject(live, "kubectl-edit", { data: { x: "2" } }),
    true,
  ],
  ["a deletion ends", () => undefined, true],
  ["a status write does not end", (live: JsonObject) => withStatus(live, { seen: true }), false],
])("%s a child's wait for the slow passes of its siblings", async (_, change, hasPassed) => {
  const files = NAMES.map((name) => [`apps/${name}/x.yaml`, configMapText("x", "1")]);
  const agent = await runParent(Object.fromEntries(files));
  agent.cluster.onRequest = async (line) => {
    if (/^apply ConfigMap\/app[0-8]\/z/.test(line)) await pause(agent.clock, 4_000);
  };
  const additions = NAMES.map((name) => [`apps/${name}/z.yaml`, configMapText("z", "1")]);
  agent.commit(Object.fromEntries(additions));
  await agent.clock.advance(2_000);
  const changed = change(agent.cluster.objects.get(keyFrom(LAST)) ?? {});
  if (changed === undefined) agent.cluster.remove(LAST);
  else agent.cluster.put(changed);
  await agent.clock.advance(200);
  const objects = new Map(agent.cluster.objects);
  // The agent cannot stop before the slow requests have ended.
  await agent.clock.advance(10_000);
  expect(objects.get(keyFrom(LAST))).toMatchObject({ data: { x: "1" } });
  expect(objects.has(keyFrom("ConfigMap/app9/z"))).toBe(hasPassed);
  expect(agent.statusOf("prod")).toMatchObject({ inSync: true });
});
