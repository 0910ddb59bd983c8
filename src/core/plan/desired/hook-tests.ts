// How the run of a Helm test differs from that of another hook.

import { parseTime } from "../../model/base/time.ts";
import { createdAt, isTerminating } from "../../model/object/live-object.ts";
import { type HookState, hasFailed, type Run } from "../../rollout/hooks/state.ts";
import { belongsToRun } from "../../rollout/hooks/task.ts";
import { conditionStatus } from "../../rollout/status-fields.ts";
import type { Snapshot } from "../model/snapshot.ts";
import type { ObjectState } from "./object-state.ts";

export function isTest({ manifest }: ObjectState): boolean {
  return manifest.hook?.isTest === true;
}

/** When a running test fails. As in Helm, each test has the whole timeout. */
export function findTimeoutTime(
  item: ObjectState,
  run: Run,
  { rules }: Snapshot,
): number | undefined {
  const { live } = item;
  const { tests } = rules.profile;
  if (!tests || !isTest(item) || live === undefined || !belongsToRun(live, run)) return undefined;
  const createdAtMs = parseTime(createdAt(live));
  return createdAtMs === undefined ? undefined : createdAtMs + tests.timeoutMs;
}

/** Corrects the observed run of a test that was evicted, or is past its timeout. */
export function judgeTestRun(run: Run, item: ObjectState, snapshot: Snapshot): Run {
  const { live } = item;
  if (run.status === "complete" || live === undefined || !belongsToRun(live, run)) return run;
  const endedAtMs = snapshot.nowMs;
  if (isTerminating(live) || conditionStatus(live, "DisruptionTarget") === "True") {
    return { ...run, status: "lost", endedAtMs };
  }
  const isTimedOut =
    run.status === "running" && endedAtMs >= (findTimeoutTime(item, run, snapshot) ?? Infinity);
  return isTimedOut ? { ...run, status: "failed", endedAtMs, isTimedOut } : run;
}

/** Whether the test runs once more, because an eviction says nothing about the release. */
export function isRepeatDue(
  item: ObjectState,
  run: Run | undefined,
  contentDigest: string,
): boolean {
  return (
    isTest(item) &&
    run?.contentDigest === contentDigest &&
    run.status === "lost" &&
    run.isRepeat !== true
  );
}

/** Whether a test has failed without failing the rollout. Helm then starts no further test. */
export function hasIgnoredFailure(
  hooks: readonly ObjectState[],
  { operation, runs }: HookState,
  { rules }: Snapshot,
): boolean {
  return (
    rules.profile.tests?.ignoreFailures.includes(operation) === true &&
    hooks.some((item) => isTest(item) && hasFailed(runs.get(item.key)))
  );
}
