import { expect, test } from "vitest";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { formatTimestamp } from "../../../src/base/timestamps.ts";
import {
  allowedCurrentReplicas,
  deploymentSpecOf,
  type ReplicaSets,
  scaleDownOldReplicaSets,
} from "../../../src/controllers/apps/deployment-replica-sets.ts";
import { inScaleDownOrder } from "../../../src/controllers/apps/replica-set-controller.ts";
import { parseCronSchedule } from "../../../src/controllers/batch/cron-job-controller.ts";
import { imageBehaviour } from "../../../src/controllers/kubelet/container-start.ts";
import { templateHash } from "../../../src/controllers/pods/revision-history.ts";
import { backoffDelayMs } from "../../../src/controllers/runtime/timings.ts";

test.each([
  { replicas: 4, rolling: { maxSurge: "25%", maxUnavailable: "25%" }, outcome: [1, 1] },
  { replicas: 3, rolling: { maxSurge: "25%", maxUnavailable: "25%" }, outcome: [1, 0] },
  { replicas: 10, rolling: { maxSurge: "25%", maxUnavailable: "25%" }, outcome: [3, 2] },
  { replicas: 3, rolling: { maxSurge: 0, maxUnavailable: "10%" }, outcome: [0, 1] },
  { replicas: 2, rolling: { maxSurge: 2, maxUnavailable: 5 }, outcome: [2, 2] },
  { replicas: 0, rolling: { maxSurge: "25%", maxUnavailable: "25%" }, outcome: [0, 0] },
])(
  "maxSurge and maxUnavailable for $replicas replicas with $rolling are $outcome",
  ({ replicas, rolling, outcome }) => {
    const spec = { replicas, strategy: { type: "RollingUpdate", rollingUpdate: rolling } };
    const { maxSurge, maxUnavailable } = deploymentSpecOf({ spec });
    expect([maxSurge, maxUnavailable]).toEqual(outcome);
  },
);

/** Parses `3/2` as a ReplicaSet with 3 desired and 2 available replicas. */
function replicaSet(text: string): JsonObject {
  const [replicas = 0, available = 0] = text.split("/").map(Number);
  return { spec: { replicas }, status: { replicas, availableReplicas: available } };
}

function replicaSetsOf(current: string, old: readonly string[]): ReplicaSets {
  return { current: replicaSet(current), old: old.map(replicaSet) };
}

test.each([
  // ReplicaSets are `desired/available`. `nextCurrent` and `nextOld` are the new replica counts.
  { given: "at the start", current: "0/0", old: ["4/4"], nextCurrent: 1, nextOld: [4] },
  {
    given: "the first new pod is available",
    current: "1/1",
    old: ["4/4"],
    nextCurrent: 1,
    nextOld: [3],
  },
  {
    given: "the first new pod is not ready",
    current: "1/0",
    old: ["4/4"],
    nextCurrent: 1,
    nextOld: [4],
  },
  {
    given: "an old pod has been deleted",
    current: "1/1",
    old: ["3/3"],
    nextCurrent: 2,
    nextOld: [3],
  },
  {
    given: "the new pod is unavailable, and so are two old pods",
    current: "1/0",
    old: ["4/2"],
    nextCurrent: 1,
    nextOld: [4],
  },
  {
    given: "two old ReplicaSets with unavailable pods",
    current: "1/1",
    old: ["2/0", "2/2"],
    nextCurrent: 1,
    nextOld: [1, 2],
  },
  { given: "one old pod remains", current: "4/4", old: ["1/1"], nextCurrent: 4, nextOld: [0] },
  { given: "the Deployment was scaled down", current: "6/6", old: [], nextCurrent: 4, nextOld: [] },
])(
  "the next step of a rollout of 4 (surge 1): $given",
  ({ current, old, nextCurrent, nextOld }) => {
    const strategy = { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } };
    const spec = deploymentSpecOf({ spec: { replicas: 4, strategy } });
    const replicaSets = replicaSetsOf(current, old);
    const newSizeByReplicaSet = new Map(
      scaleDownOldReplicaSets(spec, replicaSets).map((each) => [each.replicaSet, each.replicas]),
    );
    const oldSizes = replicaSets.old.map(
      (each, index) => newSizeByReplicaSet.get(each) ?? Number(old[index]?.split("/")[0]),
    );
    expect({ nextCurrent: allowedCurrentReplicas(spec, replicaSets), nextOld: oldSizes }).toEqual({
      nextCurrent,
      nextOld,
    });
  },
);

