import { assert, expect, test } from "vitest";
import { endRollback, requestRollback } from "../../../../src/agent/operations/rollback.ts";
import { renderStatus } from "../../../../src/cli/status/report.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { uidOf } from "../../../../src/core/model/object/live-object.ts";
import { chooseRollback } from "../../../../src/core/state/rollback/rollback-target.ts";
import { FakeHookStack } from "../../../support/agent/fake-hook-stack.ts";
import { helmHook, hookJob, runnerAccount } from "../../../support/manifests/hook-manifests.ts";
import { configMapManifest } from "../../../support/manifests/kube-manifests.ts";

const POST_HOOK_ANNOTATIONS = helmHook("post-install,post-upgrade", "hook-succeeded");
const PRE_HOOK_ANNOTATIONS = helmHook("pre-install,pre-upgrade");
const PAUSED = { spec: { suspend: true } };
const EXPECT_OUT_OF_SYNC = { inSync: false };

function app(version: number): JsonObject {
  return configMapManifest("app", { version: String(version) });
}

/** Rolls out the `good` objects, and then the `bad` ones as far as they get. */
async function openAfterBadCommit(good: readonly JsonObject[], bad: readonly JsonObject[]) {
  const stack = new FakeHookStack();
  stack.commit(...good);
  await stack.sync();
  stack.commit(...bad);
  await stack.passes(8);
  stack.writes();
  return stack;
}

/** @returns the writes (`+` create, `~` update, `-` delete) of the rollback, which must complete. */
async function rollBack(stack: FakeHookStack): Promise<readonly string[]> {
  const { records } = stack.reconciler.rollouts;
  const request = { stack: "shop", records, reason: "", nowMs: stack.clock.now() };
  const choice = chooseRollback(request);
  assert(choice.kind === "chosen");
  await requestRollback(stack.reconciler, request, choice.rollback);
  const writes = await stack.sync(EXPECT_OUT_OF_SYNC);
  expect(stack.reconciler.status.rollout).toBe("complete");
  return writes;
}

test.each([
  ["failed", { conditions: [{ type: "Failed", status: "True" }] }],
  ["running", { active: 1 }],
])("a %s hook does not hold a rollback, and is not replaced by it", async (_title, status) => {
  const hook = hookJob("check", POST_HOOK_ANNOTATIONS, PAUSED);
  const account = runnerAccount(POST_HOOK_ANNOTATIONS).slice(0, 1);
  const stack = await openAfterBadCommit(
    [...account, hookJob("check", POST_HOOK_ANNOTATIONS), app(1)],
    [...account, hook, app(2)],
  );
  stack.setStatus(stack.find(hook), status);
  await stack.passes(1);
  expect(await rollBack(stack)).toEqual(["~configmaps/app"]);
  stack.restart();
  expect(await stack.sync(EXPECT_OUT_OF_SYNC)).toEqual([]);
  expect(stack.reconciler.status.objects.filter(({ notRun }) => notRun)).toHaveLength(1);
});

test("a rollback leaves alone an object that only served a hook, but was not deleted", async () => {
  const annotations = helmHook("pre-install,pre-upgrade", "hook-succeeded");
  const [good = [], bad = []] = [1, 2].map((version) => [
    {
      apiVersion: "v1",
      kind: "Service",
      metadata: { name: "helper", annotations },
      spec: { ports: [{ port: version }] },
    },
    hookJob("wait", annotations),
    app(version),
  ]);
  expect(await rollBack(await openAfterBadCommit(good, bad))).toEqual(["~configmaps/app"]);
});

test("a rollback restores what a running pre-hook has deleted", async () => {
  const hook = hookJob("stop", PRE_HOOK_ANNOTATIONS, PAUSED);
  const stack = await openAfterBadCommit([app(1)], [hook, app(2)]);
  stack.delete(app(1));
  expect(await stack.sync(EXPECT_OUT_OF_SYNC)).toEqual([]);
  expect(await rollBack(stack)).toEqual(["+configmaps/app"]);
});

