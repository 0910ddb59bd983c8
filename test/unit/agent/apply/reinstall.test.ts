import { expect, test } from "vitest";
import { suspendStack } from "../../../../src/agent/operations/controls.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { wasRemoved } from "../../../../src/core/plan/desired/installation.ts";
import { FakeHookStack } from "../../../support/agent/fake-hook-stack.ts";
import { helmHook, hookJob } from "../../../support/manifests/hook-manifests.ts";
import { configMapManifest } from "../../../support/manifests/kube-manifests.ts";

const SETUP = hookJob("setup", helmHook("pre-install"));
const SEED = hookJob("seed", helmHook("post-install"));
const HOOKS = [SETUP, hookJob("migrate", helmHook("pre-upgrade")), SEED];
const INSTALL = ["+jobs/setup", "+configmaps/app", "+jobs/seed"];
const OTHER = configMapManifest("other", {});
const LOGIN = { apiVersion: "v1", kind: "Secret", metadata: { name: "login" } };
const CLAIM = { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: { name: "data-db-0" } };
const ROLE = {
  apiVersion: "rbac.authorization.k8s.io/v1",
  kind: "ClusterRole",
  metadata: { name: "reader" },
};
const DATABASE = {
  apiVersion: "apps/v1",
  kind: "StatefulSet",
  metadata: { name: "db" },
  spec: { volumeClaimTemplates: [{ metadata: { name: "data" } }] },
};

function app(version: number): JsonObject {
  return configMapManifest("app", { version: String(version) });
}

async function install(...objects: readonly JsonObject[]): Promise<FakeHookStack> {
  const stack = new FakeHookStack();
  stack.commit(...objects);
  await stack.passes(8);
  stack.writes();
  return stack;
}

async function isRemoved(stack: FakeHookStack): Promise<boolean | undefined> {
  const { planned } = await stack.reconciler.pass({ isPreview: true });
  return planned && wasRemoved(planned.snapshot);
}

test.each([
  ["a running agent", false, false],
  ["a running agent and a new commit", false, true],
  ["a new agent", true, false],
  ["a new agent and a new commit", true, true],
])("a removed stack is installed again in hook order by %s", async (_, restarts, commits) => {
  const stack = await install(...HOOKS, app(1));
  for (const version of [2, 3]) {
    stack.emptyNamespace();
    if (restarts) stack.restart();
    if (commits) stack.commit(...HOOKS, app(version));
    expect(await stack.sync()).toEqual(INSTALL);
  }
  stack.commit(...HOOKS, app(4));
  expect(await stack.sync()).toEqual(["+jobs/migrate", "~configmaps/app"]);
});

test("a reinstall runs each hook once, although the agent restarts after every pass", async () => {
  const setup = hookJob("setup", helmHook("pre-install", "hook-succeeded"));
  const stack = await install(setup, app(1));
  stack.emptyNamespace();
  for (let pass = 0; pass < 6; pass += 1) {
    stack.restart();
    await stack.passes(1);
  }
  expect(await stack.sync()).toEqual(["+jobs/setup", "+configmaps/app", "-jobs/setup"]);
});

test("main objects wait for the install hook of a reinstall", async () => {
  const stack = await install(hookJob("setup", helmHook("pre-install")), app(1));
  stack.emptyNamespace();
  stack.commit(hookJob("setup", helmHook("pre-install"), { spec: { suspend: true } }), app(1));
  await stack.passes(1);
  stack.restart();
  expect(await stack.sync({ inSync: false })).toEqual(["+jobs/setup"]);
});

test("a commit during a reinstall is still an install, although a ClusterRole survived", async () => {
  const paused = hookJob("setup", helmHook("pre-install"), { spec: { suspend: true } });
  const stack = await install(...HOOKS, app(1), ROLE);
  stack.emptyNamespace();
  stack.commit(paused, ...HOOKS.slice(1), app(1), ROLE);
  await stack.passes(3);
  stack.commit(paused, ...HOOKS.slice(1), app(2), ROLE);
  await stack.passes(1);
  stack.patch(paused, { spec: { suspend: false } });
  expect(await stack.sync()).toEqual(INSTALL);
});

test("a stack that is removed while suspended is installed again when it resumes", async () => {
  const stack = await install(...HOOKS, app(1));
  await suspendStack(stack.reconciler, { reason: "freeze", until: "" });
  stack.emptyNamespace();
  expect(await stack.sync({ inSync: false })).toEqual([]);
  stack.restart();
  await suspendStack(stack.reconciler, undefined);
  expect(await stack.sync()).toEqual(INSTALL);
});

test("nothing is restored while an unreadable object may be all that is left", async () => {
  const stack = await install(SEED, app(1), LOGIN);
  stack.cluster.unlistableKinds.add("Secret");
  stack.emptyNamespace();
  expect(await isRemoved(stack)).toBe(false);
  expect(await stack.sync({ inSync: false })).toEqual([]);
  stack.cluster.unlistableKinds.delete("Secret");
  expect(await stack.sync()).toEqual(["+configmaps/app", "+secrets/login", "+jobs/seed"]);
});

test("deleting the only main object is drift while a hook's Job is left", async () => {
  const stack = await install(...HOOKS, app(1));
  stack.delete(app(1));
  expect(await stack.sync()).toEqual(["+configmaps/app"]);
});

test("Jobs that are deleted after they finish cause no reinstall", async () => {
  const report = hookJob("report", {});
  const stack = await install(hookJob("setup", helmHook("pre-install", "hook-succeeded")), report);
  stack.delete(report);
  expect(await stack.sync()).toEqual([]);
});

test("a stack that is removed again and again is restored as drift", async () => {
  const stack = await install(...HOOKS, app(1));
  for (let count = 0; count < 5; count += 1) {
    stack.emptyNamespace();
    expect(await stack.sync()).toEqual(INSTALL);
  }
  stack.emptyNamespace();
  expect(await stack.sync()).toEqual(["+configmaps/app"]);
});

test.each([
  ["two objects", [app(1), OTHER], undefined, true],
  ["a single object", [app(1)], undefined, false],
  ["a surviving ClusterRole", [app(1), OTHER, ROLE], undefined, true],
  ["an object that was recreated without our label", [app(1), OTHER], OTHER, false],
  ["a surviving claim", [app(1), CLAIM], CLAIM, false],
  ["a StatefulSet without claims left", [app(1), DATABASE], undefined, true],
  ["a StatefulSet whose claim survives", [app(1), DATABASE], CLAIM, false],
])("whether a stack without hooks was removed: %s", async (_, objects, survivor, expected) => {
  const stack = await install(...objects);
  expect(await isRemoved(stack)).toBe(false);
  stack.emptyNamespace();
  if (survivor !== undefined) stack.create(survivor);
  expect(await isRemoved(stack)).toBe(expected);
});

test("a single object was removed if an earlier revision had hooks", async () => {
  const stack = await install(SETUP, app(1));
  stack.commit(app(2));
  await stack.sync();
  stack.emptyNamespace();
  expect(await isRemoved(stack)).toBe(true);
  stack.commit(SETUP, app(2));
  expect(await stack.sync()).toEqual(["+jobs/setup", "+configmaps/app"]);
});
