import { TEST_FAILED } from "../../manifests/hooks/state.ts";
import type { RolloutRecord } from "../../report/documents/rollout-record.ts";
import type { ObjectStatus } from "../../report/documents/status-document.ts";

/** How long an object must be stalled before `onFailure` acts, unless `onFailure.after` is set. */
export const DEFAULT_ON_FAILURE_AFTER_MS = 120_000;

const FINAL_REASONS: ReadonlySet<unknown> = new Set(["ProgressDeadlineExceeded", TEST_FAILED]);

/** How long each object of one rollout has been stalled. */
export interface StallClock {
  /** When the clock was last advanced. */
  readonly atMs: number;
  readonly objects: ReadonlyMap<string, { readonly totalMs: number; readonly isStalled: boolean }>;
  /** When `onFailure` acts if the stalls continue; `undefined` while no object is stalled. */
  readonly dueAtMs: number | undefined;
}

/**
 * Starts a clock at the time when the rollout failed, for the object that its `cause` names. This
 * lets a new leader count the time that has already passed.
 */
export function restoreStallClock(
  { cause = "", end = "" }: Pick<RolloutRecord, "cause" | "end">,
  ids: readonly string[],
): StallClock | undefined {
  const id = ids.find((each) => cause.startsWith(`${each}:`) || cause.startsWith(`${each} `));
  const atMs = Date.parse(end);
  if (id === undefined || Number.isNaN(atMs)) return undefined;
  return { atMs, objects: new Map([[id, { totalMs: 0, isStalled: true }]]), dueAtMs: undefined };
}

/**
 * Adds up the time for which each object is stalled, until it is ready. The time need not be
 * continuous, because a crash-looping workload is not stalled while its container runs. An object
 * that has missed its progress deadline triggers `onFailure` at once, because it has already waited
 * for that deadline. So does a failed test, as in Flux.
 *
 * @param unready The objects that are not ready.
 */
export function advanceStallClock(
  previous: StallClock | undefined,
  unready: readonly Pick<ObjectStatus, "id" | "phase" | "cause">[],
  { nowMs, afterMs }: { readonly nowMs: number; readonly afterMs: number },
): StallClock {
  const elapsedMs = Math.max(0, nowMs - (previous?.atMs ?? nowMs));
  const objects = new Map<string, { totalMs: number; isStalled: boolean }>();
  let dueAtMs: number | undefined;
  for (const { id, phase, cause } of unready) {
    const previousStall = previous?.objects.get(id);
    const isStalled = phase === "Stalled";
    if (previousStall === undefined && !isStalled) continue;
    const totalMs =
      (previousStall?.totalMs ?? 0) + (previousStall?.isStalled === true ? elapsedMs : 0);
    objects.set(id, { totalMs, isStalled });
    if (!isStalled) continue;
    const waitMs = FINAL_REASONS.has(cause?.reason) ? 0 : afterMs - totalMs;
    dueAtMs = Math.min(dueAtMs ?? Infinity, nowMs + waitMs);
  }
  return { atMs: nowMs, objects, dueAtMs };
}
