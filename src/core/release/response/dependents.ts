import { objectKey } from "../../model/object/object-id.ts";
import type { Graph } from "../../rollout/graph/model/edge.ts";
import { compareVersions, parseVersion } from "../../rollout/versions/version.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";
import type { AwaitedDependent } from "../../state/status/status-predicates.ts";
import type { FailedRollout } from "./response.ts";

/**
 * Treats the rollouts since an awaited dependent was raised as failed, so that its stack goes back too.
 * @param records The history of the dependent's stack, newest first.
 */
export function blameForTarget(
  records: readonly RolloutRecord[],
  awaited: readonly AwaitedDependent[],
  graph: Graph,
): Pick<FailedRollout, "records" | "stalled" | "follows"> | undefined {
  const [oldest] = awaited
    .flatMap((dependent) => {
      const raise = records.find((record) => hasRaised(record, dependent, graph));
      return raise === undefined ? [] : { ...dependent, rollout: raise.number };
    })
    .toSorted((a, b) => a.rollout - b.rollout);
  if (oldest === undefined) return undefined;
  const { id, rollout, stack, target, version } = oldest;
  const [newest, ...earlier] = records.map(
    (each): RolloutRecord => (each.number >= rollout ? { ...each, outcome: "failed" } : each),
  );
  const message = `it must not be newer than ${target}, which goes back to ${version}`;
  const stalled = [{ id, reason: "TargetRolledBack", message }];
  return newest && { records: [newest, ...earlier], stalled, follows: stack };
}

/** Whether a rollout began with the dependent at a version that the target's rollback allows. */
function hasRaised(
  { trigger, versions }: RolloutRecord,
  { id, target, version }: AwaitedDependent,
  { edges }: Graph,
): boolean {
  const change = versions.find((each) => each.id === id);
  if (change === undefined || trigger === "rollback") return false;
  const edge = edges.find(
    (each) => objectKey(each.dependent) === id && objectKey(each.target) === target,
  );
  if (edge === undefined) return false;
  const [before, allowed] = [parseVersion(change.before ?? ""), parseVersion(version)];
  return !before || !allowed || compareVersions(before, allowed, edge.compare) <= 0;
}
