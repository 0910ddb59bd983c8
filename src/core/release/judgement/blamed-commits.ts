import { listCommitsOf, listSuspects, withoutRepeats } from "../../changes/authors.ts";
import type { ChangeLog } from "../../changes/log.ts";
import type { ChildRollout } from "../../report/history/children.ts";
import { BLAMED_MAX, type RolloutRecord } from "../../state/status/rollout-record.ts";
import type { CommitSummary } from "../../state/status/stack-change.ts";

type Records = readonly RolloutRecord[];

interface Failure {
  readonly log?: ChangeLog | undefined;
  /** The ids of the objects whose write the API server has rejected. */
  readonly rejected: readonly string[];
  readonly descendants: readonly ChildRollout[];
}

/**
 * Names the commits behind each rollout that has just failed. They stay with it, as its cause does.
 * The newest one also gets those whose workloads fail later.
 * @param before The records of the previous pass.
 */
export function withBlamedCommits(records: Records, before: Records, failure: Failure): Records {
  return records.map((record) => {
    const { blamed, ...rest } = record;
    if (record.outcome !== "failed") return blamed ? rest : record;
    const earlier = before.find((it) => it.number === record.number && it.outcome === "failed");
    if (earlier && record !== records[0]) return record;
    const known = new Set(earlier?.stalls?.map(({ id }) => id));
    const stalled = (records[0]?.stalls ?? []).map(({ id }) => id).filter((id) => !known.has(id));
    const ids = earlier ? stalled : [...stalled, ...failure.rejected];
    const found = withoutRepeats([
      ...((earlier && blamed) ?? []),
      ...listSuspects(ids, { log: failure.log, records }),
      ...listBlamedInChildren(record, failure),
    ]);
    return found.length === 0 ? record : { ...record, blamed: found.slice(0, BLAMED_MAX) };
  });
}

function listBlamedInChildren(
  { start }: RolloutRecord,
  { descendants }: Failure,
): readonly CommitSummary[] {
  return descendants.flatMap(({ hasOwnSource, records: [last] }) =>
    !hasOwnSource && last?.outcome === "failed" && last.start >= start
      ? (last.blamed ?? (last.trigger === "commit" ? listCommitsOf(last) : []))
      : [],
  );
}
