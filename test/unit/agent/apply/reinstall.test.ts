import { describe, expect, test } from "vitest";
import { suspendStack } from "../../../../src/agent/operations/controls.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { wasWholeStackDeleted } from "../../../../src/core/plan/desired/installation.ts";
import { FakeHookStack } from "../../../support/agent/fake-hook-stack.ts";
import { helmHook, hookJob } from "../../../support/manifests/hook-manifests.ts";
import { configMapManifest } from "../../../support/manifests/kube-manifests.ts";

const SETUP = hookJob("setup", helmHook("pre-install"));
const SEED = hookJob("seed", helmHook("post-install"));
const HOOKS = [SETUP, hookJob("migrate", helmHook("pre-upgrade")), SEED];
/** Writes are listed as `+` for a create, `~` for an update and `-` for a delete. */
const INSTALL_WRITES = ["+jobs/setup", "+configmaps/app", "+jobs/seed"];
const OTHER_CONFIG_MAP = configMapManifest("other", {});
const LOGIN_SECRET = { apiVersion: "v1", kind: "Secret", metadata: { name: "login" } };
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

async function installStack(...objects: readonly JsonObject[]): Promise<FakeHookStack> {
  const stack = new FakeHookStack();
  stack.commit(...objects);
  await stack.passes(8);
  stack.writes();
  return stack;
}

async function isDetectedAsRemoved(stack: FakeHookStack): Promise<boolean | undefined> {
  const { planned } = await stack.reconciler.pass({ isPreview: true });
  return planned && wasWholeStackDeleted(planned.snapshot);
}

// Columns: title, whether the agent restarts, whether there is a new commit.
test.each([
  ["a running agent", false, false],
  ["a running agent and a new commit", false, true],
  ["a new agent", true, false],
  ["a new agent and a new commit", true, true],
])(
  "a stack whose objects were all deleted is reinstalled in hook order by %s",
  async (_, shouldRestart, shouldCommit) => {
    const stack = await installStack(...HOOKS, app(1));
    for (const version of [2, 3]) {
      stack.emptyNamespace();
      if (shouldRestart) stack.restart();
      if (shouldCommit) stack.commit(...HOOKS, app(version));
      expect(await stack.sync()).toEqual(INSTALL_WRITES);
    }
    stack.commit(...HOOKS, app(4));
    expect(await stack.sync()).toEqual(["+jobs/migrate", "~configmaps/app"]);
  },
);

test("a reinstall runs each hook once, although the agent restarts after every pass", async () => {
  const setup = hookJob("setup", helmHook("pre-install", "hook-succeeded"));
  const stack = await installStack(setup, app(1));
  stack.emptyNamespace();
  for (let pass = 0; pass < 6; pass += 1) {
    stack.restart();
    await stack.passes(1);
  }
  expect(await stack.sync()).toEqual(["+jobs/setup", "+configmaps/app", "-jobs/setup"]);
});

test("during a reinstall, non-hook objects wait for the install hook", async () => {
  const stack = await installStack(hookJob("setup", helmHook("pre-install")), app(1));
  stack.emptyNamespace();
  stack.commit(hookJob("setup", helmHook("pre-install"), { spec: { suspend: true } }), app(1));
  await stack.passes(1);
  stack.restart();
  expect(await stack.sync({ inSync: false })).toEqual(["+jobs/setup"]);
});

test("a commit during a reinstall is still an install, although a ClusterRole survived", async () => {
  const pausedHook = hookJob("setup", helmHook("pre-install"), { spec: { suspend: true } });
  const stack = await installStack(...HOOKS, app(1), ROLE);
  stack.emptyNamespace();
  stack.commit(pausedHook, ...HOOKS.slice(1), app(1), ROLE);
  await stack.passes(3);
  stack.commit(pausedHook, ...HOOKS.slice(1), app(2), ROLE);
  await stack.passes(1);
  stack.patch(pausedHook, { spec: { suspend: false } });
  expect(await stack.sync()).toEqual(INSTALL_WRITES);
});

test("a stack whose objects are deleted while it is suspended is reinstalled when it resumes", async () => {
  const stack = await installStack(...HOOKS, app(1));
  await suspendStack(stack.reconciler, { reason: "freeze", until: "" });
  stack.emptyNamespace();
  expect(await stack.sync({ inSync: false })).toEqual([]);
  stack.restart();
  await suspendStack(stack.reconciler, undefined);
  expect(await stack.sync()).toEqual(INSTALL_WRITES);
});

test("nothing is restored while an unreadable object may be the stack's only remaining one", async () => {
  const stack = await installStack(SEED, app(1), LOGIN_SECRET);
  stack.cluster.unlistableKinds.add("Secret");
  stack.emptyNamespace();
  expect(await isDetectedAsRemoved(stack)).toBe(false);
  expect(await stack.sync({ inSync: false })).toEqual([]);
  stack.cluster.unlistableKinds.delete("Secret");
  expect(await stack.sync()).toEqual(["+configmaps/app", "+secrets/login", "+jobs/seed"]);
});

