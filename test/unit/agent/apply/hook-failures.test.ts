import { describe, expect, test } from "vitest";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { FakeHookStack } from "../../../support/agent/fake-hook-stack.ts";
import { argoHook, helmHook, hookJob } from "../../../support/manifests/hook-manifests.ts";
import { configMapManifest, deployment } from "../../../support/manifests/kube-manifests.ts";

const FAILED = { conditions: [{ type: "Failed", status: "True" }] };
const OUT_OF_SYNC = { inSync: false };
/** The Job runs until a test sets its status. */
const SLOW = { spec: { suspend: true } };

function app(version: number): JsonObject {
  return configMapManifest("app", { version: String(version) });
}

function reject(stack: FakeHookStack, request: RegExp, code: "invalid" | "forbidden"): void {
  const { onRequest } = stack.cluster;
  stack.cluster.onRequest = async (line) => {
    if (request.test(line)) throw new ClusterError(code, "it is rejected");
    await onRequest?.(line);
  };
}

describe("a SyncFail hook", () => {
  const ALERT = hookJob("alert", argoHook("SyncFail"));

  test("runs once for each failed sync, and never for a good one", async () => {
    const stack = new FakeHookStack();
    stack.commit(app(1), ALERT);
    expect(await stack.sync()).toEqual(["+configmaps/app"]);
    const migrate = hookJob("migrate", argoHook("PreSync"), SLOW);
    stack.commit(app(2), migrate, ALERT);
    expect(await stack.sync(OUT_OF_SYNC)).toEqual(["+jobs/migrate"]);
    stack.setStatus(stack.find(migrate), FAILED);
    expect(await stack.sync(OUT_OF_SYNC)).toEqual(["+jobs/alert"]);
    stack.restart();
    expect(await stack.sync(OUT_OF_SYNC)).toEqual([]);
    stack.commit(app(3), migrate, ALERT);
    expect(await stack.sync(OUT_OF_SYNC)).toEqual(["-jobs/migrate", "+jobs/migrate"]);
    stack.setStatus(stack.find(migrate), FAILED);
    expect(await stack.sync(OUT_OF_SYNC)).toEqual(["-jobs/alert", "+jobs/alert"]);
  });

  test("follows a rejected change with its own support object, and its failure holds nothing", async () => {
    const stack = new FakeHookStack();
    const slowAlert = hookJob("alert", argoHook("SyncFail"), SLOW);
    const metadata = { name: "script", annotations: argoHook("SyncFail") };
    const hooks = [slowAlert, { apiVersion: "v1", kind: "ConfigMap", metadata }];
    reject(stack, /^(?:dry-run|apply).*\/bad$/, "invalid");
    stack.commit(app(1), configMapManifest("bad", {}), ...hooks);
    expect((await stack.sync(OUT_OF_SYNC)).slice(-2)).toEqual([
      "+configmaps/script",
      "+jobs/alert",
    ]);
    stack.setStatus(stack.find(slowAlert), FAILED);
    stack.commit(app(2), ...hooks);
    expect((await stack.sync()).join()).not.toContain("alert");
  });

  test.each([
    [[hookJob("post", argoHook("PostSync"))], ["+jobs/alert"]],
    [[], []],
  ])("follows a failed workload only if the sync has further steps", async (later, writes) => {
    const stack = new FakeHookStack();
    const web = deployment("web", "1.0.0");
    stack.commit(web, ALERT, ...later);
    await stack.sync(OUT_OF_SYNC);
    const stalled = { type: "Progressing", status: "False", reason: "ProgressDeadlineExceeded" };
    stack.setStatus(stack.find(web), { observedGeneration: 1, conditions: [stalled] });
    expect(await stack.sync(OUT_OF_SYNC)).toEqual(writes);
  });
});

test("a Workflow hook runs anew for each sync, and holds it until it has succeeded", async () => {
  const stack = new FakeHookStack();
  const metadata = { name: "flow", annotations: argoHook("PreSync") };
  const workflow = { apiVersion: "argoproj.io/v1alpha1", kind: "Workflow", metadata };
  stack.commit(app(1), workflow);
  expect(await stack.sync(OUT_OF_SYNC)).toEqual(["+workflows/flow"]);
  stack.setStatus(stack.find(workflow), { phase: "Succeeded" });
  expect(await stack.sync()).toEqual(["+configmaps/app"]);
  stack.commit(app(2), workflow);
  expect(await stack.sync(OUT_OF_SYNC)).toEqual(["-workflows/flow", "+workflows/flow"]);
  stack.setStatus(stack.find(workflow), { phase: "Error" });
  expect(await stack.sync(OUT_OF_SYNC)).toEqual([]);
  expect(stack.reconciler.status.objects.map(({ phase }) => phase)).toContain("Stalled");
});

describe("helm.installRetries", () => {
  const SETUP = hookJob("setup", helmHook("post-install,post-upgrade"), SLOW);

  test("repeats a failed hook that often, also across a restart, and uninstalls nothing", async () => {
    const stack = new FakeHookStack(["helm: { installRetries: 1 }"]);
    stack.commit(app(1), SETUP);
    await stack.sync(OUT_OF_SYNC);
    stack.setStatus(stack.find(SETUP), FAILED);
    await stack.passes(2);
    expect(stack.reconciler.status.objects.map(({ phase }) => phase)).not.toContain("Stalled");
    expect(await stack.sync(OUT_OF_SYNC)).toEqual(["-jobs/setup", "+jobs/setup"]);
    stack.restart();
    stack.setStatus(stack.find(SETUP), FAILED);
    await stack.passes(1);
    await stack.clock.advance(600_000);
    expect(await stack.sync(OUT_OF_SYNC)).toEqual([]);
    expect(stack.reconciler.status.objects.map(({ phase }) => phase)).toContain("Stalled");
  });

  test("does not repeat an upgrade", async () => {
    const stack = new FakeHookStack(["helm: { installRetries: -1 }"]);
    stack.commit(app(1));
    await stack.sync();
    stack.commit(app(2), SETUP);
    await stack.sync(OUT_OF_SYNC);
    stack.setStatus(stack.find(SETUP), FAILED);
    expect(await stack.sync(OUT_OF_SYNC)).toEqual([]);
  });
});

test.each([
  ["install", [], ["+jobs/migrate"]],
  ["upgrade", ["+jobs/migrate"], []],
])("helm.disableHooks leaves out the hooks of an %s", async (operation, install, upgrade) => {
  const stack = new FakeHookStack([`helm: { disableHooks: [${operation}] }`]);
  const hooks = [
    hookJob("migrate", helmHook("pre-install,pre-upgrade")),
    hookJob("never", helmHook(`post-${operation}`)),
  ];
  stack.commit(app(1), ...hooks);
  expect(await stack.sync()).toEqual([...install, "+configmaps/app"]);
  stack.commit(app(2), ...hooks);
  expect(await stack.sync()).toEqual([...upgrade, "~configmaps/app"]);
});

test.each(["listed", "created"])("a test that may not be %s is an error", async (denied) => {
  const stack = new FakeHookStack(["helm: { test: true }"]);
  if (denied === "created") reject(stack, /^(?:dry-run|apply).*\/smoke$/, "forbidden");
  else stack.cluster.unlistableKinds.add("Job.batch");
  stack.commit(app(1), hookJob("smoke", helmHook("test")));
  await expect(stack.sync()).rejects.toThrow(/"code":"forbidden"/);
});
