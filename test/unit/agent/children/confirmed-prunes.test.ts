import { expect, test } from "vitest";
import { confirmPrune } from "../../../../src/agent/operations/controls.ts";
import { syncStack } from "../../../../src/agent/operations/sync.ts";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { textAt } from "../../../../src/core/model/object/json.ts";
import {
  CONFIRM_PRUNE_COMMIT_MESSAGE,
  child,
  live,
  WITHOUT_DB,
} from "../../../support/agent/child-removal.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";

const LIMIT = { prune: { limit: { objects: 1, percent: 0 } } };

function files(...names: readonly string[]) {
  return Object.fromEntries(names.map((name) => [`db/${name}.yaml`, configMapText(name, "1")]));
}

function without(...names: readonly string[]) {
  return Object.fromEntries(names.map((name) => [`db/${name}.yaml`, null]));
}

/** Confirms a removal whose deletes the server refuses until `finish`. */
async function beginPrune(removal: Readonly<Record<string, null>>) {
  const agent = await runParent({ ...child("db"), ...files("b", "c", "d", "e") }, LIMIT);
  agent.cluster.onRequest = (line) => {
    if (line.startsWith("delete ConfigMap/shop")) throw new ClusterError("forbidden", "not yet");
  };
  await agent.editState("prod", { confirmedPrune: await agent.push(removal) });
  /** @returns the names of the objects that are left. */
  async function finish(): Promise<string> {
    agent.cluster.onRequest = () => undefined;
    await agent.restart();
    await agent.clock.advance(30_000);
    return ["b", "c", "d", "e"].filter((name) => agent.has(`ConfigMap/shop/${name}`)).join("");
  }
  return { ...agent, finish };
}

test("a confirmed removal of a child continues after another commit and a restart", async () => {
  const agent = await beginPrune(WITHOUT_DB);
  await agent.push(child("web"));
  expect(await agent.finish()).toBe("");
  expect(agent.statusOf("prod").inSync).toBe(true);
});

test.each([
  ["need their own confirmation above the limit", ["d", "e"], "de"],
  ["are counted without the confirmed ones", ["d"], "e"],
])("the orphans of a later commit %s", async (_, names, left) => {
  const agent = await beginPrune(without("b", "c"));
  await agent.push(without(...names));
  expect(await agent.finish()).toBe(left);
  const state = live(agent, "ConfigMap/agents/lockstep-db");
  expect(textAt(state, "data", "confirmedOrphans")).toBeUndefined();
});

test("an object that returns to Git is no longer confirmed", async () => {
  const agent = await beginPrune(without("b", "c"));
  await agent.push(files("b", "c"));
  await agent.push(without("b", "c"));
  expect(await agent.finish()).toBe("bcde");
});

test("a removed child leaves what a kept object needs, even if its release is interrupted", async () => {
  const annotations = "{ lockstep.dev/prune: disabled, lockstep.dev/after: ConfigMap/shop/c }";
  const kept = { "db/b.yaml": configMapText("b", "1", annotations) };
  const agent = await runParent({ ...child("db"), ...files("c"), ...kept });
  agent.cluster.onRequest = (line) => {
    if (line === "patch ConfigMap/shop/c") throw new ClusterError("unreachable", "no answer");
  };
  await agent.push(WITHOUT_DB, CONFIRM_PRUNE_COMMIT_MESSAGE);
  agent.cluster.onRequest = () => undefined;
  await agent.clock.advance(30_000);
  expect(agent.deletes().filter((id) => id.includes("/shop/"))).toEqual(["ConfigMap/shop/db"]);
  expect(agent.statusOf("prod")).toMatchObject({ inSync: true, children: { total: 0 } });
});

test.each([
  ["its children have seen it", undefined],
  ["the agent has synced a commit that arrives meanwhile", child("web")],
])("a confirming sync of a parent waits until %s", async (_, nextCommit) => {
  const agent = await runParent({ ...child("db"), ...files("b", "c") }, LIMIT);
  const { clock, cluster } = agent;
  const tip = await agent.push(WITHOUT_DB);
  const { config, stacks } = agent.stackOf("prod").setup;
  const managed = { config, stacks, sourceOf: () => agent.repository("prod") };
  const { reconciler } = openFakeStack({ reuseFrom: agent.world.ports, managed, term: undefined });
  cluster.isWatchBehind = true;
  await confirmPrune(reconciler, tip);
  const sync = syncStack(reconciler, {
    signal: new AbortController().signal,
    lease: {
      ...agent.lease,
      hold: async () => ({ kind: "not-held", holder: "agent", expiresAtMs: clock.now() + 13_000 }),
    },
    lead: async () => expect.unreachable("the agent holds the Lease"),
    isOnePass: false,
    timeoutMs: 50_000,
    hasConfirmedPrune: true,
    schedule: { repeat: () => () => undefined },
    onStatus: () => undefined,
  });
  await clock.advance(20_000);
  cluster.onRequest = async (line) => {
    if (nextCommit === undefined || line !== "delete ConfigMap/shop/b") return;
    agent.commit(nextCommit);
    await agent.stackOf("prod").source.fetch();
  };
  cluster.catchUp();
  const [status] = await Promise.all([sync, clock.advance(40_000)]);
  expect(status.inSync).toBe(true);
});
