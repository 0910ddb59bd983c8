import { describe, expect, test } from "vitest";
import { trimPod } from "../../../../../src/adapters/kubernetes/watch/cached-object.ts";
import { formatTime } from "../../../../../src/core/model/base/time.ts";
import { type JsonObject, objectAt } from "../../../../../src/core/model/object/json.ts";
import { findRecovery } from "../../../../../src/core/rollout/crashes/recovery.ts";
import {
  advanceCrashLog,
  type CrashLog,
  findOpenStreak,
  restoreCrashLog,
} from "../../../../../src/core/rollout/crashes/streak.ts";
import { hasSameRollout } from "../../../../../src/core/rollout/gates/status-update.ts";
import type { RolloutStatus } from "../../../../../src/core/rollout/rollout-status.ts";
import { type Frame, playRecording } from "../../../../support/pods/playback.ts";
import { rolloutStatusOf } from "../../../../support/rollout/builders.ts";

const START_MS = Date.UTC(2026, 0, 1);
const HOUR_S = 3_600;

function at(seconds: number): string {
  return formatTime(START_MS + seconds * 1_000);
}

function logAfter(rollouts: readonly RolloutStatus[], start?: CrashLog): CrashLog | undefined {
  let log = start;
  for (const each of rollouts) log = advanceCrashLog(each, log);
  return log;
}

/** The counts that the frames lead to, without repeats. */
function countsOf(frames: readonly Frame[]): readonly number[] {
  let log: CrashLog | undefined;
  const counts = frames.map(({ atMs, rollout }) => {
    log = advanceCrashLog(rollout, log);
    return findOpenStreak(log, START_MS + atMs)?.status.count ?? 0;
  });
  return counts.filter((count, index) => count !== counts[index - 1]);
}

/** A Ready Pod that was restarted at once at each of these times, in seconds. */
function podAfter(
  crashTimes: readonly number[],
  { metadata = {}, conditions = [], spec = {}, status = {} }: PodFields = {},
): RolloutStatus {
  const [startedAt, finishedAt] = [at(crashTimes.at(-2) ?? 0), at(crashTimes.at(-1) ?? 0)];
  const terminated = { exitCode: 1, reason: "Error", startedAt, finishedAt };
  const container = {
    name: "web",
    ready: true,
    restartCount: crashTimes.length,
    state: { running: { startedAt: finishedAt } },
    lastState: crashTimes.length === 0 ? {} : { terminated },
    ...status,
  };
  return rolloutStatusOf({
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: "web", uid: "1", creationTimestamp: at(0), ...metadata },
    spec: { containers: [{ name: "web", image: "web:1" }], ...spec },
    status: {
      phase: "Running",
      conditions: [
        { type: "Ready", status: "True", lastTransitionTime: finishedAt },
        ...conditions,
      ],
      containerStatuses: [container],
    },
  });
}

interface PodFields {
  readonly metadata?: JsonObject;
  readonly spec?: JsonObject;
  /** Of the container. */
  readonly status?: JsonObject;
  readonly conditions?: readonly JsonObject[];
}

function watch(crashTimes: readonly number[], fields?: PodFields): CrashLog | undefined {
  const later = crashTimes.map((_, index) => podAfter(crashTimes.slice(0, index + 1), fields));
  return logAfter([podAfter([]), ...later]);
}

function countAt(log: CrashLog | undefined, seconds: number): number {
  return findOpenStreak(log, START_MS + seconds * 1_000)?.status.count ?? 0;
}

test.each([
  ["one restart", [30], undefined],
  ["a short last run", [5, 10], 70],
  ["a last run of two minutes", [5, 125], 365],
  ["a last run of a day, as before a reboot", [5, 86_400], 87_000],
])("after %s, at %j, the recovery ends at %s", (_, crashTimes, endSeconds) => {
  const pod = podAfter(crashTimes);
  const endsAtMs = endSeconds && START_MS + endSeconds * 1_000;
  expect(findRecovery(pod, (endsAtMs ?? START_MS) - 1)?.endsAtMs).toBe(endsAtMs);
  expect(findRecovery(pod, endsAtMs ?? START_MS)).toBeUndefined();
});

test.each([
  ["late-crash", [0, 1, 2, 3, 4, 5]],
  ["out-of-memory", [0, 1, 2, 3, 4, 5]],
  ["liveness-kill", [0, 1, 2, 3, 4, 5, 6]],
  ["sidecar", [0, 1]],
  ["crash-at-start", [0]],
  ["slow-dependency", [0]],
  ["drain", [0]],
  ["eviction", [0, 1]],
  ["graceful-eviction", [0, 1]],
  ["job-restarts", [0]],
  ["job-sidecar-crash", [0]],
] as const)("the recording %s has the crashes %j", (name, counts) => {
  expect(countsOf(playRecording(name))).toEqual(counts);
});

