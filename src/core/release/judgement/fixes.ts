import { workloadFamilyOf } from "../../model/object/kind-family.ts";
import { objectKey } from "../../model/object/object-id.ts";
import { isStoredAs } from "../../plan/desired/live-match.ts";
import { isRevertOrBookkeeping, type WriteStep } from "../../plan/model/plan.ts";
import type { Snapshot } from "../../plan/model/snapshot.ts";
import type { RolloutStatus } from "../../rollout/rollout-status.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";
import { isConfigSource } from "./blame.ts";
import { indexCallees } from "./callers.ts";
import { listReadSources } from "./changes.ts";

/**
 * Makes a late failure final if a later rollout changes what the failing workloads may need, because their
 * recovery then proves nothing. Any of them may need an object without pods, such as a Service or a Role.
 */
export function keepFailedIfFixed(
  record: RolloutRecord,
  steps: readonly WriteStep[],
  snapshot: Snapshot,
): RolloutRecord {
  const { failedBy, ...rest } = record;
  if (failedBy === undefined || steps.length === 0) return record;
  const rollouts: ReadonlyMap<string, RolloutStatus> = snapshot.rollouts;
  const needed = new Set([
    ...failedBy.flatMap(indexCallees(rollouts, [])),
    ...failedBy
      .flatMap((id) => rollouts.get(id) ?? [])
      .flatMap((each) => [...listReadSources(each).keys()]),
    ...snapshot.desired.graph.edges.flatMap(({ dependent, target }) =>
      failedBy.includes(objectKey(dependent)) ? objectKey(target) : [],
    ),
  ]);
  const mayBeFixed = steps.filter(changesBody).some(({ expected, ref }) => {
    const id = objectKey(ref.id);
    const hasPods = (workloadFamilyOf(expected) ?? rollouts.get(id)?.owned) !== undefined;
    return needed.has(id) || !(hasPods || isConfigSource(id));
  });
  return mayBeFixed ? rest : record;
}

/** A chart's version changes the labels of all its objects. */
function changesBody(step: WriteStep): boolean {
  const { metadata: _, status: __, ...body } = step.expected;
  return !isRevertOrBookkeeping(step) && !isStoredAs(body, step.live);
}
