import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { RETRY_HOOKS_ANNOTATION } from "../../../../src/core/rollout/hooks/state.ts";
import type { ObjectStatus } from "../../../../src/core/state/status/status-document.ts";
import { FakeHookStack } from "../../../support/agent/fake-hook-stack.ts";
import { argoHook, helmHook, hookJob } from "../../../support/manifests/hook-manifests.ts";
import { configMapManifest, deployment } from "../../../support/manifests/kube-manifests.ts";

const TEST = helmHook("test");
const FAILED = { conditions: [{ type: "Failed", status: "True" }] };
const COMPLETE = { conditions: [{ type: "Complete", status: "True" }] };
const OUT_OF_SYNC = { inSync: false };
const ROLLS_BACK = "onFailure: { rollback: true }";
const PASSING = hookJob("smoke", TEST);
/** It runs until a test sets its status. */
const SLOW = hookJob("smoke", TEST, { spec: { suspend: true } });
const POD = {
  apiVersion: "v1",
  kind: "Pod",
  metadata: { name: "smoke", annotations: TEST },
  spec: { restartPolicy: "Never", containers: [{ name: "main", image: "tools:1" }] },
};

function app(version: number): JsonObject {
  return configMapManifest("app", { version: String(version) });
}

function openStack(options: JsonObject = {}, ...config: readonly string[]): FakeHookStack {
  const helm = { test: true, wait: false, testOptions: options };
  return new FakeHookStack([`helm: ${JSON.stringify(helm)}`, ...config]);
}

/** Installs version 1, and rolls out version 2 until its test runs. */
async function startUpgrade(stack: FakeHookStack, ...others: readonly JsonObject[]) {
  stack.commit(app(1), PASSING, ...others);
  await stack.sync();
  stack.commit(app(2), SLOW, ...others);
  await stack.sync(OUT_OF_SYNC);
  stack.startJob(SLOW);
  return stack;
}

function smokeOf(stack: FakeHookStack): ObjectStatus | undefined {
  return stack.reconciler.status.objects.find(({ id }) => id.endsWith("/smoke"));
}

function outcomesOf(stack: FakeHookStack): readonly string[] {
  return stack.reconciler.rollouts.records.map(({ trigger, outcome }) => `${trigger} ${outcome}`);
}

test("tests run after the post hooks, by weight, once for each rollout", async () => {
  const stack = openStack();
  const hooks = [
    hookJob("a", { ...helmHook("test-success", "hook-succeeded"), "helm.sh/hook-weight": "1" }),
    hookJob("b", { ...TEST, "helm.sh/hook-weight": "-5" }),
    hookJob("post", { ...helmHook("post-install,test"), "helm.sh/hook-weight": "9" }),
  ];
  stack.commit(app(1), ...hooks);
  expect((await stack.sync()).join(" ")).toBe(
    "+configmaps/app +jobs/post +jobs/b +jobs/a +jobs/post-test -jobs/a",
  );
  stack.restart();
  stack.delete(hookJob("b", TEST));
  expect(await stack.sync()).toEqual([]);
  stack.commit(app(2), ...hooks);
  expect((await stack.sync()).join(" ")).toBe(
    "~configmaps/app +jobs/b +jobs/a -jobs/post-test -jobs/a +jobs/post-test",
  );
});

test("a test waits for the workloads, even if a post hook does not", async () => {
  const stack = openStack();
  stack.commit(deployment("web", "1.0.0"), hookJob("post", helmHook("post-install")), PASSING);
  expect(await stack.sync(OUT_OF_SYNC)).toEqual(["+deployments/web", "+jobs/post"]);
  await stack.clock.advance(60_000);
  expect(await stack.sync(OUT_OF_SYNC)).toEqual([]);
});

test.each<[JsonObject, readonly string[]]>([
  [{ include: ["a", "b"], exclude: ["b"] }, ["+jobs/a"]],
  [{ exclude: ["a"] }, ["+jobs/b", "+jobs/c"]],
])("the filters %j run %j, without a warning", async (options, writes) => {
  const stack = openStack(options);
  stack.commit(app(1), ...["a", "b", "c"].map((name) => hookJob(name, TEST)));
  expect(await stack.sync()).toEqual(["+configmaps/app", ...writes]);
  expect(stack.reconciler.status.lints).toEqual([]);
});

test("a change of a test's script reruns the test, and no other hook", async () => {
  const stack = openStack();
  const account = {
    apiVersion: "v1",
    kind: "ServiceAccount",
    metadata: { name: "runner", annotations: helmHook("pre-install,test", "hook-succeeded") },
  };
  function commit(text: string): void {
    const script = configMapManifest("script", { text }, { annotations: TEST });
    stack.commit(app(1), hookJob("migrate", helmHook("pre-upgrade")), account, script, PASSING);
  }
  commit("old");
  await stack.sync();
  commit("new");
  expect((await stack.sync()).join(" ")).toBe(
    "+serviceaccounts/runner ~configmaps/script -jobs/smoke +jobs/smoke -serviceaccounts/runner",
  );
});

