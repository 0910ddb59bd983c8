import { isHotfixDrift } from "../../drift/drift.ts";
import { isPersonLike } from "../../drift/ownership/rules/field-managers.ts";
import type { StackRules } from "../../plan/model/snapshot.ts";
import { isGoodRollout, type RolloutRecord } from "../../state/status/rollout-record.ts";
import type { DriftStatus, StackStatus } from "../../state/status/status-document.ts";
import { withoutReady } from "../../state/status/status-predicates.ts";

const LISTED_MAX = 20;

interface Context {
  readonly previous: StackStatus;
  /** Newest first. */
  readonly records: readonly RolloutRecord[];
  readonly people: StackRules["people"];
}

/**
 * The objects that people have edited or skipped during the rollouts since the last good one. The stack may
 * be healthy only because of those changes, so its health does not show that the commit works.
 */
export function findManualRepairs(
  status: StackStatus,
  { previous, records, people = [] }: Context,
): readonly string[] {
  const goodIndex = records.findIndex(isGoodRollout);
  const sinceLastGood = goodIndex === -1 ? records : records.slice(0, goodIndex);
  const start = sinceLastGood.at(-1)?.start;
  if (start === undefined) return [];
  const hasFailed = sinceLastGood.some(({ outcome }) => outcome === "failed");
  // An edit without a hot-fix may stay indefinitely, and would keep the rollout from ever
  // succeeding. So it counts only after a rollout has failed.
  const edits = status.drift.filter(
    (each) =>
      isLiveEdit(each) &&
      (each.seenAt ?? start) >= start &&
      (isHotfixDrift(each) || (hasFailed && isPersonLike(each.manager, people))),
  );
  const ids = [...edits.map(({ id }) => id), ...findSkippedUnready(status, previous)];
  return [...new Set(ids)].toSorted().slice(0, LISTED_MAX);
}

/**
 * Whether drift is an edit that is still live. Edits of metadata do not count: they rarely affect health,
 * and include the skip label.
 */
function isLiveEdit({ action, class: kind, leftInPlace, mode, path }: DriftStatus): boolean {
  return (
    ["changed", "added", "removed"].includes(kind) &&
    !["reverted", "ignored"].includes(action) &&
    // `mode` is set if the object's mode, such as `observe`, prevents a revert.
    mode === undefined &&
    leftInPlace !== true &&
    !path.startsWith("/metadata/")
  );
}

/**
 * The skipped objects that were unready before the skip. The previous status is used, because a skipped
 * object reports no health.
 */
function findSkippedUnready({ objects }: StackStatus, previous: StackStatus): readonly string[] {
  const skipped = withoutReady(objects).filter(({ skip }) => skip !== undefined);
  if (skipped.length === 0) return [];
  const unready = withoutReady(previous.objects).filter(({ phase }) =>
    ["Stalled", "ApplyingChanges"].includes(phase),
  );
  const unreadyIds = new Set([...unready.map(({ id }) => id), ...(previous.manualRepairs ?? [])]);
  return skipped.map(({ id }) => id).filter((id) => unreadyIds.has(id));
}
