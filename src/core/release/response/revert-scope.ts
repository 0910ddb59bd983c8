import { listSuspects, withoutRepeats } from "../../changes/authors.ts";
import { isMadeBy, listChangesUpTo } from "../../changes/log.ts";
import type { History } from "../../changes/status-fields.ts";
import type { UnresolvedFailure } from "../../state/records/stored-failure.ts";
import { changeOf } from "../../state/status/named-commit.ts";
import { STACK_PREFIX } from "../../state/status/rollout-record.ts";
import type { CommitSummary } from "../../state/status/stack-change.ts";

/** What the revert of a failure is about. */
export interface FailureScope {
  /** The commits to blame since the last good one, the likeliest first. If none is known, that of the rollout. */
  readonly failed: readonly CommitSummary[];
  /** The ids of the objects that they changed. Absent if those are unknown, or no other commit has a change to keep. */
  readonly objects?: readonly string[];
}

export function findRevertScope(
  failure: UnresolvedFailure,
  { log, records }: History,
): FailureScope {
  const upTo = records.filter(({ number }) => number <= failure.number);
  const count = upTo.findIndex((it) => it.commit === failure.good && it.trigger !== "rollback");
  const undone = upTo.slice(0, count < 0 ? 1 : count).filter((it) => it.trigger !== "rollback");
  const ids = failure.stalled.map(({ id }) => id);
  const suspects = ids.map((id) => listSuspects([id], { log, records: upTo }));
  const failed = withoutRepeats([...undone.flatMap((it) => it.blamed ?? []), ...suspects.flat()]);
  if (failed.length === 0) return { failed: [changeOf(upTo[0] ?? failure)] };
  const good = new Set(log && listChangesUpTo(log, failure.good ?? ""));
  const since = log?.changes.filter((each) => !good.has(each) && each.only !== "children") ?? [];
  const blamed = since.filter((each) => failed.some(({ commit }) => isMadeBy(each, commit)));
  const objects = new Set(blamed.flatMap((each) => each.objects ?? []).map(({ id }) => id));
  const isKnown =
    good.size > 0 &&
    suspects.every((each) => each.length > 0) &&
    blamed.every((each) => each.objects !== undefined && each.more === undefined) &&
    !objects.values().some((id) => id.startsWith(STACK_PREFIX));
  const isNarrower = blamed.length > 0 && blamed.length < since.length;
  return isKnown && isNarrower
    ? { failed, objects: [...new Set([...objects, ...ids])] }
    : { failed };
}

/** Leaves out what a revert of only these objects does not touch. */
export function narrowFailure<Failure extends UnresolvedFailure>(
  failure: Failure,
  objects: readonly string[],
): Failure {
  const { downgrades = [], newData, secrets = [], versions } = failure;
  function isReverted({ id }: { readonly id: string }): boolean {
    return objects.includes(id);
  }
  return {
    ...failure,
    downgrades: downgrades.filter(isReverted),
    newData: newData.filter(isReverted),
    secrets: secrets.filter((id) => objects.includes(id)),
    versions: versions.filter(isReverted),
  };
}
