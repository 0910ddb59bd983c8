import { describe, expect, test } from "vitest";
import { requestSync } from "../../../../src/agent/operations/controls.ts";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { describeState, explainMode } from "../../../../src/core/report/messages/stack-state.ts";
import {
  CHART,
  CHART_RENDERER,
  SOURCE_WITH_CHARTS,
} from "../../../support/agent/chart-renderer.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";
import { loadScripts } from "../../../support/agent/scripts.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

type Agent = Awaited<ReturnType<typeof runParent>>;

function configMap(name: string, value: string): JsonObject {
  const metadata = { name, namespace: "shop" };
  return { apiVersion: "v1", kind: "ConfigMap", metadata, data: { value } };
}

/** The file of a child's only object. */
function objectFile(name: string, value: string): Record<string, string> {
  return { [`stacks/${name}/map.yaml`]: JSON.stringify(configMap(name, value)) };
}

/** The files of a child: its declaration in `folder`, and its only object, with the value 1. */
function child(name: string, spec: JsonObject, folder = "clusters/prod"): Record<string, string> {
  const document = stackDocument(name, { source: { path: `stacks/${name}` }, ...spec });
  return { [`${folder}/${name}.yaml`]: document, ...objectFile(name, "1") };
}

/** The declaration of the child `db`, whose chart puts `x` into a ConfigMap. */
function chartChild(x: string): Record<string, string> {
  const helm = { chart: CHART, releaseName: "db", values: { x } };
  return { "clusters/prod/db.yaml": stackDocument("db", { helm, apply: { selfHeal: false } }) };
}

function withHealthChecks(...healthChecks: readonly JsonObject[]): JsonObject {
  return { gates: { healthChecks } };
}

function liveValue({ cluster }: Agent, name: string): string | undefined {
  return textAt(cluster.objects.get(keyFrom(`ConfigMap/shop/${name}`)), "data", "value");
}

function stateTextOf(agent: Agent, name: string): string {
  const status = agent.statusOf(name);
  return status === undefined ? "" : describeState(status).text;
}

async function edit({ cluster, clock }: Agent, name: string): Promise<void> {
  const live = cluster.objects.get(keyFrom(`ConfigMap/shop/${name}`)) ?? {};
  cluster.put(editObject(live, "kubectl-edit", { data: { value: "edited" } }));
  await clock.advance(10_000);
}

async function sync(agent: Agent, name: string): Promise<void> {
  const stack = agent.stackOf(name);
  if (stack === undefined) throw new Error(`stack ${name} is not running`);
  const request = requestSync(stack);
  await agent.clock.advance(20_000);
  await request;
}

