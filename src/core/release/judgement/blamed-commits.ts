import { listAuthors, listCommitsOf } from "../../changes/authors.ts";
import type { ChangeLog } from "../../changes/log.ts";
import { BLAMED_MAX, type RolloutRecord } from "../../report/documents/rollout-record.ts";
import type { CommitSummary } from "../../report/documents/stack-change.ts";
import type { ChildRollout } from "../../report/history/children.ts";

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
    const found = [...((earlier && blamed) ?? []), ...listBlamed(ids, records, failure)];
    const unique = [...new Map(found.map((each) => [each.commit, each])).values()];
    return unique.length === 0 ? record : { ...record, blamed: unique.slice(0, BLAMED_MAX) };
  });
}

function listBlamed(
  ids: readonly string[],
  records: Records,
  { descendants, log }: Failure,
): CommitSummary[] {
  const [newest] = records;
  if (newest === undefined) return [];
  const history = { log, records };
  const known = [
    ...(log?.changes ?? []).flatMap((it) => [it, ...(it.others ?? [])]),
    ...records.flatMap(listCommitsOf),
  ];
  const own = ids.flatMap((id) => {
    const { commit, others = [] } = newest.watch?.faults?.find((each) => each.id === id) ?? {};
    if (commit !== undefined) {
      return [commit, ...others].flatMap((each) => known.find((it) => it.commit === each) ?? []);
    }
    const authors = records.values().map((each) => listAuthors(id, each, history));
    return authors.find((each) => each.length > 0) ?? [];
  });
  const ofChildren = descendants.flatMap(({ hasOwnSource, records: [last] }) =>
    !hasOwnSource && last?.outcome === "failed" && last.start >= newest.start
      ? (last.blamed ?? listCommitsOf(last))
      : [],
  );
  return [...own, ...ofChildren].map(({ author, commit, subject }) => ({
    commit,
    subject,
    author,
  }));
}
