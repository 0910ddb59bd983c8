import type { RolloutRecord } from "../../report/documents/rollout-record.ts";
import { parseRollouts } from "./rollout-history.ts";
import type { StoredState } from "./state-config-map.ts";

type Records = readonly RolloutRecord[];

type StoredHistory = Pick<StoredState, "rollouts" | "childRollouts">;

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

export function indexOfRollout(history: Records, id: Partial<RolloutId> | undefined): number {
  return history.findIndex(({ commit, number }) => number === id?.number && commit === id.commit);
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
  return history.find((each) => each.number === rollout.number && !each.childrenOnly) ?? rollout;
}
