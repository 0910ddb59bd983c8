import { expect, test } from "vitest";
import { type JsonObject, numberAt, textAt } from "../../../../src/core/model/object/json.ts";
import {
  type ControllerFixture,
  namesOf,
  openControllerFixture,
  summarizeConditions,
  summarizePods,
} from "../../../../test/support/embedded/controller-fixture.ts";
import {
  imageTagPatch,
  template,
  workload,
} from "../../../../test/support/manifests/workload-manifests.ts";
import { CRON_JOBS, JOBS, NODES, PODS } from "../../../src/kinds/model/collections.ts";

// In the expected strings, each image tag is followed by one symbol for each pod that has it: `+` ready,
// `.` not ready, `=` succeeded, `x` failed. So `1 ==` is two succeeded pods with tag 1.
// A container with a `fail-` tag exits with an error, and a `broken-` tag cannot be pulled.

const DAEMON_SET = { apiVersion: "apps/v1", kind: "DaemonSet", name: "log" };
const JOB = { apiVersion: "batch/v1", kind: "Job", name: "once" };

function job(tag: string, spec: JsonObject = {}, pod: JsonObject = {}): JsonObject {
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { name: "once", namespace: "shop" },
    spec: { template: template("once", tag, { restartPolicy: "Never", ...pod }), ...spec },
  };
}

function podsEachSecond(
  cluster: ControllerFixture,
  app: string,
  seconds: number,
): readonly string[] {
  return Array.from({ length: seconds }, () => {
    cluster.timers.advance(1_000);
    return summarizePods(cluster, app);
  });
}

test("a DaemonSet has one pod on each node, and replaces it when its template changes", () => {
  const cluster = openControllerFixture();
  cluster.create(workload("DaemonSet", "log"));
  expect(podsEachSecond(cluster, "log", 2)).toEqual(["1 +", "1 +"]);
  cluster.patch(DAEMON_SET, imageTagPatch("log", "2"));
  expect(podsEachSecond(cluster, "log", 2)).toEqual(["2 .", "2 +"]);
  const node = cluster.list(NODES)[0];
  cluster.create({ apiVersion: "v1", kind: "Node", metadata: { name: "second" }, spec: {} });
  expect(podsEachSecond(cluster, "log", 2)).toEqual(["2 ++", "2 ++"]);
  const status = cluster.get(DAEMON_SET)?.["status"];
  expect(status).toMatchObject({
    currentNumberScheduled: 2,
    desiredNumberScheduled: 2,
    numberAvailable: 2,
    numberMisscheduled: 0,
    numberReady: 2,
    observedGeneration: 2,
    updatedNumberScheduled: 2,
  });
  expect(node).toBeDefined();
  expect(cluster.internalErrors).toEqual([]);
});

test.each([
  {
    name: "runs two completions one after another",
    manifest: job("1", { completions: 2 }),
    pods: "1 ==",
    conditions: "SuccessCriteriaMet=True CompletionsReached, Complete=True CompletionsReached",
    counts: "2 succeeded, 0 failed",
  },
  {
    name: "fails at backoffLimit",
    manifest: job("fail-1", { backoffLimit: 1 }),
    pods: "fail-1 xx",
    conditions: "FailureTarget=True BackoffLimitExceeded, Failed=True BackoffLimitExceeded",
    counts: "0 succeeded, 2 failed",
  },
  {
    name: "counts container restarts as failures",
    manifest: job("fail-1", { backoffLimit: 1 }, { restartPolicy: "OnFailure" }),
    pods: "none",
    conditions: "FailureTarget=True BackoffLimitExceeded, Failed=True BackoffLimitExceeded",
    counts: "0 succeeded, 1 failed",
  },
  {
    name: "fails at activeDeadlineSeconds",
    manifest: job("broken-1", { activeDeadlineSeconds: 5 }),
    pods: "none",
    conditions: "FailureTarget=True DeadlineExceeded, Failed=True DeadlineExceeded",
    counts: "0 succeeded, 1 failed",
  },
  {
    name: "that is suspended from the start runs no pods",
    manifest: job("1", { suspend: true }),
    pods: "none",
    conditions: "Suspended=True JobSuspended",
    counts: "0 succeeded, 0 failed",
  },
])("a Job $name", ({ manifest, pods, conditions, counts }) => {
  const cluster = openControllerFixture();
  cluster.create(manifest);
  cluster.timers.advance(60_000);
  const live = cluster.get(JOB);
  expect(summarizePods(cluster, "once")).toBe(pods);
  expect(summarizeConditions(live)).toBe(conditions);
  const [succeeded, failed] = ["succeeded", "failed"].map(
    (key) => numberAt(live, "status", key) ?? 0,
  );
  expect(`${succeeded} succeeded, ${failed} failed`).toBe(counts);
  expect(cluster.internalErrors).toEqual([]);
});

test("a resumed Job runs, and is deleted with its pods after its TTL", () => {
  const cluster = openControllerFixture();
  cluster.create(job("1", { suspend: true, ttlSecondsAfterFinished: 5 }));
  cluster.timers.advance(2_000);
  cluster.patch(JOB, { spec: { suspend: false } });
  cluster.timers.advance(4_000);
  expect(summarizeConditions(cluster.get(JOB))).toBe(
    "Suspended=False JobResumed, SuccessCriteriaMet=True CompletionsReached, Complete=True CompletionsReached",
  );
  cluster.timers.advance(8_000);
  expect(cluster.get(JOB)).toBeUndefined();
  expect(cluster.list(PODS)).toEqual([]);
});

test("the tracking finalizer does not keep the pods of a deleted Job", () => {
  const cluster = openControllerFixture();
  cluster.create(job("1", { parallelism: 2, completions: 2 }));
  cluster.timers.advance(500);
  cluster.remove(JOB, { propagationPolicy: "Background" });
  cluster.timers.advance(5_000);
  expect(cluster.list(PODS)).toEqual([]);
});

test("a CronJob creates a Job on each schedule, and keeps the last three", () => {
  const cluster = openControllerFixture();
  cluster.create({
    apiVersion: "batch/v1",
    kind: "CronJob",
    metadata: { name: "tick", namespace: "shop" },
    spec: {
      schedule: "*/2 * * * *",
      jobTemplate: { spec: { template: template("tick", "1", { restartPolicy: "Never" }) } },
    },
  });
  const startMinute = Math.floor(cluster.timers.now() / 60_000);
  cluster.timers.advance(630_000);
  // A Job's name ends with its scheduled time, in minutes since the epoch.
  const names = [6, 8, 10].map((minutes) => `tick-${startMinute + minutes}`);
  expect(namesOf(cluster.list(JOBS))).toEqual(names);
  const [cronJob] = cluster.list(CRON_JOBS);
  expect(textAt(cronJob, "status", "lastScheduleTime")).toBe("2026-01-01T00:10:00Z");
  expect(textAt(cronJob, "status", "lastSuccessfulTime")).toBe("2026-01-01T00:10:02Z");
});
