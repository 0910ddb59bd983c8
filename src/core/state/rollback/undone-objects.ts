import type { RolloutRecord } from "../status/rollout-record.ts";
import { reverseVersions } from "./rollback-target.ts";

/** What a stack's history says about the objects that a rollback would take back, by id. */
export interface UndoneObjects {
  /** They made the undone rollout fail. */
  readonly failed: readonly string[];
  /** An earlier rollback has kept their newer version, which has had their data since. */
  readonly kept: readonly string[];
  /** What they have run well since the first undone rollout, newest first. */
  readonly wellRuns: NonNullable<RolloutRecord["wellRuns"]>;
}

/** @param records Newest first, with or without the record of the rollback to `commit`. */
export function findUndoneObjects(
  records: readonly RolloutRecord[],
  commit: string,
): UndoneObjects {
  const index = records.findIndex(({ trigger }) => trigger !== "rollback");
  const [undone, ...earlier] = records.slice(index);
  const rollback = earlier.findIndex(({ trigger }) => trigger === "rollback");
  const matches = earlier.filter((each) => each.commit === commit && each.trigger !== "rollback");
  // A failed rollout of new inputs has the target's commit too.
  const match = matches.find(({ outcome }) => outcome === "succeeded") ?? matches[0];
  const target = match === undefined ? -1 : earlier.indexOf(match);
  const kept = rollback < 0 || target < 0 ? [] : reverseVersions(earlier.slice(rollback, target));
  const later = records.slice(index, index + Math.max(target, 0));
  return {
    failed: undone?.stalls?.map(({ id }) => id) ?? [],
    kept: kept.map(({ id }) => id),
    wellRuns: later.flatMap(({ wellRuns = [] }) => wellRuns),
  };
}