test("the pods that a custom resource owns count", () => {
  const owner = { apiVersion: "example.com/v1", kind: "Shop", metadata: { name: "shop" } };
  const frames = playRecording("late-crash").map(({ rollout, ...frame }) => {
    const objects = [rollout.object, ...rollout.replicaSets, ...rollout.pods];
    const owned = { objects, templateWorkload: undefined, isPartial: false, unreadable: undefined };
    return { ...frame, rollout: { ...rolloutStatusOf(owner), owned } };
  });
  expect(countsOf(frames).at(-1)).toBe(5);
});

describe("a streak ends", () => {
  test.each([
    ["after a minute, for a loop of short runs", [10, 20, 30], 90],
    ["after a minute, however long it ran before the first crash", [120, 125, 130], 190],
    ["after twice the longest run, for a loop", [10, 110, 120], 320],
    ["after an hour at most", [3_000, 6_000, 9_000], 9_000 + HOUR_S],
    ["only after an hour, below three crashes", [10, 20], 20 + HOUR_S],
    ["after a minute, if only the run before the loop was long", [9_000, 9_010, 9_020], 9_080],
  ])("%s", (_, crashTimes, endsAt) => {
    const log = watch(crashTimes);
    expect([countAt(log, endsAt - 1), countAt(log, endsAt)]).toEqual([crashTimes.length, 0]);
  });
});

test.each([
  ["crashes that are an hour apart are no loop", [HOUR_S, 2 * HOUR_S, 3 * HOUR_S], 1],
  ["a crash after the end of a loop is the first again", [10, 20, 30, 90], 1],
  ["a crash just before it continues the loop", [10, 20, 30, 89], 4],
])("%s", (_, crashTimes, count) => {
  expect(countAt(watch(crashTimes), crashTimes.at(-1) ?? 0)).toBe(count);
});

test.each<[string, PodFields]>([
  ["terminates", { metadata: { deletionTimestamp: at(5) } }],
  ["is preempted", { conditions: [{ type: "DisruptionTarget", status: "True" }] }],
  ["runs to completion", { spec: { restartPolicy: "OnFailure" } }],
])("the exits of a pod that %s do not count", (_, fields) => {
  expect(countAt(watch([10, 20, 30], fields), 31)).toBe(0);
});

test("a Pod's new image starts afresh, and the restart for it is no crash", () => {
  const fields = { spec: { containers: [{ name: "web", image: "web:2" }] } };
  const updates = [podAfter([10, 20, 30], fields), podAfter([10, 20, 30, 40], fields)];
  expect(countAt(logAfter(updates, watch([10, 20, 30])), 41)).toBe(0);
});

test("a watch that lags does not count a crash twice", () => {
  expect(countAt(logAfter([podAfter([10]), podAfter([10, 20])], watch([10, 20])), 21)).toBe(2);
});

describe("a new leader", () => {
  test("counts on from the published streak", () => {
    const stored = findOpenStreak(watch([10]), START_MS)?.status;
    const log = logAfter([podAfter([10, 20, 30, 40])], restoreCrashLog(stored, undefined));
    expect(findOpenStreak(log, START_MS)?.status).toMatchObject({ count: 4, firstAt: at(10) });
  });

  test.each([
    ["counts the crashes since the object was left Ready", 5, 0, [10, 20, 30], 3],
    ["does not count the restarts that it had by then", 25, 2, [10, 20, 30], 1],
    ["does not count them if an older version stored no number", 35, 0, [10, 20, 30], 0],
    ["counts one crash of an old pod", 2 * HOUR_S, 0, [10, 20, 7_300, 7_310], 1],
    ["counts none of a pod that it never saw Ready", -5, 0, [10, 20, 30], 0],
    ["makes no loop of crashes hours apart", 5, 0, [9_000, 18_000, 18_010], 1],
  ])("%s", (_, ...[leftAt, restarts, crashTimes, count]) => {
    const stored = restoreCrashLog(undefined, { atMs: START_MS + leftAt * 1_000, restarts });
    expect(countAt(logAfter([podAfter(crashTimes)], stored), crashTimes.at(-1) ?? 0)).toBe(count);
  });

  test("does not believe a Ready status that was stored while the container was down", () => {
    const state = { waiting: { reason: "CrashLoopBackOff" } };
    const pod = podAfter([10, 20, 30], { status: { ready: false, restartCount: 2, state } });
    const stored = restoreCrashLog(undefined, { atMs: START_MS + 35_000, restarts: 0 });
    expect(countAt(logAfter([pod], stored), 40)).toBe(3);
  });
});

test("a restart that leaves the pod Ready needs a pass", () => {
  expect(hasSameRollout(podAfter([10]), podAfter([10, 20]), new Map())).toBe(false);
});

describe("a restart whose exit the kubelet has lost", () => {
  const fields = { status: { lastState: {} } };

  test("is a crash at the start of the next run", () => {
    const log = logAfter([podAfter([20, 40, 60], fields)], watch([20, 40]));
    expect(findOpenStreak(log, START_MS + 61_000)?.status).toMatchObject({
      count: 3,
      lastAt: at(60),
      longestRunMs: 20_000,
      isLoop: true,
    });
  });

  test("counts if no agent ran", () => {
    const start = restoreCrashLog(undefined, { atMs: START_MS + 10_000, restarts: 0 });
    const log = logAfter([podAfter([20], fields)], start);
    expect(findOpenStreak(log, START_MS + 21_000)?.status.lastAt).toBe(at(20));
  });
});

