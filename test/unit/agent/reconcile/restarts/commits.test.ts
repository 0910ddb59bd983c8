import { describe, expect, test } from "vitest";
import { type JsonObject, objectAt } from "../../../../../src/core/model/object/json.ts";
import { assess } from "../../../../../src/core/state/verdict/assessment.ts";
import { applyObject } from "../../../../support/agent/server-side-apply.ts";
import { configMapManifest, withMetadata } from "../../../../support/manifests/kube-manifests.ts";
import { yaml } from "../../../../support/plan/graph-builders.ts";
import { secret } from "../../../../support/plan/restart-fixture.ts";
import {
  consumer,
  FakeRestartStack,
  openRestartStack,
  workload,
} from "../../../../support/restarts/fake-restart-stack.ts";

// `rollouts()` counts the changes of the pod template of `web`. No object in Git has a label.

const WEB = "StatefulSet.apps/shop/web";
const ENV_FROM = "containers: [{ name: web, envFrom: [{ configMapRef: { name: app } }] }]";

function app(data: Readonly<Record<string, string>>): JsonObject {
  return configMapManifest("app", data);
}

function web(pod = ENV_FROM): JsonObject {
  return workload("web", yaml(pod));
}

function env(key: string, list = "containers"): string {
  const valueFrom = `{ configMapKeyRef: { name: app, key: ${key}, optional: true } }`;
  return `${list}: [{ name: web, env: [{ name: A, valueFrom: ${valueFrom} }] }]`;
}

function mount(options: string, volume = "configMap: { name: app }"): string {
  return `{ containers: [{ name: web, volumeMounts: [{ name: v, ${options} }] }], volumes: [{ name: v, ${volume} }] }`;
}

function projected(key: string): string {
  return `projected: { sources: [{ configMap: { name: app, items: [{ key: ${key}, path: dir/file }] } }] }`;
}

async function open(pod = ENV_FROM, config?: readonly string[]): Promise<FakeRestartStack> {
  return openRestartStack(config, [app({ a: "1", b: "1" }), web(pod)]);
}

describe("a commit that changes the key a", () => {
  test.each([
    [1, ENV_FROM],
    [1, env("a")],
    [0, env("b")],
    [1, env("a", "initContainers")],
    [1, mount("subPath: a")],
    [0, mount("subPath: b")],
    [1, mount("subPathExpr: $(FILE)")],
    [1, mount("subPath: dir/file", projected("a"))],
    [1, mount("subPath: dir", projected("a"))],
    [0, mount("subPath: dir/file", projected("b"))],
    [0, mount("subPath: other", projected("a"))],
    [0, mount("mountPath: /app")],
  ])("gives %i rollouts with %s", async (rollouts, pod) => {
    const stack = await open(pod);
    await stack.commit(app({ a: "2", b: "1" }), web(pod));
    expect(stack.rollouts()).toBe(rollouts);
    expect(stack.status.inSync).toBe(true);
  });

  test("is out of sync, and its rollout open, until the pods have restarted", async () => {
    const stack = await open(ENV_FROM, []);
    await stack.commit(app({ a: "2" }), web());
    expect(stack.status.inSync).toBe(false);
    expect(stack.records[0]?.outcome).toBe("in-progress");
    await stack.settle(5_000);
    expect(stack.status.inSync).toBe(true);
    expect(stack.records[0]?.watch?.workloads).toMatchObject([{ id: WEB, hasNewPods: true }]);
  });

  test("rolls once if it also changes the pod template", async () => {
    const stack = await open();
    await stack.commit(app({ a: "2" }), web(`${ENV_FROM}\nhostname: other`));
    expect(stack.rollouts()).toBe(1);
  });

  test("restarts the pods if it changes the workload outside its pod template", async () => {
    const stack = await open();
    await stack.commit(app({ a: "2" }), withMetadata(web(), { labels: { team: "a" } }));
    expect(stack.rollouts()).toBe(1);
  });

  test("is never rate-limited", async () => {
    const stack = await open(ENV_FROM, ["secrets: { window: 0s, budget: 1 }"]);
    for (const a of ["2", "3", "4", "5", "6", "1"]) await stack.commit(app({ a }), web());
    expect(stack.rollouts()).toBe(6);
    expect(stack.condition("RestartsSlowed")).toBe("");
  });

  test("restarts nothing with restart: off", async () => {
    const off = withMetadata(web(), { annotations: { "lockstep.dev/restart": "off" } });
    const stack = await openRestartStack(undefined, [app({ a: "1" }), off]);
    await stack.commit(app({ a: "2" }), off);
    expect(stack.rollouts()).toBe(0);
    expect(stack.status.inSync).toBe(true);
  });

  test("restarts nothing with secrets.watch: labelled", async () => {
    const stack = await open(ENV_FROM, ["secrets: { window: 0s, watch: labelled }"]);
    await stack.commit(app({ a: "2" }), web());
    expect(stack.rollouts()).toBe(0);
  });
});

