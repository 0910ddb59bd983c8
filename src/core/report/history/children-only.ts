import type { RolloutRecord } from "../../state/status/rollout-record.ts";
import type { ChildRollout } from "./children.ts";
import { addChanges, toCauseLine } from "./transitions.ts";

type Records = readonly RolloutRecord[];

interface Member {
  readonly stack: string;
  readonly record: RolloutRecord;
}

interface Context {
  readonly descendants: readonly ChildRollout[];
  readonly mask: (text: string) => string;
}

/**
 * Computes a tree's `childrenOnly` rollouts from the records of its descendants. One keeps its last result
 * once those records are gone, as after a child's removal.
 * @param history The tree's rollouts, newest first.
 */
export function computeChildrenOnly(history: Records, context: Context): Records {
  const { descendants } = context;
  const members = descendants.flatMap(({ hasOwnSource, name: stack, records }) =>
    records.flatMap((record) =>
      hasOwnSource || record.trigger !== "commit" || record.removedBy ? [] : { stack, record },
    ),
  );
  const rolloutOf = new Map(members.map((each) => [each, findRolloutOf(each.record, history)]));
  const isAnyStarting = descendants.some(
    ({ isStopped, records, status }) => !isStopped && !status && records.length === 0,
  );
  return history.flatMap((rollout, index) => {
    if (rollout.childrenOnly !== true) return [];
    if (isAnyStarting) return rollout;
    const own = members.filter((each) => rolloutOf.get(each) === rollout);
    // A child stores its record a moment after its parent.
    const mayBegin = index === 0 && descendants.some(({ state }) => state.isProgressing);
    if (own.length === 0 && (mayBegin || rollout.outcome !== "in-progress")) return rollout;
    return sumUp(rollout, own, history[index - 1], context);
  });
}

/** A child that waited may roll out an earlier commit than the tree's newest, until the parent has a rollout of its own. */
function findRolloutOf(
  { commit, start }: RolloutRecord,
  history: Records,
): RolloutRecord | undefined {
  const begun = history.filter((each) => each.start <= start);
  const count = begun.findIndex(({ childrenOnly }) => !childrenOnly);
  const open = begun.slice(0, count < 0 ? undefined : count + 1);
  return open.find((each) => each.commit === commit) ?? begun[0];
}

function sumUp(
  rollout: RolloutRecord,
  members: readonly Member[],
  next: RolloutRecord | undefined,
  { mask }: Context,
): RolloutRecord {
  const { blamed: _, cause: __, end: ___, failedLate: ____, partial: _____, ...rest } = rollout;
  const records = members.map(({ record }) => record);
  const [open = rest] = addChanges([{ ...rest, outcome: "in-progress" }], records, mask);
  const ends = [rollout.start, ...records.flatMap((each) => each.end ?? [])];
  const end = ends.toSorted().at(-1) ?? rollout.start;
  const failed = members.find(({ record }) => record.outcome === "failed");
  if (failed !== undefined) {
    const { blamed, cause, failedLate } = failed.record;
    const line = toCauseLine(`stack ${failed.stack}: ${cause}`, mask);
    const details = { cause: line, ...(blamed && { blamed }), ...(failedLate && { failedLate }) };
    return { ...open, end, outcome: "failed", ...details };
  }
  if (records.every((each) => each.outcome === "succeeded")) {
    return { ...open, end, outcome: "succeeded", partial: true };
  }
  return next === undefined ? open : { ...open, end: next.start, outcome: "superseded" };
}