describe("apply.selfHeal: false", () => {
  const files = child("web", { apply: { selfHeal: false } });

  test("drift is reported and stays, also after a restart, until a commit changes the object", async () => {
    const agent = await runParent(files);
    await edit(agent, "web");
    await agent.restart();
    expect(liveValue(agent, "web")).toBe("edited");
    expect(agent.statusOf("web")).toMatchObject({
      inSync: false,
      rollout: "complete",
      drift: [{ path: "/data/value", action: "observed", rule: "apply.selfHeal: false" }],
      fights: [],
    });
    expect(agent.stackOf("web")?.hasFinished).toBe(true);
    await agent.push(objectFile("web", "2"));
    expect([liveValue(agent, "web"), agent.statusOf("prod")?.inSync]).toEqual(["2", true]);
  });

  test("a deleted object stays deleted, also after a restart, until a commit changes it", async () => {
    const agent = await runParent(files);
    agent.cluster.remove("ConfigMap/shop/web");
    await agent.clock.advance(10_000);
    await agent.restart();
    expect(liveValue(agent, "web")).toBeUndefined();
    expect(agent.statusOf("web")).toMatchObject({
      inSync: false,
      drift: [{ class: "missing", action: "observed" }],
    });
    await agent.push(objectFile("web", "2"));
    expect(liveValue(agent, "web")).toBe("2");
  });

  test.each(["push", "restart"] as const)(
    "a deleted object of a chart stays deleted after restarts, until its values change at a %s",
    async (change) => {
      const manager = runFakeManager();
      manager.hooks.renderers = [CHART_RENDERER, ...PLAIN_RENDERERS];
      const agent = await runParent(chartChild("1"), { source: SOURCE_WITH_CHARTS }, manager);
      expect(agent.has("ConfigMap/shop/db")).toBe(true);
      agent.cluster.remove("ConfigMap/shop/db");
      await agent.clock.advance(10_000);
      expect(agent.has("ConfigMap/shop/db")).toBe(false);
      await agent.restart();
      await agent.restart();
      expect([agent.has("ConfigMap/shop/db"), agent.statusOf("db")?.inSync]).toEqual([
        false,
        false,
      ]);
      await agent[change](chartChild("2"));
      expect([agent.has("ConfigMap/shop/db"), agent.statusOf("db")?.inSync]).toEqual([true, true]);
    },
  );

  test("the status of a deleted object names the setting that leaves it deleted", async () => {
    const agent = await runParent(files);
    agent.cluster.remove("ConfigMap/shop/web");
    await agent.clock.advance(10_000);
    expect(agent.statusOf("web")?.objects.map(explainMode)).toEqual([
      "mode observe (set by apply.selfHeal: false): drift is reported, but no changes are applied",
    ]);
  });

  test.each([
    ["an edit", async (agent: Agent) => edit(agent, "web"), "edited"],
    ["a deletion", async (agent: Agent) => agent.cluster.remove("ConfigMap/shop/web"), undefined],
  ])("%s stays while the commit that changes the object is held", async (_, change, value) => {
    const agent = await runParent({
      ...child("db", {}),
      ...child("web", { apply: { selfHeal: false }, dependsOn: ["db"] }),
    });
    await agent.clock.advance(10_000);
    await change(agent);
    await agent.push({ ...objectFile("web", "2"), "stacks/db/map.yaml": "kind: [" });
    expect(liveValue(agent, "web")).toBe(value);
    await agent.push(objectFile("db", "1"));
    expect([liveValue(agent, "web"), agent.statusOf("prod")?.inSync]).toEqual(["2", true]);
  });

  test("a child may not turn off selfHeal if its parent has allowSkip: false", async () => {
    const agent = await runParent(files, { allowSkip: false });
    expect(agent.statusOf("web")?.problems[0]?.what).toContain("spec.apply.selfHeal may not");
    expect(liveValue(agent, "web")).toBeUndefined();
  });
});

describe("apply.manual", () => {
  const manual = { apply: { manual: true } };
  const teamFiles = {
    ...child("team", { ...manual, children: { from: ["lockstep"] } }),
    ...child("db", { apply: { manual: false } }, "stacks/team"),
    ...child("web", { dependsOn: ["db"] }, "stacks/team"),
  };

  test("nothing is written before `lockstep sync`, which applies one commit once", async () => {
    const agent = await runParent(child("web", manual));
    expect(liveValue(agent, "web")).toBeUndefined();
    expect(stateTextOf(agent, "web")).toMatch(/^\w+ waits for approval \(1 change\)$/);
    await sync(agent, "web");
    expect(liveValue(agent, "web")).toBe("1");
    expect(stateTextOf(agent, "web")).toMatch(/^in sync at \w+ \(1 object\)$/);
    await edit(agent, "web");
    await agent.restart(objectFile("web", "2"));
    expect([liveValue(agent, "web"), agent.statusOf("prod")?.inSync]).toEqual(["edited", false]);
    await sync(agent, "web");
    expect(liveValue(agent, "web")).toBe("2");
  });

  test("a sync request may name a commit that did not change the child", async () => {
    const agent = await runParent(child("web", manual));
    const unrelated = await agent.push({ "README.md": "new" });
    await agent.editState("web", { requestedSync: unrelated });
    expect(liveValue(agent, "web")).toBe("1");
  });

  test("a sync request survives a restart, but applies no newer commit", async () => {
    const agent = await runParent({ ...child("web", manual), ...child("db", manual) });
    await agent.uninstall();
    await agent.editState("web", { requestedSync: agent.firstCommit });
    await agent.install({ prod: agent.prod });
    expect(liveValue(agent, "web")).toBe("1");
    await agent.uninstall();
    await agent.editState("db", { requestedSync: agent.firstCommit });
    await agent.restart(objectFile("db", "2"));
    expect(liveValue(agent, "db")).toBeUndefined();
  });

  test("children are manual too, and a sync of their parent applies and removes them", async () => {
    const agent = await runParent(teamFiles);
    function values(): readonly unknown[] {
      return ["team", "db", "web"].map((name) => liveValue(agent, name));
    }
    expect(values()).toEqual([undefined, undefined, undefined]);
    await sync(agent, "team");
    expect([values(), agent.statusOf("prod")?.inSync]).toEqual([["1", "1", "1"], true]);
    await agent.push({ ...objectFile("db", "2"), "stacks/team/web.yaml": null });
    expect(values()).toEqual(["1", "1", "1"]);
    expect(agent.statusOf("web")?.approval).toMatchObject({ changes: 1, stack: "team" });
    await sync(agent, "team");
    expect(values()).toEqual(["1", "2", undefined]);
    expect(agent.has("ConfigMap/agents/lockstep-web")).toBe(false);
  });

  test("children stay manual after a restart at which their parent's declaration is invalid", async () => {
    const spec = { ...manual, children: { from: ["lockstep"] }, substitute: { vars: { a: "1" } } };
    const agent = await runParent({ ...teamFiles, ...child("team", spec) });
    await agent.restart(child("team", { ...spec, unknown: true }));
    expect(["team", "db"].map((name) => liveValue(agent, name))).toEqual([undefined, undefined]);
  });

  test("a sync of a child applies neither its parent nor its siblings", async () => {
    const agent = await runParent(teamFiles);
    await sync(agent, "db");
    expect(["team", "db", "web"].map((name) => liveValue(agent, name))).toEqual([
      undefined,
      "1",
      undefined,
    ]);
  });

  test("a sync ends without a write if an ancestor only observes", async () => {
    const agent = await runParent(child("web", manual), { mode: "observe" });
    await sync(agent, "web");
    expect(liveValue(agent, "web")).toBeUndefined();
    expect(agent.stackOf("web")?.state.current?.content.requestedSync).toBeUndefined();
  });
});

