import { isRolloutOf } from "../../report/history/transitions.ts";
import { hasRollbackTarget } from "../../state/records/rollout-history.ts";
import { isUndoneCleared, type RolloutRecord } from "../../state/status/rollout-record.ts";
import type { StackStatus } from "../../state/status/status-document.ts";
import { withoutReady } from "../../state/status/status-predicates.ts";
import { describeFault, listShownFaults } from "../judgement/faults.ts";
import { findHistoryObstacle } from "./obstacles.ts";

/** What the status says about the blame for its stalls, and about going back by hand. */
export function describeStalls(
  { name, objects, revision }: StackStatus,
  records: readonly RolloutRecord[],
  hasChildren: boolean,
): Pick<StackStatus, "faults" | "noGoodCommit" | "rollbackObstacle"> {
  const [newest, ...earlier] = records;
  const stalled = withoutReady(objects).flatMap(({ id, phase }) => (phase === "Stalled" ? id : []));
  const faults = listShownFaults(newest?.watch, (id) => stalled.includes(id)).map(describeFault);
  const shown = faults.length === 0 ? {} : { faults };
  if (stalled.length === 0) return shown;
  if (newest === undefined || !hasRollbackTarget(records, revision)) {
    return { ...shown, noGoodCommit: true };
  }
  const facts = { stack: name, hasChildren, records: [newest, ...earlier] } as const;
  const isGood = newest.outcome === "succeeded" && newest.doubt === undefined;
  const rollbackObstacle =
    isGood || newest.trigger === "rollback" ? undefined : findHistoryObstacle(facts);
  return { ...shown, ...(rollbackObstacle && { rollbackObstacle }) };
}

/** Whether an automatic rollback has taken back no failed release. That of a parent may have, in any child. */
export function isNeedlessRollback(
  records: readonly RolloutRecord[],
  hasChildren: boolean,
): boolean {
  const [newest, ...earlier] = records;
  const isAutomatic = newest?.trigger === "rollback" && newest.requestedBy === "onFailure";
  if (hasChildren || !isAutomatic) return false;
  const targetIndex = earlier.findIndex((each) => isRolloutOf(each, newest));
  const undone = earlier.slice(0, Math.max(targetIndex, 0));
  return isUndoneCleared(undone) && undone.every(({ outcome }) => outcome !== "failed");
}
