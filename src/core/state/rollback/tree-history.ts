import type { StoredState } from "../objects/state-config-map.ts";
import { parseRollouts } from "../records/rollout-history.ts";
import type { RolloutRecord } from "../status/rollout-record.ts";

type Records = readonly RolloutRecord[];

type StoredHistory = Pick<StoredState, "rollouts" | "childRollouts" | "observedRollouts">;

/** Identifies a rollout of a tree. One that only children ran has the number of their parent's. */
export type RolloutId = Pick<RolloutRecord, "commit" | "number">;

/**
 * A stack's rollouts with those that only its children ran, newest first. The two are stored apart, because
 * the stack's own newest rollout says which revision it runs.
 */
export function withChildrenOnly(own: Records, childRollouts: string | undefined): Records {
  if (!childRollouts) return own;
  const others = parseRollouts(childRollouts);
  return own.flatMap((record, index) => {
    const during = others.filter(({ number }) => number === record.number);
    // A parent that catches up takes over its children's rollout.
    const isTakenOver = during[0]?.commit === own[index - 1]?.commit;
    return [...during.slice(Number(isTakenOver)), record];
  });
}

/** A stack's rollouts with the later releases of another tool, which are stored apart. Newest first. */
export function withObserved(own: Records, observedRollouts: string | undefined): Records {
  const [newest, ...older] = own;
  const later = parseRollouts(observedRollouts).filter(
    (each) => each.number > (newest?.number ?? 0),
  );
  const end = later.at(-1)?.start;
  if (end === undefined || newest === undefined) return newest ? own : later;
  const { stalls: _, watch: __, ...last } = newest;
  const isOpen = last.outcome === "in-progress";
  return [...later, isOpen ? { ...last, outcome: "superseded", end } : last, ...older];
}

export function indexOfRollout(history: Records, id: Partial<RolloutId> | undefined): number {
  return history.findIndex(({ commit, number }) => number === id?.number && commit === id.commit);
}

export function readTreeHistory({ childRollouts, rollouts }: StoredHistory): Records {
  return withChildrenOnly(parseRollouts(rollouts), childRollouts);
}

/** The same with the observed releases, in the stored format. */
export function formatTreeHistory(state: StoredHistory): string {
  if (!state.childRollouts && !state.observedRollouts) return state.rollouts ?? "";
  return withObserved(readTreeHistory(state), state.observedRollouts)
    .map((each) => JSON.stringify(each))
    .join("\n");
}

/** The rollout whose revision the stack itself ran during `rollout`. */
export function findOwnRollout(history: Records, rollout: RolloutRecord): RolloutRecord {
  return history.find((each) => each.number === rollout.number && !each.childrenOnly) ?? rollout;
}