describe("gates.healthChecks", () => {
  const outsideCheck = { apiVersion: "v1", kind: "ConfigMap", name: "outside" };

  test("until a checked object passes its health rule, dependent stacks wait, but the stack's own writes do not", async () => {
    await loadScripts();
    const health = [{ kind: "ConfigMap", cel: { current: "data.value != 'starting'" } }];
    const agent = await runParent({
      ...child("db", { ...withHealthChecks(outsideCheck), health }),
      ...child("web", { dependsOn: ["db"] }),
    });
    expect([liveValue(agent, "db"), liveValue(agent, "web")]).toEqual(["1", undefined]);
    expect(stateTextOf(agent, "db")).toContain("ConfigMap/shop/outside: it does not exist");
    agent.cluster.put(configMap("outside", "starting"));
    await agent.clock.advance(10_000);
    expect(stateTextOf(agent, "db")).toContain("cel.current is false");
    expect(liveValue(agent, "web")).toBeUndefined();
    agent.cluster.put(configMap("outside", "ready"));
    await agent.clock.advance(10_000);
    expect([liveValue(agent, "web"), agent.statusOf("prod")?.inSync]).toEqual(["1", true]);
  });

  test("a stack does not count as rolled out until the stack that it checks has rolled out", async () => {
    const agent = await runParent({
      ...child("db", { apply: { manual: true } }),
      ...child("web", withHealthChecks({ stack: "db" })),
    });
    expect([liveValue(agent, "web"), agent.statusOf("web")?.rollout]).toEqual(["1", "incomplete"]);
    await sync(agent, "db");
    await agent.clock.advance(30_000);
    expect(agent.statusOf("web")?.inSync).toBe(true);
  });

  test("checks of the stack itself, its objects, children and parent do not deadlock", async () => {
    const checksWithinFamily = [
      { stack: "team" },
      { stack: "db" },
      { ...outsideCheck, name: "team" },
      { ...outsideCheck, name: "db" },
    ];
    const agent = await runParent({
      ...child("team", {
        ...withHealthChecks(...checksWithinFamily),
        children: { from: ["lockstep"] },
      }),
      ...child("db", withHealthChecks({ stack: "team" }), "stacks/team"),
    });
    expect(agent.statusOf("prod")?.inSync).toBe(true);
  });

  test("a check that is not met within the progress deadline ends the wait of a sync", async () => {
    const gates = { healthChecks: [outsideCheck], progressDeadline: "30s" };
    const agent = await runParent(child("db", { gates }));
    expect(agent.stackOf("db")?.hasFinished).toBe(false);
    await agent.clock.advance(30_000);
    expect([agent.stackOf("db")?.hasFinished, agent.statusOf("db")?.inSync]).toEqual([true, false]);
  });

  test("an invalid CEL expression holds its stack with a validation error", async () => {
    await loadScripts();
    const health = [{ kind: "ConfigMap", cel: { current: "data.value ==" } }];
    const agent = await runParent(child("db", { health }));
    expect(agent.statusOf("db")?.problems[0]?.what).toContain("cel.current is not valid CEL");
    expect(liveValue(agent, "db")).toBeUndefined();
  });
});
