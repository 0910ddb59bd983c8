import {
  type Fight,
  type FightClock,
  isContested,
  nextRevertMs,
  type ObjectFights,
  wholeRules,
} from "./fight.ts";

/** A path that was changed again after a revert. */
export interface ListedFight extends Pick<Fight, "managers" | "count" | "firstMs" | "lastMs"> {
  /** It is empty if the object was deleted, or if the budget of the whole object ran out. */
  readonly path: string;
  readonly isContested: boolean;
  readonly state: FightState;
  /** Why Lockstep no longer enforces the path, or `undefined` if it does. */
  readonly left: string | undefined;
  /** Reverts have stopped until the path has been quiet for a window. */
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
 * - `in-budget`: reverted without delay.
 * - `contested`: reverted with a delay.
 * - `stopped`: not reverted until it has been quiet for a window.
 * - `quiet`: was contested, and has not changed since.
 * - `again`: was contested, and is now within a new budget.
 * - `left`: no longer enforced.
 */
type FightState = "in-budget" | "contested" | "stopped" | "quiet" | "again" | "left";

/** The reason why each path is no longer enforced. The empty path means the whole object. */
export type LeftPlaces = ReadonlyMap<string, string>;

interface At extends FightClock {
  readonly left?: LeftPlaces;
}

/**
 * Lists an object's current and past fights. A path that was reverted only once is left out. The
 * object itself is listed only if its own budget ran out.
 */
export function listFights({ whole, paths }: ObjectFights, at: At): readonly ListedFight[] {
  const atWhole = { ...at, rules: wholeRules(at.rules) };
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
function isAllStopped(paths: ObjectFights["paths"], at: At): boolean {
  const taken = [...paths.values()].filter((fight) => fight.isTaken);
  return taken.length > 0 && taken.every((fight) => isContested(fight, at) && isStopped(fight, at));
}

/** Whether reverts stop once this path is contested. */
function isStopped(fight: Fight, { rules }: At): boolean {
  return rules.onBudget === "stop" && !fight.isNeverStopped;
}

interface Seen {
  readonly path: string;
  readonly fight: Fight;
  readonly wholeNextMs: number | undefined;
}

function listFight(seen: Seen, at: At): ListedFight {
  const { path, fight } = seen;
  const { managers, count, firstMs, lastMs } = fight;
  const told = { path, managers, count, firstMs, lastMs, left: undefined };
  const left = at.left?.get("") ?? at.left?.get(path);
  if (left !== undefined) return { ...told, ...OVER, state: "left", left };
  if (!isContested(fight, at)) return { ...told, ...OVER, state: calmState(fight) };
  const nextMs = Math.max(nextRevertMs(fight, at.rules), seen.wholeNextMs ?? 0);
  const isPaused = isStopped(fight, at);
  return {
    ...told,
    isContested: true,
    state: isPaused ? "stopped" : "contested",
    isStopped: isPaused,
    nextRevertMs: fight.isTaken && !isPaused ? nextMs : undefined,
    endsMs: fight.isTaken ? undefined : fight.seenMs + at.rules.windowMs,
  };
}

function calmState({ hasSpent, slowed }: Fight): FightState {
  if (!hasSpent) return "in-budget";
  return slowed === undefined ? "again" : "quiet";
}

const OVER = {
  isContested: false,
  isStopped: false,
  nextRevertMs: undefined,
  endsMs: undefined,
} as const;
