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

/** The configuration's defaults: five reverts in ten minutes, after which reverts slow down. */
export const FIGHT_RULES: FightRules = { budget: 5, windowMs: 10 * MINUTE_MS, onBudget: "slow" };

/** A change of one path by another field manager, at a given time. */
export interface TimedChange extends Partial<ForeignChange> {
  readonly atMs: number;
}

export interface FightResult {
  /** The time of each revert, in milliseconds. */
  readonly revertTimesMs: readonly number[];
  /** The paths of each revert. */
  readonly revertedPaths: readonly (readonly string[])[];
  readonly fights: ObjectFights;
  /** The start and end of each contested period. */
  readonly contestedSpans: readonly (readonly [number, number])[];
}

/**
 * Simulates the agent in a fight over one object. It reconciles at each foreign change and at each
 * requeue time, and one revert undoes all changes.
 */
export function simulateFight(
  changes: readonly TimedChange[],
  untilMs: number,
  rules: FightRules = FIGHT_RULES,
): FightResult {
  const state: FightState = {
    pendingChanges: new Map(),
    revertTimesMs: [],
    revertedPaths: [],
    contestedSpans: [],
  };
  let fights = NO_FIGHTS;
  const remainingChanges = changes.toSorted((a, b) => a.atMs - b.atMs);
  let nowMs = remainingChanges[0]?.atMs ?? 0;
  while (nowMs < untilMs) {
    for (const { atMs: _, ...change } of remainingChanges.splice(
      0,
      countDue(remainingChanges, nowMs),
    )) {
      const foreignChange = {
        path: "/data/x",
        managers: ["k9s"],
        isNeverStopped: false,
        ...change,
      };
      state.pendingChanges.set(foreignChange.path, foreignChange);
    }
    const context = { rules, nowMs };
    const result = reconcileOnce(
      recordForeignChanges(fights, [...state.pendingChanges.values()], context),
      state,
      context,
    );
    fights = result.fights;
    const nextMs = Math.min(result.nextMs, remainingChanges[0]?.atMs ?? untilMs, untilMs);
    if (nextMs <= nowMs) throw new Error(`the simulated clock does not advance at ${nowMs}`);
    nowMs = nextMs;
  }
  return { ...state, fights };
}

interface FightState {
  readonly pendingChanges: Map<string, ForeignChange>;
  readonly revertTimesMs: number[];
  readonly revertedPaths: (readonly string[])[];
  readonly contestedSpans: [number, number][];
}

/** Reconciles once, reverts if that is due, and returns the requeue time. */
function reconcileOnce(
  history: ObjectFights,
  { pendingChanges, revertTimesMs, revertedPaths, contestedSpans }: FightState,
  context: { readonly rules: FightRules; readonly nowMs: number },
): { readonly fights: ObjectFights; readonly nextMs: number } {
  const foreignChanges = [...pendingChanges.values()];
  const { atMs } = chooseRevertTime(history, foreignChanges, context);
  const isDue = atMs !== undefined && atMs <= context.nowMs;
  const fights = isDue ? recordReverts(history, foreignChanges, context) : history;
  if (isDue) {
    revertTimesMs.push(context.nowMs);
    revertedPaths.push([...pendingChanges.keys()]);
    pendingChanges.clear();
  }
  const contestedFights = listFights(fights, context).filter((each) => each.isContested);
  recordContestedSpan(contestedSpans, contestedFights.length > 0, context.nowMs);
  const requeueTimesMs = [...contestedFights.map(({ endsMs }) => endsMs), isDue ? undefined : atMs];
  return { fights, nextMs: Math.min(...requeueTimesMs.flatMap((each) => each ?? [])) };
}

function countDue(changes: readonly TimedChange[], nowMs: number): number {
  const firstFutureIndex = changes.findIndex(({ atMs }) => atMs > nowMs);
  return firstFutureIndex < 0 ? changes.length : firstFutureIndex;
}

/** Starts or ends a contested period. A period that has not ended has Infinity as its end. */
function recordContestedSpan(spans: [number, number][], isContested: boolean, nowMs: number): void {
  const last = spans.at(-1);
  if (last !== undefined && last[1] === Number.POSITIVE_INFINITY) {
    if (!isContested) last[1] = nowMs;
  } else if (isContested) spans.push([nowMs, Number.POSITIVE_INFINITY]);
}

/** Foreign changes at a fixed interval, whether or not the previous one was reverted. */
export function changesEvery(
  stepMs: number,
  untilMs: number,
  overridesAt: (index: number) => Partial<ForeignChange> = () => ({}),
): readonly TimedChange[] {
  return Array.from({ length: Math.ceil(untilMs / stepMs) }, (_, index) => ({
    atMs: index * stepMs,
    ...overridesAt(index),
  }));
}