test("a container that is created but not yet started adds no crash, and hides no later one", () => {
  const created = podAfter([20], { status: { ready: false, state: { waiting: {} } } });
  const first = logAfter([podAfter([]), created, podAfter([20])]);
  const second = logAfter([podAfter([20, 40])], first);
  const streaks = [first, second].map((log) => findOpenStreak(log, START_MS + 41_000)?.status);
  expect(streaks).toMatchObject([
    { count: 1, lastAt: at(20) },
    { count: 2, lastAt: at(40) },
  ]);
});

test("a resize without a restart does not end a loop", () => {
  const resizePolicy = [
    { resourceName: "cpu", restartPolicy: "NotRequired" },
    { resourceName: "memory", restartPolicy: "RestartContainer" },
  ];
  const times = [120, 240, 360, 480];
  const pods = [0, 1, 2, 3, 3, 4].map((count, index) => {
    const resources = { requests: { cpu: index < 4 ? "1" : "2", memory: "1Gi" } };
    const spec = { containers: [{ name: "web", image: "web:1", resizePolicy, resources }] };
    const pod = podAfter(times.slice(0, count), { spec });
    return { ...pod, object: trimPod(pod.object) };
  });
  expect(countAt(logAfter(pods), 481)).toBe(4);
});

test("a restart for a resize is no crash", () => {
  const resizePolicy = [{ resourceName: "memory", restartPolicy: "RestartContainer" }];
  const times = [480, 2_400, 4_500];
  const pods = [0, 1, 1, 2, 2, 3, 3].map((size, index) => {
    const resources = { limits: { memory: `${size + 1}Gi` } };
    const spec = { containers: [{ name: "web", image: "web:1", resizePolicy, resources }] };
    const pod = podAfter(times.slice(0, index >> 1), { spec });
    return { ...pod, object: trimPod(pod.object) };
  });
  expect(countAt(logAfter(pods), 4_501)).toBe(0);
});

test.each([
  ["as long as the last", 165, 4],
  ["failed starts", 75, 1],
])("a pod that began while no agent ran, and whose earlier runs were %s", (_, startedAt, count) => {
  const terminated = { exitCode: 1, startedAt: at(startedAt), finishedAt: at(startedAt + 45) };
  const status = { ready: false, restartCount: 3, state: { terminated } };
  const pod = podAfter([1, 2, 3, startedAt + 45], { status });
  const unready = JSON.parse(JSON.stringify(pod.object).replace('"True"', '"False"'));
  expect(countAt(logAfter([rolloutStatusOf(unready)]), startedAt + 46)).toBe(count);
});

test("a new leader dates the first crash by the length of the runs and the kubelet's back-off", () => {
  const terminated = { exitCode: 1, startedAt: at(165), finishedAt: at(210) };
  const pod = podAfter([45, 90, 145, 210], { status: { lastState: { terminated } } });
  const log = logAfter([pod], restoreCrashLog(undefined, { atMs: START_MS + 5_000, restarts: 0 }));
  expect(findOpenStreak(log, START_MS)?.status).toMatchObject({ count: 4, firstAt: at(45) });
});

function verdictOf(status: JsonObject, lives: readonly (readonly [number, number])[]) {
  const frame = playRecording("late-crash").at(-1)?.rollout ?? podAfter([]);
  const [{ metadata, spec } = {}] = frame.pods;
  const pods = lives.map(([from, to]) => ({
    kind: "Pod",
    metadata: { ...objectAt(metadata), name: `web-${to}`, creationTimestamp: at(from) },
    spec: spec ?? {},
    status: {
      phase: "Failed",
      conditions: [{ type: "Ready", status: "False", lastTransitionTime: at(to) }],
      ...status,
    },
  }));
  return findOpenStreak(logAfter([{ ...frame, pods }]), START_MS + 31_000)?.verdict;
}

describe("pods that have ended", () => {
  const terminated = { exitCode: 1, reason: "Error" };
  const init = { initContainerStatuses: [{ name: "setup", state: { terminated } }] };

  const IN_A_ROW = [
    [0, 10],
    [10, 20],
    [20, 30],
  ] as const;

  test("by a container's own restart policy are a loop that names the container", () => {
    expect(verdictOf(init, IN_A_ROW)).toMatchObject({
      cause: { container: "setup", lastExit: { code: 1 } },
    });
  });

  test.each([
    [
      "side by side",
      init,
      [
        [0, 10],
        [0, 20],
        [0, 30],
      ],
    ],
    [
      "for their node's needs",
      { reason: "Evicted", message: "The node was low on resource: memory." },
      IN_A_ROW,
    ],
  ] as const)("%s are no loop", (_, status, lives) => {
    expect(verdictOf(status, lives)).toBeUndefined();
  });
});