test("deleting the only non-hook object is drift, not a reinstall, while a hook's Job still exists", async () => {
  const stack = await installStack(...HOOKS, app(1));
  stack.delete(app(1));
  expect(await stack.sync()).toEqual(["+configmaps/app"]);
});

test("Jobs that are deleted after they finish cause no reinstall", async () => {
  const reportJob = hookJob("report", {});
  const stack = await installStack(
    hookJob("setup", helmHook("pre-install", "hook-succeeded")),
    reportJob,
  );
  stack.delete(reportJob);
  expect(await stack.sync()).toEqual([]);
});

test("after five reinstalls in a row, deleted objects are restored as drift, without hooks", async () => {
  const stack = await installStack(...HOOKS, app(1));
  for (let count = 0; count < 5; count += 1) {
    stack.emptyNamespace();
    expect(await stack.sync()).toEqual(INSTALL_WRITES);
  }
  stack.emptyNamespace();
  expect(await stack.sync()).toEqual(["+configmaps/app"]);
});

// Columns: title, the installed objects, an object that is created again after the namespace is
// emptied, whether the stack counts as uninstalled.
test.each([
  ["two objects", [app(1), OTHER_CONFIG_MAP], undefined, true],
  ["a single object", [app(1)], undefined, false],
  ["a surviving ClusterRole", [app(1), OTHER_CONFIG_MAP, ROLE], undefined, true],
  [
    "an object that was recreated without our label",
    [app(1), OTHER_CONFIG_MAP],
    OTHER_CONFIG_MAP,
    false,
  ],
  ["a surviving claim", [app(1), CLAIM], CLAIM, false],
  ["a StatefulSet without claims left", [app(1), DATABASE], undefined, true],
  ["a StatefulSet whose claim survives", [app(1), DATABASE], CLAIM, false],
])(
  "decides whether an emptied namespace means that a stack without hooks was uninstalled: %s",
  async (_, objects, survivor, expected) => {
    const stack = await installStack(...objects);
    expect(await isDetectedAsRemoved(stack)).toBe(false);
    stack.emptyNamespace();
    if (survivor !== undefined) stack.create(survivor);
    expect(await isDetectedAsRemoved(stack)).toBe(expected);
  },
);

test("a stack whose only object is deleted counts as uninstalled if an earlier revision had hooks", async () => {
  const stack = await installStack(SETUP, app(1));
  stack.commit(app(2));
  await stack.sync();
  stack.emptyNamespace();
  expect(await isDetectedAsRemoved(stack)).toBe(true);
  stack.commit(SETUP, app(2));
  expect(await stack.sync()).toEqual(["+jobs/setup", "+configmaps/app"]);
});

describe("with apply.selfHeal: false, a stack whose objects were all deleted", () => {
  test.each([
    ["an object", [...HOOKS, app(2)]],
    ["a hook", [SETUP, SEED, app(1)]],
  ])("stays deleted, also after a restart, until a commit changes %s", async (_, objects) => {
    const stack = await installAndEmpty([...HOOKS, app(1)]);
    expect(await stack.sync({ inSync: false })).toEqual([]);
    // Otherwise a Helm chart would be rendered as an install, which may change its objects.
    expect(await isDetectedAsRemoved(stack)).toBe(false);
    stack.restart();
    stack.commit(...HOOKS, app(1));
    expect(await stack.sync({ inSync: false })).toEqual([]);
    stack.commit(...objects);
    expect(await stack.sync()).toEqual(INSTALL_WRITES);
  });

  test("stays deleted if only an earlier revision had hooks", async () => {
    const stack = await installAndEmpty([SETUP, app(1)], [app(2)]);
    expect(await stack.sync({ inSync: false })).toEqual([]);
    stack.commit(SETUP, app(2));
    expect(await stack.sync()).toEqual(["+jobs/setup", "+configmaps/app"]);
  });

  test("stays deleted if a rollout was under way", async () => {
    const stack = new FakeHookStack(["apply: { selfHeal: false }"]);
    stack.commit(...HOOKS, app(1));
    await stack.sync();
    stack.commit(...HOOKS, app(2));
    await stack.passes(1);
    stack.writes();
    stack.emptyNamespace();
    expect(await stack.sync({ inSync: false })).toEqual([]);
  });

  test("is reinstalled for a commit that arrived while an object was unreadable", async () => {
    const stack = await installAndEmpty([...HOOKS, app(1), LOGIN_SECRET]);
    stack.cluster.unlistableKinds.add("Secret");
    stack.commit(...HOOKS, app(2), LOGIN_SECRET);
    expect(await stack.sync({ inSync: false })).toEqual([]);
    stack.cluster.unlistableKinds.delete("Secret");
    expect(await stack.sync()).toEqual(INSTALL_WRITES.toSpliced(2, 0, "+secrets/login"));
  });
});

async function installAndEmpty(...commits: readonly JsonObject[][]): Promise<FakeHookStack> {
  const stack = new FakeHookStack(["apply: { selfHeal: false }"]);
  for (const objects of commits) {
    stack.commit(...objects);
    await stack.sync();
  }
  stack.emptyNamespace();
  return stack;
}
