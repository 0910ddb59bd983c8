import { expect, test } from "vitest";
import { suspendStack } from "../../../../src/agent/operations/controls.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { liveValue, requestRollback } from "../../../support/agent/pins.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { upgrade } from "../../../support/agent/upgrades.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

type Agent = Awaited<ReturnType<typeof runParent>>;

const NAMES = ["edited", "changed", "removed"];
const CLOSED = { kind: "deny", schedule: "* * * * *", duration: "1h" };

function file(name: string, value: string | null): Record<string, string | null> {
  return { [`clusters/prod/${name}.yaml`]: value && configMapText(name, value) };
}

async function edit(agent: Agent, names: readonly string[], patch: JsonObject): Promise<void> {
  for (const name of names) {
    const live = agent.cluster.objects.get(keyFrom(`ConfigMap/shop/${name}`)) ?? {};
    agent.cluster.put(editObject(live, "kubectl-edit", patch));
  }
  await agent.clock.advance(10_000);
}

function configure(settings: JsonObject) {
  return async (agent: Agent) => agent.install({ prod: { ...agent.prod, ...settings } });
}

const PAUSES: Record<string, (agent: Agent) => Promise<unknown>> = {
  suspend: async (agent) => suspendStack(agent.stackOf("prod"), { reason: "", until: "" }),
  observe: configure({ mode: "observe" }),
  off: configure({ mode: "off" }),
  manual: configure({ apply: { manual: true } }),
  selfHeal: configure({ apply: { selfHeal: false } }),
  window: configure({ windows: [CLOSED] }),
  skip: async (agent) =>
    edit(agent, NAMES, { metadata: { labels: { "lockstep.dev/skip-reconciliation": "true" } } }),
  hotfix: async (agent) =>
    edit(agent, NAMES, { metadata: { annotations: { "lockstep.dev/hotfix": "1h" } } }),
  async rollback(agent) {
    await agent.push(file("changed", "bad"));
    requestRollback(agent.cluster, "prod", agent.clock.now());
  },
  upgrade: async (agent) => upgrade(agent, file("changed", "read differently")),
};

// This is the table in docs/concepts/modes.md. A commit ends a rollback and an upgrade hold.
test.each([
  ["suspend", ["in sync at first"]],
  ["observe", ["in sync at first"]],
  ["off", ["in sync at first"]],
  ["manual", ["in sync at first"]],
  ["selfHeal", ["in sync at first", "applies", "prunes"]],
  ["window", ["in sync at first", "reverts", "in sync after an edit"]],
  ["skip", ["in sync at first"]],
  ["hotfix", ["in sync at first", "applies"]],
  ["rollback", ["reverts", "applies", "prunes", "in sync after a commit"]],
  ["upgrade", ["reverts", "applies", "prunes", "in sync after a commit"]],
])("a stack that is paused by %s: %j", async (pause, expected) => {
  const files = NAMES.map((name) => [`clusters/prod/${name}.yaml`, configMapText(name, "1")]);
  const agent = await runParent(Object.fromEntries(files), { children: undefined });
  const seen: string[] = [];
  function note(what: string, isTrue: boolean | undefined): void {
    if (isTrue === true) seen.push(what);
  }

  await PAUSES[pause]?.(agent);
  await agent.clock.advance(10_000);
  note("in sync at first", agent.statusOf("prod")?.inSync);
  await edit(agent, ["edited"], { data: { x: "by hand" } });
  note("reverts", liveValue(agent.cluster, "shop/edited") === "1");
  note("in sync after an edit", agent.statusOf("prod")?.inSync);
  await agent.push({ ...file("changed", "2"), ...file("removed", null) });
  note("applies", liveValue(agent.cluster, "shop/changed") === "2");
  note("prunes", liveValue(agent.cluster, "shop/removed") === undefined);
  note("in sync after a commit", agent.statusOf("prod")?.inSync);
  expect(seen).toEqual(expected);
});
