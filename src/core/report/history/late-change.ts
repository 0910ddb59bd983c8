import type { Snapshot } from "../../plan/model/snapshot.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";
import type { ChildRollout } from "./children.ts";
import { isLateDowngrade } from "./rollback-result.ts";

/** Whether changes that waited after their rollout had ended need a rollout of their own, which judges them. */
export function isLateChange(
  { children, records: [newest] }: Pick<ChildRollout, "children" | "records">,
  changes: readonly Pick<RolloutRecord, "versions">[],
  snapshot: Snapshot,
): boolean {
  if (snapshot.isRollback === true) return isLateDowngrade(newest, changes, snapshot);
  // Without children, only a skip leaves a rollout partial.
  return newest?.partial === true && children.length === 0 && changes.length > 0;
}
