import { describe, expect, test } from "vitest";
import { assessHealth } from "../../../../../src/core/rollout/health/health.ts";
import { findStallCause } from "../../../../../src/core/rollout/health/stall-cause.ts";
import type { RolloutStatus } from "../../../../../src/core/rollout/rollout-status.ts";
import { yaml } from "../../../../support/plan/graph-builders.ts";
import { briefVerdict, type PodOptions, workload } from "../../../../support/rollout/builders.ts";

const HEALTHY: PodOptions = { version: "9.1.0" };

function waitingPod(reason: string, statusField = "containerStatuses"): PodOptions {
  const waiting = `{reason: ${reason}, message: it does not work}`;
  return {
    version: "9.1.0",
    status: `{phase: Pending, ${statusField}: [{name: app, state: {waiting: ${waiting}}}]}`,
  };
}

const UNSCHEDULABLE: PodOptions = {
  version: "9.1.0",
  status: `{phase: Pending, conditions: [{type: PodScheduled, status: "False", reason: Unschedulable, message: 0/3 nodes}]}`,
};

/** Formats as `<pod> <reason>: <message> → <verdict>`, with `itself` if no pod is the cause. */
function formatStall(rollout: RolloutStatus): string {
  const cause = findStallCause(rollout);
  const causeText =
    cause === undefined ? "none" : `${cause.pod || "itself"} ${cause.reason}: ${cause.message}`;
  return `${causeText} → ${briefVerdict(assessHealth(rollout)).replace(/:.*/, "")}`;
}

describe("the cause of a stall comes from the new revision", () => {
  test.each<[string, readonly PodOptions[], string]>([
    [
      "a failing image pull",
      [HEALTHY, waitingPod("ImagePullBackOff")],
      "x-1 ImagePullBackOff: it does not work → failed",
    ],
    [
      "an invalid image name",
      [waitingPod("InvalidImageName")],
      "x-0 InvalidImageName: it does not work → failed",
    ],
    [
      "an invalid container configuration",
      [waitingPod("CreateContainerConfigError")],
      "x-0 CreateContainerConfigError: it does not work → failed",
    ],
    [
      "a crash loop",
      [waitingPod("CrashLoopBackOff")],
      "x-0 CrashLoopBackOff: it does not work → failed",
    ],
    [
      "a crashing init container",
      [waitingPod("CrashLoopBackOff", "initContainerStatuses")],
      "x-0 CrashLoopBackOff: it does not work → failed",
    ],
    // kstatus would fail the Deployment for any failed pod, even an old one.
    [
      "an old pod is ignored",
      [HEALTHY, { ...waitingPod("CrashLoopBackOff"), revision: "old" }],
      "none → RollingOut",
    ],
    [
      "a container that is still being created is not a cause",
      [waitingPod("ContainerCreating")],
      "none → RollingOut",
    ],
    [
      "an unschedulable pod is a cause, but not a failure",
      [UNSCHEDULABLE],
      "x-0 Unschedulable: 0/3 nodes → RollingOut",
    ],
    [
      "a stuck container wins over an unschedulable pod",
      [UNSCHEDULABLE, waitingPod("ErrImagePull")],
      "x-1 ErrImagePull: it does not work → failed",
    ],
    ["healthy pods give no cause", [HEALTHY, HEALTHY], "none → RollingOut"],
  ])("%s", (_name, pods, expected) => {
    expect([
      formatStall(workload("Deployment", "9.1.0", { pods })),
      formatStall(workload("StatefulSet", "9.1.0", { pods })),
    ]).toEqual([expected, expected]);
  });

  test("a quota that blocks the new ReplicaSet is reported", () => {
    const rollout = workload("Deployment", "9.1.0", {
      pods: [{ version: "8.19.2", revision: "old" }],
    });
    const status = yaml(
      `{conditions: [{type: ReplicaFailure, status: "True", reason: FailedCreate, message: exceeded quota}]}`,
    );
    const replicaSets = rollout.replicaSets.map((each, index) =>
      index === 0 ? { ...each, status } : each,
    );
    expect(formatStall({ ...rollout, replicaSets })).toBe(
      "itself FailedCreate: exceeded quota → RollingOut",
    );
  });

  test("an init container that has exited is named as one", () => {
    const state =
      "state: {waiting: {reason: CrashLoopBackOff}}, lastState: {terminated: {exitCode: 1}}";
    const status = `{phase: Pending, initContainerStatuses: [{name: setup, ${state}}]}`;
    const rollout = workload("Deployment", "9.1.0", { pods: [{ version: "9.1.0", status }] });
    expect(formatStall(rollout)).toContain("init container setup last exited with code 1");
  });

  test("a paused Deployment is reported as paused, even if a pod crashes", () => {
    const rollout = workload("Deployment", "9.1.0", {
      pods: [waitingPod("CrashLoopBackOff")],
      spec: "{paused: true}",
    });
    expect(briefVerdict(assessHealth(rollout))).toBe("RollingOut: it is paused (spec.paused)");
  });

  test("ProgressDeadlineExceeded is reported with the new revision's cause", () => {
    const status = `{conditions: [{type: Progressing, status: "False", reason: ProgressDeadlineExceeded}]}`;
    const rollout = workload("Deployment", "9.1.0", { pods: [UNSCHEDULABLE], status });
    expect(assessHealth(rollout)).toMatchObject({
      kind: "failed",
      cause: { pod: "x-0", reason: "Unschedulable" },
    });
  });
});
