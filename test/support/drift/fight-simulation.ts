import {
  chooseRevertTime,
  type FightRules,
  type ForeignChange,
  NO_FIGHTS,
  type ObjectFights,
} from "../../../src/core/drift/fights/fight.ts";
import { recordForeignChanges, recordReverts } from "../../../src/core/drift/fights/history.ts";
import { listFights } from "../../../src/core/drift/fights/summary.ts";

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;

/** The configuration's defaults. */
export const FIGHT_RULES: FightRules = { budget: 5, windowMs: 10 * MINUTE_MS, onBudget: "slow" };

/** A foreign change of one path at a given time. */
export interface Move extends Partial<ForeignChange> {
  readonly atMs: number;
}

export interface FightResult {
  /** The time of each revert, in milliseconds. */
  readonly reverts: readonly number[];
  /** The paths of each revert. */
  readonly places: readonly (readonly string[])[];
  readonly fights: ObjectFights;
  /** The start and end of each contested period. */
  readonly contested: readonly (readonly [number, number])[];
}

/**
 * Simulates the agent in a fight over one object. It reconciles at each foreign change and at each
 * requeue time, and one revert undoes all changes.
 */
export function simulateFight(
  moves: readonly Move[],
  untilMs: number,
  rules: FightRules = FIGHT_RULES,
): FightResult {
  const played: FightState = { taken: new Map(), reverts: [], places: [], contested: [] };
  let fights = NO_FIGHTS;
  const left = moves.toSorted((a, b) => a.atMs - b.atMs);
  let nowMs = left[0]?.atMs ?? 0;
  while (nowMs < untilMs) {
    for (const { atMs: _, ...move } of left.splice(0, countDue(left, nowMs))) {
      const taking = { path: "/data/x", managers: ["k9s"], isNeverStopped: false, ...move };
      played.taken.set(taking.path, taking);
    }
    const at = { rules, nowMs };
    const looked = reconcileOnce(
      recordForeignChanges(fights, [...played.taken.values()], at),
      played,
      at,
    );
    fights = looked.fights;
    const next = Math.min(looked.nextMs, left[0]?.atMs ?? untilMs, untilMs);
    if (next <= nowMs) throw new Error(`the play stands still at ${nowMs}`);
    nowMs = next;
  }
  return { ...played, fights };
}

interface FightState {
  readonly taken: Map<string, ForeignChange>;
  readonly reverts: number[];
  readonly places: (readonly string[])[];
  readonly contested: [number, number][];
}

/** Reconciles once, reverts if that is due, and returns the requeue time. */
function reconcileOnce(
  seen: ObjectFights,
  { taken, reverts, places, contested }: FightState,
  at: { readonly rules: FightRules; readonly nowMs: number },
): { readonly fights: ObjectFights; readonly nextMs: number } {
  const takings = [...taken.values()];
  const { atMs } = chooseRevertTime(seen, takings, at);
  const isDue = atMs !== undefined && atMs <= at.nowMs;
  const fights = isDue ? recordReverts(seen, takings, at) : seen;
  if (isDue) {
    reverts.push(at.nowMs);
    places.push([...taken.keys()]);
    taken.clear();
  }
  const rows = listFights(fights, at).filter((each) => each.isContested);
  noteContested(contested, rows.length > 0, at.nowMs);
  const times = [...rows.map(({ endsMs }) => endsMs), isDue ? undefined : atMs];
  return { fights, nextMs: Math.min(...times.flatMap((each) => each ?? [])) };
}

function countDue(moves: readonly Move[], nowMs: number): number {
  const first = moves.findIndex(({ atMs }) => atMs > nowMs);
  return first < 0 ? moves.length : first;
}

function noteContested(spans: [number, number][], isContested: boolean, nowMs: number): void {
  const last = spans.at(-1);
  if (last !== undefined && last[1] === Number.POSITIVE_INFINITY) {
    if (!isContested) last[1] = nowMs;
  } else if (isContested) spans.push([nowMs, Number.POSITIVE_INFINITY]);
}

/** Foreign changes at a fixed interval, whether or not the previous one was reverted. */
export function every(
  stepMs: number,
  untilMs: number,
  what: (index: number) => Partial<ForeignChange> = () => ({}),
): readonly Move[] {
  return Array.from({ length: Math.ceil(untilMs / stepMs) }, (_, index) => ({
    atMs: index * stepMs,
    ...what(index),
  }));
}
