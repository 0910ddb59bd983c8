import {
  type Fight,
  type FightClock,
  isContested,
  nextRevertMs,
  type ObjectFights,
  objectRules,
} from "./fight.ts";

/** The status of a path that was changed again after a revert. */
export interface ListedFight extends Pick<Fight, "managers" | "count" | "firstMs" | "lastMs"> {
  /** Empty if the object was deleted, or if the budget of the whole object ran out. */
  readonly path: string;
  readonly isContested: boolean;
  readonly state: FightState;
  /** Why Lockstep no longer enforces the path, or `undefined` if it does. */
  readonly left: string | undefined;
  /** Reverts have stopped until the path stays unchanged for a window. */
  readonly isStopped: boolean;
  /**
   * The next revert in epoch milliseconds. `undefined` if the path matches Git or reverts are
   * stopped.
   */
  readonly nextRevertMs: number | undefined;
  /**
   * When the fight ends if the path is not changed again. `undefined` if it has ended, or the path
   * differs from Git now.
   */
  readonly endsMs: number | undefined;
}

/**
 * The state of a fight, as published in the status.
 *
 * - `in-budget`: reverted without delay.
 * - `contested`: the budget ran out, so reverts are delayed.
 * - `stopped`: not reverted until the path stays unchanged for a window.
 * - `quiet`: was contested, and has not changed since.
 * - `again`: was contested, and is now within a new budget.
 * - `left`: no longer enforced.
 */
type FightState = "in-budget" | "contested" | "stopped" | "quiet" | "again" | "left";

/** The reason why each path is no longer enforced. The empty path means the whole object. */
export type UnenforcedPaths = ReadonlyMap<string, string>;

interface SummaryOptions extends FightClock {
  readonly unenforced?: UnenforcedPaths;
}

/**
 * Lists an object's current and past fights. A path that was reverted only once is left out. The
 * object itself is listed only if its own budget ran out.
 */
export function listFights(
  { whole, paths }: ObjectFights,
  at: SummaryOptions,
): readonly ListedFight[] {
  const atWhole = { ...at, rules: objectRules(at.rules) };
  const wholeNextMs = isContested(whole, atWhole) ? nextRevertMs(whole, at.rules) : undefined;
  const rows = new Map(
    [...paths]
      .filter(([, fight]) => fight.count > 1)
      .map(([path, fight]) => [path, listFight({ path, fight, wholeNextMs }, at)] as const),
  );
  if (whole?.hasSpent === true) {
    const row = listFight({ path: "", fight: whole, wholeNextMs }, atWhole);
    rows.set("", isAllStopped(paths, at) ? { ...row, nextRevertMs: undefined } : row);
  }
  return [...rows.values()];
}

/** Whether reverts have stopped for every path that currently differs from Git. */
function isAllStopped(paths: ObjectFights["paths"], at: SummaryOptions): boolean {
  const taken = [...paths.values()].filter((fight) => fight.isTaken);
  return taken.length > 0 && taken.every((fight) => isContested(fight, at) && isStopped(fight, at));
}

/** Whether reverts stop once this path is contested. */
function isStopped(fight: Fight, { rules }: SummaryOptions): boolean {
  return rules.onBudget === "stop" && !fight.isNeverStopped;
}

interface FightAtPath {
  readonly path: string;
  readonly fight: Fight;
  readonly wholeNextMs: number | undefined;
}

function listFight(entry: FightAtPath, at: SummaryOptions): ListedFight {
  const { path, fight } = entry;
  const { managers, count, firstMs, lastMs } = fight;
  const unenforcedReason = at.unenforced?.get("") ?? at.unenforced?.get(path);
  const common = { path, managers, count, firstMs, lastMs, left: unenforcedReason };
  if (unenforcedReason !== undefined) return { ...common, ...NOT_CONTESTED, state: "left" };
  if (!isContested(fight, at)) {
    return { ...common, ...NOT_CONTESTED, state: uncontestedState(fight) };
  }
  const nextMs = Math.max(nextRevertMs(fight, at.rules), entry.wholeNextMs ?? 0);
  const isPaused = isStopped(fight, at);
  return {
    ...common,
    isContested: true,
    state: isPaused ? "stopped" : "contested",
    isStopped: isPaused,
    nextRevertMs: fight.isTaken && !isPaused ? nextMs : undefined,
    endsMs: fight.isTaken ? undefined : fight.seenMs + at.rules.windowMs,
  };
}

function uncontestedState({ hasSpent, slowed }: Fight): FightState {
  if (!hasSpent) return "in-budget";
  return slowed === undefined ? "again" : "quiet";
}

const NOT_CONTESTED = {
  isContested: false,
  isStopped: false,
  nextRevertMs: undefined,
  endsMs: undefined,
} as const;
