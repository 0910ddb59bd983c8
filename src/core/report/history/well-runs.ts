import { appliedDigestOf } from "../../manifests/inputs/render-digest.ts";
import { objectKey } from "../../model/object/object-id.ts";
import type { Plan } from "../../plan/model/plan.ts";
import { hasClaim, hasNeverRolledOut } from "../../plan/policy/claimed-data.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";

const WELL_RUNS_MAX = 20;

/** Notes in the newest rollout what its workloads with a claim have run well, before a plan changes them. */
export function addWellRuns(
  records: readonly RolloutRecord[],
  { active }: Plan,
): readonly RolloutRecord[] {
  const [newest, ...earlier] = records;
  if (newest === undefined || newest.trigger === "rollback") return records;
  const { wellRuns: known = [] } = newest;
  // What has failed a rollout did not run well, even if its pods are ready.
  const skipped = new Set([...known, ...(earlier[0]?.stalls ?? [])].map(({ id }) => id));
  const added = active.flatMap(({ appliedRevision: commit, outage, ref, step }) => {
    const [id, live] = [objectKey(ref.id), step?.why === "change" && step.live];
    if (!live || !commit || !hasClaim(live) || skipped.has(id)) return [];
    const digest = appliedDigestOf(live);
    return outage?.isFailing || hasNeverRolledOut(live)
      ? []
      : { id, commit, ...(digest && { digest }) };
  });
  const wellRuns = [...known, ...added].slice(0, WELL_RUNS_MAX);
  return wellRuns.length === known.length ? records : [{ ...newest, wellRuns }, ...earlier];
}
