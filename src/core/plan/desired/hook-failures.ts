// What follows a failure: retries of an install, and `SyncFail` hooks.

import { assessHealth } from "../../rollout/health/health.ts";
import { type HookState, hasFailed, type Run } from "../../rollout/hooks/state.ts";
import type { Snapshot, WriteError } from "../model/snapshot.ts";
import type { ObjectState } from "./object-state.ts";

/** The delay before the first retry of an install. It doubles up to the maximum. */
const RETRY_DELAY_MS = { first: 10_000, max: 300_000 };

/** When `helm.installRetries` repeats a failed run; `undefined` if it does not. */
export function findRetryTime(
  { manifest: { hook } }: ObjectState,
  run: Run,
  operation: HookState["operation"],
  { rules }: Snapshot,
): number | undefined {
  const { installRetries = 0, profile } = rules;
  const { retryCount = 0, continuesInstall, endedAtMs } = run;
  const isInstall = operation === "install" || continuesInstall === true;
  const isIgnored = hook?.isTest && profile.tests?.ignoreFailures.includes(operation);
  if (!hasFailed(run) || !isInstall || isIgnored === true || hook?.trigger) return undefined;
  if (installRetries >= 0 && retryCount >= installRetries) return undefined;
  return endedAtMs + Math.min(RETRY_DELAY_MS.first * 2 ** retryCount, RETRY_DELAY_MS.max);
}

/** The number of the retry that is due now, if one is. */
export function countDueRetry(...parameters: Parameters<typeof findRetryTime>): number | undefined {
  const [, { retryCount = 0 }, , { nowMs }] = parameters;
  return nowMs >= (findRetryTime(...parameters) ?? Infinity) ? retryCount + 1 : undefined;
}

/** The error with which the API server has rejected the object's present manifest, if a retry cannot help. */
export function findRejection({ history, wanted }: ObjectState, run?: Run): WriteError | undefined {
  const { desiredHash, error } = history.refused ?? {};
  const isCurrent = desiredHash === wanted.hash || desiredHash === run?.id;
  return isCurrent && error?.retry !== "after-wait" ? error : undefined;
}

/** Whether the object is applied, and reports that it has failed. */
export function isDegraded({ key, isPending, manifest }: ObjectState, snapshot: Snapshot): boolean {
  const isApplied = !isPending && manifest.hook === undefined;
  const rollout = isApplied ? snapshot.rollouts.get(key) : undefined;
  return rollout !== undefined && snapshot.memos.call(assessHealth, rollout).kind === "failed";
}
