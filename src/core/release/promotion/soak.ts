import { boundsOf } from "../../model/base/period.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";

/** Enough of a digest to tell one stack's contents apart. Hundreds of them are stored. */
const KEY_LENGTH = 12;

export interface HealthyPeriod {
  readonly fromMs: number;
  readonly toMs: number;
}

/** What was last known about a stack. */
export interface KnownStack {
  readonly name: string;
  readonly atMs: number;
  /** Identifies what its own objects are rendered to. It is the same for all commits that do not change them. */
  readonly content: string;
  readonly isHealthy: boolean;
  /** Newest first. Empty if nothing judges its rollouts, as in mode `observe`. */
  readonly records: readonly RolloutRecord[];
}

/** The time for which a stack has run one content healthy. */
export interface Soak extends HealthyPeriod {
  readonly stack?: string | undefined;
  /** `ended`: the stack has moved on to another content. */
  readonly state: "running" | "paused" | "ended";
  /** What last started it again. */
  readonly interruption?: string | undefined;
}

/** Names what the stack runs now. A change that needed no write has no record, and continues the newest. */
export function contentKeyOf({ content, records: [newest] }: KnownStack): string {
  return newest === undefined ? content.slice(-KEY_LENGTH) : keyOfRecord(newest);
}

function keyOfRecord({ commit, content = commit }: RolloutRecord): string {
  return content.slice(-KEY_LENGTH);
}

/**
 * Reads from a stack's records for how long it has run a content healthy.
 * @param fetchedAtMs Stands in for the start if the stack has no records.
 */
export function findSoak(
  stack: KnownStack,
  key: string,
  fetchedAtMs: number,
): Soak | "failed" | undefined {
  const { atMs, isHealthy, name, records } = stack;
  if (records.length === 0) {
    if (contentKeyOf(stack) !== key || !isHealthy) return undefined;
    return { stack: name, state: "running", fromMs: Math.min(fetchedAtMs, atMs), toMs: atMs };
  }
  const record = records.find((each) => keyOfRecord(each) === key);
  if (record === undefined) return undefined;
  const { healthy, interruption, outcome } = record;
  // A parent's rollout also fails for a child, which has its own record. Its healthy time then goes on.
  const hasOnlyChildFailed =
    record.declarations !== undefined && record === records[0] && healthy !== undefined;
  if (outcome === "failed" && !hasOnlyChildFailed) return "failed";
  if (healthy === undefined) return undefined;
  const newestState = healthy.to === undefined ? "running" : "paused";
  const state = record === records[0] ? newestState : "ended";
  return { stack: name, state, interruption, ...boundsOf(healthy, atMs) };
}

export function shorterPeriod<Period extends HealthyPeriod>(
  a: Period | undefined,
  b: Period | undefined,
): Period | undefined {
  return a === undefined || (b !== undefined && lengthMsOf(b) < lengthMsOf(a)) ? b : a;
}

export function lengthMsOf({ fromMs, toMs }: HealthyPeriod): number {
  return toMs - fromMs;
}
