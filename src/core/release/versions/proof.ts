import { boundsOf } from "../../model/base/period.ts";
import { durationText } from "../../model/base/text.ts";
import { wordsOf } from "../../rollout/messages/message.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";
import type { StackStatus } from "../../state/status/status-document.ts";
import { assessPromotionHealth } from "../promotion/obstacles.ts";
import { lengthMsOf } from "../promotion/soak.ts";

export interface ProofFacts {
  readonly status: StackStatus;
  /** Newest first. */
  readonly records: readonly RolloutRecord[];
  /** Until when the stack is known to have been as its records say. */
  readonly atMs: number;
  readonly afterMs: number;
}

export interface Proof {
  /** The newest rollout that has run healthy for long enough, and was not taken back. */
  readonly proved: RolloutRecord | undefined;
  /** Why nothing may be offered now, not even what was proved. */
  readonly hold: string | undefined;
  /** Why what the stack runs now is not proved. */
  readonly lack: string | undefined;
  /** When it will be, if it stays healthy. */
  readonly dueAtMs: number | undefined;
}

/** Judges one stack by itself, so that the trouble of another application holds nothing. */
export function judgeRollouts({ afterMs, atMs, records, status }: ProofFacts): Proof {
  const { check, failure, hold } = assessPromotionHealth(status);
  const obstacle = hold ?? failure ?? check;
  const proved = records.find(
    (each, index) =>
      each.outcome === "succeeded" &&
      each.doubt === undefined &&
      each.healthy !== undefined &&
      lengthMsOf(boundsOf(each.healthy, atMs)) >= afterMs &&
      !isTakenBack(index, records),
  );
  const [newest] = records;
  const isProved = proved !== undefined && haveSameContent(proved, newest);
  const isRunning = newest?.healthy !== undefined && newest.healthy.to === undefined;
  const dueAtMs = isRunning ? Date.parse(newest.healthy.from) + afterMs : undefined;
  return {
    proved,
    hold: obstacle && wordsOf(obstacle),
    lack: isProved ? undefined : explainLack(newest, afterMs),
    dueAtMs: isProved || (dueAtMs ?? 0) <= atMs ? undefined : dueAtMs,
  };
}

function haveSameContent(a: RolloutRecord, b: RolloutRecord | undefined): boolean {
  return a === b || (a.content !== undefined && a.content === b?.content);
}

/** Whether a later rollout has failed with the same content, or has gone back to an earlier content or version. */
function isTakenBack(index: number, records: readonly RolloutRecord[]): boolean {
  const [own, ...earlier] = records.slice(index);
  const replaced = records.slice(index).flatMap(({ versions }) => versions);
  return records.slice(0, index).some((later) => {
    if (haveSameContent(later, own)) return later.outcome === "failed";
    return (
      earlier.some((each) => haveSameContent(later, each)) ||
      later.versions.some(
        ({ after, id }) => after && replaced.some((it) => it.id === id && it.before === after),
      )
    );
  });
}

function explainLack(newest: RolloutRecord | undefined, afterMs: number): string {
  if (newest === undefined) return "the stack has not rolled anything out";
  if (newest.outcome === "failed") return `its rollout has failed: ${newest.cause ?? ""}`;
  if (newest.outcome !== "succeeded") return "its rollout has not ended";
  return newest.doubt?.reason ?? `it has not been healthy for ${durationText(afterMs)}`;
}
