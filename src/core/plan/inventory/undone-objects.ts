import type { RolloutRecord } from "../../report/documents/rollout-record.ts";
import { reverseVersions } from "./rollback-target.ts";

/** What a stack's history says about the objects that a rollback would take back, by id. */
export interface UndoneObjects {
  /** They made the undone rollout fail. */
  readonly failed: readonly string[];
  /** An earlier rollback has kept their newer version, which has had their data since. */
  readonly kept: readonly string[];
}

/** @param records Newest first, with or without the record of the rollback to `commit`. */
export function findUndoneObjects(
  records: readonly RolloutRecord[],
  commit: string,
): UndoneObjects {
  const index = records.findIndex(({ trigger }) => trigger !== "rollback");
  const [undone, ...earlier] = records.slice(index);
  const rollback = earlier.findIndex(({ trigger }) => trigger === "rollback");
  const target = earlier.findIndex((each) => each.commit === commit && each.trigger !== "rollback");
  const kept = rollback < 0 || target < 0 ? [] : reverseVersions(earlier.slice(rollback, target));
  return { failed: undone?.stalls?.map(({ id }) => id) ?? [], kept: kept.map(({ id }) => id) };
}
