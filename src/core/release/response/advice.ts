import { hasRollbackTarget } from "../../plan/inventory/rollout-history.ts";
import type { RolloutRecord } from "../../report/documents/rollout-record.ts";
import type { StackStatus } from "../../report/documents/status-document.ts";
import { withoutReady } from "../../report/documents/status-predicates.ts";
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