test("after a rollback, a revert commit runs no hook, but a new commit does", async () => {
  const hook = hookJob("check", POST_HOOK_ANNOTATIONS);
  const stack = await openAfterBadCommit([hook, app(1)], [hook, app(2)]);
  expect(await rollBack(stack)).toEqual(["~configmaps/app"]);
  stack.commit(hook, app(1));
  expect(await stack.sync()).toEqual([]);
  stack.commit(hook, app(3));
  expect(await stack.sync()).toEqual(["~configmaps/app", "+jobs/check", "-jobs/check"]);
});

test("`lockstep resume` runs the hooks of the newest commit again", async () => {
  const hook = hookJob("migrate", PRE_HOOK_ANNOTATIONS);
  const stack = await openAfterBadCommit([hook, app(1)], [hook, app(2)]);
  await rollBack(stack);
  await endRollback(stack.reconciler);
  expect(await stack.sync()).toEqual(["-jobs/migrate", "+jobs/migrate", "~configmaps/app"]);
});

test("a Job that the bad commit replaced does not run again, even after a revert", async () => {
  const good = [hookJob("seed-1", {}), app(1)];
  const stack = await openAfterBadCommit(good, [hookJob("seed-2", {}), app(2)]);
  expect(await rollBack(stack)).toEqual(["~configmaps/app", "-jobs/seed-2"]);
  stack.restart();
  stack.commit(...good);
  expect(await stack.sync()).toEqual([]);
});

function statusText({ reconciler, clock }: FakeHookStack): string {
  return renderStatus({ stacks: [reconciler.status] }, { nowMs: clock.now(), palette: PLAIN });
}

test.each([
  ["changed", [hookJob("migrate", PRE_HOOK_ANNOTATIONS)]],
  ["added", []],
])(
  "a rollback leaves a running hook that the bad commit %s, and the status warns of it",
  async (_, hooks) => {
    const hook = hookJob("migrate", PRE_HOOK_ANNOTATIONS, { ...PAUSED, tag: "2" });
    const stack = await openAfterBadCommit([...hooks, app(1)], [hook, app(2)]);
    stack.startJob(hook);
    await stack.passes(1);
    expect(statusText(stack)).not.toContain("kubectl delete");
    await stack.clock.advance(3_600_000);
    expect(await rollBack(stack)).toEqual([]);
    stack.restart();
    await stack.passes(2);
    expect(statusText(stack)).toMatch(/still active.*kubectl delete job migrate -n shop/);
    expect(statusText(stack)).not.toMatch(/Not run|going back/);
    stack.setStatus(stack.find(hook), { conditions: [{ type: "Complete", status: "True" }] });
    await stack.passes(2);
    expect(statusText(stack)).not.toContain("kubectl delete");
  },
);

test("the status says when a hook that cannot pull its image counts as stalled", async () => {
  const labels = { job: "migrate" };
  const spec = { suspend: true, selector: { matchLabels: labels } };
  const hook = hookJob("migrate", PRE_HOOK_ANNOTATIONS, { spec });
  const stack = await openAfterBadCommit([app(1)], [hook, app(2)]);
  stack.startJob(hook);
  const uid = uidOf(stack.find(hook) ?? {});
  const owner = { apiVersion: "batch/v1", kind: "Job", name: "migrate", uid, controller: true };
  const state = { waiting: { reason: "ImagePullBackOff" } };
  stack.cluster.put({
    apiVersion: "v1",
    kind: "Pod",
    metadata: {
      name: "migrate-1",
      namespace: "shop",
      uid: "pod",
      labels,
      ownerReferences: [owner],
    },
    status: { phase: "Pending", containerStatuses: [{ name: "main", state }] },
  });
  await stack.passes(2);
  expect(statusText(stack)).toMatch(/ImagePullBackOff.*stalled after 10m without progress/);
  await stack.clock.advance(600_000);
  await stack.passes(1);
  expect(statusText(stack)).toMatch(/migrate +Stalled/);
});
