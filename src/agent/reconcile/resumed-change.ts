import type { RolloutOrigin } from "../../core/report/history/transitions.ts";
import { listFailed } from "../../core/state/records/stored-failure.ts";
import { changeOf } from "../../core/state/status/named-commit.ts";
import type { RolloutRecord } from "../../core/state/status/rollout-record.ts";
import { type Comparer, isKnownUnchanged } from "../source/comparer.ts";

const OBJECTS_MAX = 20;

/**
 * Finds the change that a new rollout applies again after its rollback, without a fix. Other commits may have
 * waited meanwhile, so equal content does not tell.
 * @param records The earlier rollouts, newest first.
 * @throws {ClusterError}
 */
export async function findResumedChange(
  records: readonly RolloutRecord[],
  origin: RolloutOrigin,
  comparer: Comparer,
  storedFailure: string | undefined,
): Promise<Pick<RolloutRecord, "resumed">> {
  const [rollback] = records;
  const undone = records.find(({ trigger }) => trigger !== "rollback");
  if (rollback?.trigger !== "rollback" || origin.trigger === "rollback" || !undone) return {};
  // One that went back only for another stack's failure is still untried.
  const isUntried = rollback.requestedBy === "onFailure" && !undone.cause && !undone.failsInBoth;
  if (origin.childrenOnly || isUntried) return {};
  const failed = listFailed(undone, storedFailure);
  const awaitedFix = await comparer.findAwaitedFix(rollback, undone, failed);
  if (!awaitedFix?.objects.length) return {};
  const options = { awaitedFix, ignoresSuffix: true, onlyChildren: [] };
  if (!isKnownUnchanged(await comparer.compare(undone, origin, options))) return {};
  const { commit } = undone.resumed ?? changeOf(undone);
  return { resumed: { commit, objects: awaitedFix.objects.slice(0, OBJECTS_MAX) } };
}
