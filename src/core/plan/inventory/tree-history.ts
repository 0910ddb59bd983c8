import type { RolloutRecord } from "../../report/documents/rollout-record.ts";
import { parseRollouts, ROLLOUTS_MAX } from "./rollout-history.ts";
import type { StoredState } from "./state-config-map.ts";

type Records = readonly RolloutRecord[];

type StoredHistory = Pick<StoredState, "rollouts" | "childRollouts">;

/**
 * A stack's rollouts with those that only its children ran, newest first. The two are stored apart, because
 * the stack's own newest rollout says which revision it runs. Its own replaces one with the same number.
 */
export function withChildrenOnly(own: Records, childRollouts: string | undefined): Records {
  if (!childRollouts) return own;
  const numbers = new Set(own.map(({ number }) => number));
  const forgotten = (own[0]?.number ?? 0) - ROLLOUTS_MAX;
  const others = parseRollouts(childRollouts).filter(
    ({ number }) => number > forgotten && !numbers.has(number),
  );
  return [...own, ...others].toSorted((a, b) => b.number - a.number);
}

export function readTreeHistory({ childRollouts, rollouts }: StoredHistory): Records {
  return withChildrenOnly(parseRollouts(rollouts), childRollouts);
}

/** The same, in the stored format. */
export function formatTreeHistory(state: StoredHistory): string {
  if (!state.childRollouts) return state.rollouts ?? "";
  return readTreeHistory(state)
    .map((each) => JSON.stringify(each))
    .join("\n");
}

/** The rollout whose revision the stack itself ran during `rollout`. */
export function findOwnRollout(history: Records, rollout: RolloutRecord): RolloutRecord {
  const earlier = history.slice(history.indexOf(rollout));
  return earlier.find(({ childrenOnly }) => childrenOnly !== true) ?? rollout;
}

/** The number of a rollout that begins now. A parent that catches up takes over its children's rollout. */
export function findNextNumber([newest]: Records, commit: string): number {
  if (newest === undefined) return 1;
  return newest.childrenOnly && newest.commit === commit ? newest.number : newest.number + 1;
}
