import { settingDurationText } from "../../model/base/text.ts";
import { formatTime } from "../../model/base/time.ts";
import { findLastGood } from "../../state/records/rollout-history.ts";
import { changeOf } from "../../state/status/named-commit.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";
import { findActionTime } from "../judgement/stalls.ts";
import { findHistoryObstacle, type RollbackFacts } from "../response/obstacles.ts";

interface Facts extends RollbackFacts {
  readonly afterMs: number;
  readonly nowMs: number;
  /** Why the stack's settings or state would forbid a rollback. */
  readonly obstacle: string | undefined;
}

/** Records what `onFailure.rollback` would do about an observed release that is stalled. A rollback is final. */
export function withWouldBeRollback(facts: Facts): readonly RolloutRecord[] {
  const { afterMs, hasChildren, nowMs, records } = facts;
  const [newest] = records;
  const { number, stalls, start, watch } = newest;
  if (stalls === undefined) return records;
  const dueAtMs = findActionTime(stalls, afterMs) ?? Infinity;
  const options = { from: newest, comparesContent: !hasChildren, rollback: "automatic" } as const;
  const target = findLastGood(records, options);
  const obstacle = facts.obstacle ?? findHistoryObstacle({ ...facts, rolledBack: [] });
  const tooShort = `it has not been down for onFailure.after (${settingDurationText(afterMs)})`;
  const atMs = Math.max(dueAtMs, Date.parse(start));
  const verdict =
    obstacle === undefined && target !== undefined && dueAtMs <= nowMs
      ? { rollback: { at: formatTime(atMs), to: changeOf(target).commit } }
      : { noRollback: obstacle ?? tooShort };
  const fault = watch?.faults?.find(({ id }) => stalls.some((each) => each.id === id));
  const evidence = fault && { evidence: `${fault.id}: ${fault.evidence}` };
  return records.map((record) => {
    const hasFailed = record.outcome === "failed" && record.number >= (fault?.rollout ?? number);
    if (!hasFailed || record.observed === undefined || record.observed.rollback) return record;
    const { noRollback: _, ...rest } = record.observed;
    return { ...record, observed: { ...rest, ...verdict, ...evidence } };
  });
}