test.each([
  { schedule: "*/5 * * * *", outcome: "00:00 00:05 00:10" },
  { schedule: "7 * * * *", outcome: "00:07 01:07 02:07" },
  { schedule: "0 9-17/4 * * mon-fri", outcome: "09:00 13:00 17:00" },
  { schedule: "30 4 1,15 * *", outcome: "04:30" },
  { schedule: "@hourly", outcome: "00:00 01:00 02:00" },
  // If both the day of the month and the day of the week are set, either may match. 4 is Thursday.
  { schedule: "0 0 13 * 4", outcome: "00:00" },
  { schedule: "0 0 13 * 5", outcome: "" },
  { schedule: "5/20 0 * * *", outcome: "00:05 00:25 00:45" },
])(
  "on Thursday 1 January 2026, the first runs of $schedule are at $outcome",
  ({ schedule, outcome }) => {
    const parsed = parseCronSchedule(schedule, "UTC");
    const start = Date.UTC(2026, 0, 1);
    const minutes = Array.from({ length: 1_440 }, (_, index) => start + index * 60_000);
    const runTimesMs = minutes.filter((each) => parsed?.matches(each)).slice(0, 3);
    expect(runTimesMs.map((each) => formatTimestamp(each).slice(11, 16)).join(" ")).toBe(outcome);
  },
);

test("a schedule follows its time zone", () => {
  // 09:00 in New York is 14:00 UTC in January and 13:00 UTC in July.
  const parsed = parseCronSchedule("0 9 * * *", "America/New_York");
  expect(parsed?.matches(Date.UTC(2026, 0, 1, 14))).toBe(true);
  expect(parsed?.matches(Date.UTC(2026, 6, 1, 13))).toBe(true);
});

test.each(["", "* * * *", "60 * * * *", "a * * * *", "*/0 * * * *", "5-1 * * * *"])(
  "'%s' is not a valid schedule",
  (text) => {
    expect(parseCronSchedule(text, "UTC")).toBeUndefined();
  },
);

test.each([
  ["web", "runs"],
  ["web:1.2.3", "runs"],
  ["registry.example:5000/team/web", "runs"],
  ["registry.example:5000/team/web:broken-1", "pull-error"],
  ["web:broken-1@sha256:0123", "pull-error"],
  ["broken-web:1", "runs"],
  ["web:crash-1", "crashes"],
  ["web:fail-1", "crashes"],
  ["Web:1", "invalid-name"],
  ["web:a b", "invalid-name"],
  ["", "invalid-name"],
])("the image %s is classified as %s", (image, outcome) => {
  expect(imageBehaviour(image)).toBe(outcome);
});

/** A scheduled pod with these extra fields. */
function scheduledPod(name: string, extraFields: JsonObject = {}): JsonObject {
  return {
    metadata: { name, creationTimestamp: "2026-01-01T00:00:00Z" },
    spec: { nodeName: "n" },
    ...extraFields,
  };
}

function readyStatus(readySinceSecond: string, restartCount = 0): JsonObject {
  return {
    status: {
      phase: "Running",
      conditions: [
        {
          type: "Ready",
          status: "True",
          lastTransitionTime: `2026-01-01T00:00:0${readySinceSecond}Z`,
        },
      ],
      containerStatuses: [{ restartCount }],
    },
  };
}

test("scaling down deletes unscheduled, pending and unready pods first, and the longest-ready pod last", () => {
  const pods = [
    scheduledPod("ready longest", readyStatus("1")),
    scheduledPod("ready later", readyStatus("5")),
    scheduledPod("ready longest, restarted", readyStatus("1", 3)),
    scheduledPod("running, not ready", { status: { phase: "Running" } }),
    scheduledPod("pending", { status: { phase: "Pending" } }),
    scheduledPod("unscheduled", { spec: {}, status: { phase: "Pending" } }),
    scheduledPod("cheap", {
      metadata: {
        name: "cheap",
        creationTimestamp: "2026-01-01T00:00:00Z",
        annotations: { "controller.kubernetes.io/pod-deletion-cost": "-5" },
      },
      ...readyStatus("1"),
    }),
  ];
  expect(inScaleDownOrder(pods).map((each) => textAt(each, "metadata", "name"))).toEqual([
    "unscheduled",
    "pending",
    "running, not ready",
    "cheap",
    "ready later",
    "ready longest, restarted",
    "ready longest",
  ]);
});

test("the template hash depends only on the template's content and the collision count", () => {
  const template = { spec: { a: 1, b: [2] } };
  expect(templateHash(template, 0)).toBe(templateHash({ spec: { b: [2], a: 1 } }, 0));
  expect(templateHash(template, 0)).not.toBe(templateHash({ spec: { a: 1, b: [3] } }, 0));
  expect(templateHash(template, 0)).not.toBe(templateHash(template, 1));
  expect(templateHash(template, 0)).toMatch(/^[456789bcdf]{5,10}$/);
});

test.each([
  [1, 10_000],
  [2, 20_000],
  [5, 160_000],
  [9, 300_000],
  [500, 300_000],
])("after %i failures, a backoff that starts at 10 s is %i ms", (failures, ms) => {
  expect(backoffDelayMs(failures, 10_000)).toBe(ms);
});