test("an optional key that appears or goes is a change, and another key is not", async () => {
  const stack = await openRestartStack(undefined, [web(env("c"))]);
  const counts: number[] = [];
  for (const data of [{ a: "1" }, { a: "1", c: "" }, { c: "" }, { a: "1" }]) {
    await stack.commit(app(data), web(env("c")));
    counts.push(stack.rollouts());
  }
  expect(counts).toEqual([0, 1, 1, 2]);
});

test.each([
  ["containers", false],
  ["initContainers", true],
])(
  "a commit to a whole volume of %s restarts nothing, and leaves an old value: %s",
  async (list, isOld) => {
    const pod = mount("mountPath: /app").replace("containers", list);
    const stack = await open(pod);
    await stack.commit(app({ a: "2" }), web(pod));
    expect(stack.rollouts()).toBe(0);
    expect(stack.condition("OldValue") !== "").toBe(isOld);
  },
);

test("a new workload has the pod template that is in Git", async () => {
  const stack = await open();
  expect(objectAt(stack.live(WEB), "spec", "template", "metadata", "annotations")).toBeUndefined();
});

describe("a first sync of a running workload", () => {
  test.each([
    [0, { a: "1", b: "1" }],
    [0, { a: "1", b: "2" }],
    [1, { a: "2", b: "1" }],
  ])("gives %i rollouts if Git has %j", async (rollouts, data) => {
    const stack = new FakeRestartStack();
    stack.put(app({ a: "1", b: "1" }));
    stack.put(web(env("a")));
    await stack.commit(secret("other", {}));
    await stack.commit(app(data), web(env("a")));
    expect(stack.rollouts()).toBe(rollouts);
    expect(stack.status.inSync).toBe(true);
  });
});

async function upgrade(): Promise<FakeRestartStack> {
  const stack = await open(ENV_FROM, ["secrets: { watch: labelled }"]);
  await stack.commit(app({ a: "missed" }), web());
  await stack.restartAgent(["secrets: { window: 0s }"]);
  return stack;
}

describe("a workload that an earlier release applied without marks", () => {
  test("is not written", async () => {
    const stack = await upgrade();
    const before = stack.live(WEB);
    await stack.settle();
    expect(stack.live(WEB)).toBe(before);
  });

  test("restarts for a commit that the first pass finds", async () => {
    const stack = await upgrade();
    await stack.commit(app({ a: "2" }), web());
    expect(stack.rollouts()).toBe(1);
  });
});

describe("a change that is no commit", () => {
  test("restarts nothing if it is reverted", async () => {
    const stack = await open();
    stack.edit("ConfigMap/shop/app", { data: { a: "edit" } });
    await stack.settle();
    expect(stack.live("ConfigMap/shop/app")["data"]).toEqual({ a: "1", b: "1" });
    expect(stack.rollouts()).toBe(0);
  });

  test("restarts nothing if it stays, and does not hide a later commit", async () => {
    const allow = 'ownership: { allow: [{ manager: "kubectl*", addsOnly: true }] }';
    const stack = await open(ENV_FROM, ["secrets: { window: 0s }", allow]);
    stack.edit("ConfigMap/shop/app", { data: { filled: "in" } });
    await stack.settle();
    expect(stack.live("ConfigMap/shop/app")["data"]).toHaveProperty("filled");
    expect(stack.rollouts()).toBe(0);
    await stack.commit(app({ a: "2", b: "1" }), web());
    expect(stack.rollouts()).toBe(1);
  });
});

