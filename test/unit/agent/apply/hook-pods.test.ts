import { describe, expect, test } from "vitest";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { uidOf } from "../../../../src/core/model/object/live-object.ts";
import type { ObjectStatus } from "../../../../src/core/state/status/status-document.ts";
import { FakeHookStack } from "../../../support/agent/fake-hook-stack.ts";
import { argoHook, helmHook } from "../../../support/manifests/hook-manifests.ts";
import { configMapManifest } from "../../../support/manifests/kube-manifests.ts";
import { type Frame, playRecording } from "../../../support/pods/playback.ts";
import { type RecordingName, SCENARIOS } from "../../../support/pods/scenarios.ts";

const APP = configMapManifest("app", { version: "1" });
const PRE_SYNC = argoHook("PreSync");
const EXIT = { container: "migrate", lastExit: { code: 3, reason: "Error" } };

function hookOf(name: RecordingName, annotations: JsonObject, kind = "Job"): JsonObject {
  const { workload } = SCENARIOS[name];
  const metadata = { name: "migrate", annotations };
  if (kind === "Job") return { ...workload, metadata };
  return {
    apiVersion: "v1",
    kind,
    metadata,
    spec: objectAt(workload, "spec", "template", "spec") ?? {},
  };
}

function fixed(hook: JsonObject): JsonObject {
  return JSON.parse(JSON.stringify(hook).replaceAll(/1\.4\.0(-typo)?/g, "1.4.1"));
}

async function stackAfter(hook: JsonObject, frames: readonly Frame[]): Promise<FakeHookStack> {
  const stack = new FakeHookStack();
  stack.commit(hook, APP);
  await stack.passes(1);
  await stack.play(hook, frames);
  stack.writes();
  return stack;
}

function statusOfHook(stack: FakeHookStack): ObjectStatus | undefined {
  return stack.reconciler.status.objects.find(({ id }) => id.endsWith("/migrate"));
}

/** The frames up to the first one that contains the text. */
function until(name: RecordingName, text: string): readonly Frame[] {
  const frames = playRecording(name);
  const index = frames.findIndex(({ rollout }) => JSON.stringify(rollout.pods).includes(text));
  expect(index).toBeGreaterThan(0);
  return frames.slice(0, index + 1);
}

describe.each([
  ["an Argo CD Job", PRE_SYNC, "Job", "migrate-2"],
  ["a Helm Job", helmHook("pre-install,pre-upgrade"), "Job", "migrate-2"],
  ["a Helm Pod", helmHook("pre-install,pre-upgrade"), "Pod", "migrate"],
])("%s with a native sidecar", (_, annotations, kind, failedPod) => {
  const task = `${kind.toLowerCase()}s/migrate`;

  test.each([
    [
      "is replaced at once if its image cannot be pulled",
      "job-sidecar-wrong-image",
      "ErrImagePull",
      [`-${task}`, `+${task}`],
    ],
    [
      "is replaced at once if the sidecar keeps it from starting",
      "job-sidecar-crash",
      '"restartCount":1',
      [`-${task}`, `+${task}`],
    ],
    ["is not replaced while it starts", "job-sidecar", '"started":true', []],
    ["is not replaced while it runs", "job-sidecar", '"phase":"Running"', []],
  ] as const)("%s", async (_title, name, text, writes) => {
    const hook = hookOf(name, annotations, kind);
    const stack = await stackAfter(hook, until(name, text));
    stack.commit(fixed(hook), APP);
    await stack.passes(4);
    expect(stack.writes().slice(0, 2)).toEqual(writes);
  });

  test.each([
    ["is awaited past the deadline while it runs", '"phase":"Running"', []],
    [
      "is replaced at the deadline if it has not started",
      '"started":true',
      [`-${task}`, `+${task}`],
    ],
  ])("%s", async (_title, text, writes) => {
    const hook = hookOf("job-sidecar", annotations, kind);
    const stack = await stackAfter(hook, until("job-sidecar", text));
    stack.patch(hook, {
      metadata: { creationTimestamp: new Date(stack.clock.now()).toISOString() },
    });
    stack.commit(fixed(hook), APP);
    await stack.clock.advance(3_600_000);
    await stack.passes(4);
    expect(stack.writes().slice(0, 2)).toEqual(writes);
  });

  test("completes although the sidecar exits with an error", async () => {
    const stack = await stackAfter(
      hookOf("job-sidecar", annotations, kind),
      playRecording("job-sidecar"),
    );
    await stack.sync();
    expect(statusOfHook(stack)?.phase).toBe("Done");
  });

  test("names the pod and the exit of the container that failed, not the sidecar's", async () => {
    const stack = await stackAfter(
      hookOf("job-failure", annotations, kind),
      playRecording("job-failure"),
    );
    expect(statusOfHook(stack)?.cause).toEqual({
      ...EXIT,
      pod: failedPod,
      reason: "Failed",
      message: expect.stringMatching(
        /^container migrate last exited with code 3 \(Error\)\. The hook failed \(.+\)\. To retry/,
      ),
      finding: expect.not.stringContaining("To retry"),
    });
  });
});