describe("a failed test", () => {
  test("is rolled back at once without a test, and holds neither that nor the fix", async () => {
    const script = configMapManifest(
      "script",
      {},
      { annotations: helmHook("test", "hook-succeeded") },
    );
    const stack = await startUpgrade(openStack({}, ROLLS_BACK), script);
    stack.setStatus(stack.find(SLOW), FAILED);
    expect(await stack.sync(OUT_OF_SYNC)).toEqual(["~configmaps/app"]);
    expect(outcomesOf(stack)).toEqual(["rollback succeeded", "commit failed", "commit succeeded"]);
    expect(stack.reconciler.rollouts.records[1]?.cause).toContain("the test failed");
    stack.commit(app(3), PASSING, script);
    expect(await stack.sync()).toContain("+jobs/smoke");
  });

  test("is not rolled back after a PostSync hook", async () => {
    const stack = await startUpgrade(
      openStack({}, ROLLS_BACK),
      hookJob("post", argoHook("PostSync")),
    );
    stack.setStatus(stack.find(SLOW), FAILED);
    expect(await stack.sync(OUT_OF_SYNC)).toEqual([]);
    expect(stack.reconciler.status.onFailure?.noRollback).toContain(
      "Job.batch/shop/post has started",
    );
  });

  test("can be retried, and the rollout then succeeds", async () => {
    const stack = await startUpgrade(openStack());
    stack.setStatus(stack.find(SLOW), FAILED);
    await stack.sync(OUT_OF_SYNC);
    stack.patchState({ metadata: { annotations: { [RETRY_HOOKS_ANNOTATION]: "1" } } });
    expect(await stack.sync(OUT_OF_SYNC)).toEqual(["-jobs/smoke", "+jobs/smoke"]);
    stack.setStatus(stack.find(SLOW), COMPLETE);
    await stack.sync();
    expect(outcomesOf(stack)).toEqual(["commit succeeded", "commit succeeded"]);
  });

  test.each([
    ["upgrade", true],
    ["install", false],
  ])(
    "stops later tests; with failures of an %s ignored, in sync is %s",
    async (operation, inSync) => {
      const stack = await startUpgrade(
        openStack({ ignoreFailures: [operation] }),
        hookJob("z", TEST),
      );
      stack.setStatus(stack.find(SLOW), FAILED);
      expect(await stack.sync({ inSync })).toEqual([]);
      expect(JSON.stringify(smokeOf(stack))).toContain("the test failed");
    },
  );
});

describe("a running test", () => {
  test("fails at its timeout, and not at the progress deadline", async () => {
    const stack = await startUpgrade(
      openStack({ timeout: "5m" }, "gates: { progressDeadline: 1m }"),
    );
    await stack.passes(1);
    await stack.clock.advance(297_000);
    await stack.passes(1);
    expect(outcomesOf(stack)[0]).toBe("commit in-progress");
    await stack.passes(1);
    stack.restart();
    await stack.passes(2);
    expect(outcomesOf(stack)[0]).toBe("commit failed");
    expect(smokeOf(stack)?.cause?.message).toContain("did not finish within its timeout");
  });

  test.each(["smoke", "renamed"])(
    "does not hold the next commit, whose test is %s",
    async (name) => {
      const stack = await startUpgrade(openStack());
      stack.commit(app(3), hookJob("migrate", helmHook("pre-upgrade")), hookJob(name, TEST));
      expect(await stack.sync()).toContain("-jobs/smoke");
    },
  );

  test("runs once more if its Pod is evicted, but not twice", async () => {
    const stack = openStack();
    stack.commit(app(1), POD);
    await stack.sync(OUT_OF_SYNC);
    const evicted = { phase: "Failed", conditions: [{ type: "DisruptionTarget", status: "True" }] };
    stack.setStatus(stack.find(POD), evicted);
    expect(await stack.sync(OUT_OF_SYNC)).toEqual(["-pods/smoke", "+pods/smoke"]);
    expect(outcomesOf(stack)).toEqual(["commit in-progress"]);
    stack.setStatus(stack.find(POD), evicted);
    expect(await stack.sync(OUT_OF_SYNC)).toEqual([]);
    expect(outcomesOf(stack)).toEqual(["commit failed"]);
  });

  test("is waited for, also if it is a Pod that is ready", async () => {
    const stack = openStack();
    stack.commit(app(1), POD);
    await stack.sync(OUT_OF_SYNC);
    const status = { phase: "Running", conditions: [{ type: "Ready", status: "True" }] };
    stack.setStatus(stack.find(POD), status);
    await stack.sync(OUT_OF_SYNC);
    stack.setStatus(stack.find(POD), { phase: "Succeeded" });
    await stack.sync();
    expect(outcomesOf(stack)).toEqual(["commit succeeded"]);
  });
});
