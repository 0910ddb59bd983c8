import { listCommitsOf } from "../../changes/authors.ts";
import type { StoredRollback } from "../../state/holds/stored-rollback.ts";
import { blamedCommit, recordedCommit } from "../../state/status/named-commit.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";
import type { StackStatus } from "../../state/status/status-document.ts";

type Records = readonly RolloutRecord[];

/** During a rollback, names the changes at its two ends, and describes the one that it took back. */
export function withUndone(
  stack: StackStatus,
  records: Records,
  { follows, span }: Pick<StoredRollback, "follows" | "span"> = {},
): StackStatus {
  const { undone: _, ...status } = stack;
  const { rollback } = status;
  if (rollback === undefined) return status;
  const [toChange, fromChange] = (["to", "from"] as const).map((end) => {
    const at = rollback[end];
    // A parent stays at its own revision for a release of only its children.
    if (span && (rollback.from === rollback.to || span[end].commit !== at)) return span[end].commit;
    const commit = (end === "from" ? blamedCommit : recordedCommit)(records, at);
    return commit === at ? undefined : commit;
  });
  const undone = describeUndone(records, rollback.from, fromChange);
  return {
    ...status,
    ...(undone && { undone: { ...undone, ...(follows && { follows: { stack: follows } }) } }),
    rollback: { ...rollback, ...(toChange && { toChange }), ...(fromChange && { fromChange }) },
  };
}

function describeUndone(
  records: readonly RolloutRecord[],
  from: string,
  blamed = from,
): StackStatus["undone"] {
  const releases = records.filter(({ trigger }) => trigger !== "rollback");
  const record = releases.find((each) => listCommitsOf(each).some((it) => it.commit === blamed));
  const named = record && listCommitsOf(record).find((each) => each.commit === blamed);
  if (record === undefined || named === undefined) return undefined;
  // A rollout that was replaced before it failed has no cause of its own.
  const cause = record.cause ?? releases.find(({ commit }) => commit === from)?.cause;
  const versions = record.versions.flatMap(({ after, id }) =>
    after ? { id, version: after } : [],
  );
  return { ...named, versions, ...(cause && { cause }) };
}