describe("a hook Pod that exits with 0", () => {
  const recorded = hookOf("graceful-eviction", helmHook("pre-install"), "Pod");
  const hook = { ...recorded, spec: { ...objectAt(recorded, "spec"), restartPolicy: "Never" } };
  const frames = until("graceful-eviction", '"phase":"Succeeded"');
  const ended = objectAt(frames.at(-1)?.rollout.pods[0], "status") ?? {};
  const failure = {
    phase: "Stalled",
    cause: { message: expect.stringContaining("the hook was evicted") },
  };

  test("has failed if it has the condition DisruptionTarget", async () => {
    const stack = await stackAfter(hook, frames.slice(0, -1));
    const condition = { type: "DisruptionTarget", status: "True", reason: "TerminationByKubelet" };
    stack.setStatus(stack.find(hook), { ...ended, conditions: [condition] });
    expect(await stack.sync({ inSync: false })).toEqual([]);
    expect(statusOfHook(stack)).toMatchObject(failure);
  });

  test("has failed if only an Event shows its eviction", async () => {
    const stack = await stackAfter(hook, frames.slice(0, -1));
    const involvedObject = { kind: "Pod", name: "migrate", uid: uidOf(stack.find(hook) ?? {}) };
    stack.cluster.put({ ...frames.at(-1)?.events[0], involvedObject });
    stack.setStatus(stack.find(hook), ended);
    expect(await stack.sync({ inSync: false })).toEqual([]);
    expect(statusOfHook(stack)).toMatchObject(failure);
  });

  test("has completed otherwise", async () => {
    const stack = await stackAfter(hook, frames);
    await stack.sync();
    expect(statusOfHook(stack)?.phase).toBe("Done");
  });
});

/** The last frame of a recording, with some of its text replaced. */
function lastFrameWith(name: RecordingName, from: string, to: string): Frame {
  return JSON.parse(JSON.stringify(playRecording(name).at(-1)).replaceAll(from, to));
}

test("a hook is replaced at once if one attempt has failed and the next cannot start", async () => {
  const hook = hookOf("job-failure", PRE_SYNC);
  const failedPods = until("job-failure", '"phase":"Failed"').at(-1)?.rollout.pods ?? [];
  const frame = lastFrameWith("job-sidecar-wrong-image", "migrate-1", "migrate-2");
  const rollout = { ...frame.rollout, pods: [...failedPods, ...frame.rollout.pods] };
  const stack = await stackAfter(hook, [{ ...frame, rollout }]);
  stack.commit(fixed(hook), APP);
  expect(await stack.sync()).toEqual(["-jobs/migrate", "+jobs/migrate", "+configmaps/app"]);
});

test("a hook is not replaced while an ordinary container runs, and the wait names the stuck pod", async () => {
  const hook = hookOf("job-sidecar-wrong-image", PRE_SYNC);
  const stack = await stackAfter(hook, [
    lastFrameWith("job-sidecar-wrong-image", ',"restartPolicy":"Always"', ""),
  ]);
  stack.commit(fixed(hook), APP);
  expect(await stack.sync({ inSync: false })).toEqual([]);
  expect(statusOfHook(stack)?.blockers[0]?.have).toMatch(
    /^an earlier run has not finished \(pod migrate-1: \w*ImagePull\w*\); to stop it/,
  );
});

test("a removed hook whose sidecar is all that runs does not hold its successor", async () => {
  const hook = hookOf("job-sidecar-wrong-image", PRE_SYNC);
  const stack = await stackAfter(hook, playRecording("job-sidecar-wrong-image"));
  stack.commit({ ...fixed(hook), metadata: { name: "migrate-v2", annotations: PRE_SYNC } }, APP);
  expect(await stack.sync()).toContain("-jobs/migrate");
});

test.each([
  ["its delete policy", "job-failure", argoHook("PreSync", "HookFailed"), "migrate-2"],
  ["the Job controller", "job-restarts", PRE_SYNC, "migrate-1"],
] as const)(
  "a failed hook's exit is still named after %s has deleted the pod, and after a restart",
  async (_, name, annotations, pod) => {
    const hook = hookOf(name, annotations);
    const stack = await stackAfter(hook, playRecording(name));
    stack.cluster.remove(`Pod/shop/${pod}`);
    stack.restart();
    await stack.sync({ inSync: false });
    expect(statusOfHook(stack)?.cause).toMatchObject({
      ...EXIT,
      pod,
      message: expect.stringMatching(/^container migrate last exited with code 3/),
    });
  },
);

test("the next run of a hook does not inherit the exit of the last", async () => {
  const hook = hookOf("job-restarts", PRE_SYNC);
  const stack = await stackAfter(hook, playRecording("job-restarts"));
  stack.commit(fixed(hook), APP);
  await stack.passes(2);
  expect(stack.writes()).toEqual(["-jobs/migrate", "+jobs/migrate"]);
  stack.setStatus(stack.find(hook), {
    conditions: [{ type: "Failed", status: "True", reason: "DeadlineExceeded" }],
  });
  await stack.passes(2);
  expect(statusOfHook(stack)?.cause).toEqual({
    pod: "",
    reason: "Failed",
    message: expect.stringMatching(/^the hook failed .*DeadlineExceeded/),
    finding: expect.any(String),
  });
});