test("another stack's commit restarts the pods, and an edit of its object does not", async () => {
  const stack = new FakeRestartStack();
  function applyInOtherStack(a: string): void {
    const labels = { "lockstep.dev/stack": "settings" };
    const object = configMapManifest("app", { a }, { namespace: "shop", labels });
    const live = stack.live("ConfigMap/shop/app");
    stack.cluster.put(applyObject(live["kind"] ? live : undefined, object, "lockstep"));
  }
  applyInOtherStack("1");
  await stack.commit(web());
  applyInOtherStack("2");
  await stack.settle();
  expect(stack.rollouts()).toBe(1);
  stack.edit("ConfigMap/shop/app", { data: { a: "edit" } });
  await stack.settle();
  applyInOtherStack("2");
  await stack.settle();
  expect(stack.rollouts()).toBe(1);
});

describe("a Secret outside Git", () => {
  test("restarts nothing, but the status names the old value until the label restarts the pods", async () => {
    const stack = new FakeRestartStack();
    stack.putSecret("db", "one", {});
    await stack.commit(consumer("web", "db"));
    expect(stack.condition("OldValue")).toBe("");
    await stack.changeSecret("db", "two", {});
    await stack.settle(2_000);
    await stack.restartAgent();
    await stack.settle();
    expect(stack.rollouts()).toBe(0);
    expect(stack.status.inSync).toBe(true);
    expect(stack.condition("OldValue")).toMatch(/Secret\/shop\/db.*watched-by=lockstep/);
    await stack.changeSecret("db", "two");
    expect(stack.rollouts()).toBe(1);
    expect(stack.condition("OldValue")).toBe("");
  });

  test("is out of sync if it loses its label and is then rotated", async () => {
    const stack = await openRestartStack();
    await stack.changeSecret("db", "initial", {});
    expect(stack.status.inSync).toBe(true);
    await stack.changeSecret("db", "two", {});
    expect(assess(stack.status).reasons).toEqual(["RestartMissed"]);
    await stack.changeSecret("db", "two");
    expect(stack.rollouts()).toBe(1);
    expect(stack.status.inSync).toBe(true);
  });
});

test("with secrets.watch: all, a rotation restarts only the workloads that read that key", async () => {
  const stack = new FakeRestartStack(["secrets: { window: 0s, watch: all }"]);
  stack.put(app({ a: "1", b: "1" }));
  const pods = {
    env: env("a"),
    "other-env": env("b"),
    volume: mount("mountPath: /app"),
    item: mount("mountPath: /app", projected("a")),
    "other-item": mount("mountPath: /app", projected("b")),
  };
  await stack.commit(...Object.entries(pods).map(([name, pod]) => workload(name, yaml(pod))));
  stack.put(app({ a: "2", b: "1" }));
  await stack.settle();
  const restarted = Object.keys(pods).filter((name) => stack.rollouts(name) > 0);
  expect(restarted).toEqual(["env", "volume", "item"]);
});

test("a workload that is updated OnDelete gets a new template, and is not said to restart", async () => {
  const spec = { ...objectAt(web(), "spec"), updateStrategy: { type: "OnDelete" } };
  const stack = await openRestartStack([], [app({ a: "1" }), { ...web(), spec }]);
  await stack.commit(app({ a: "2" }), { ...web(), spec });
  expect(stack.condition("RestartDue")).toContain("its pods are not restarted");
  await stack.settle(10_000);
  expect(stack.rollouts()).toBe(1);
  expect(stack.status.restarts ?? []).toEqual([]);
});
