import {
  type Fight,
  type FightContext,
  isContested,
  isFight,
  nextRevertMs,
  type ObjectFights,
  wholeObjectFightRules,
} from "./fight.ts";

/** The status of a path that was changed again after a revert. */
export interface ListedFight extends Pick<Fight, "managers" | "count" | "firstMs" | "lastMs"> {
  /** Empty for the whole object, for example if it was deleted or its own budget ran out. */
  readonly path: string;
  readonly isContested: boolean;
  readonly state: FightState;
  /** Why Lockstep no longer enforces the path, or `undefined` if it does. */
  readonly unenforcedReason: string | undefined;
  /** Reverts have stopped until the path stays unchanged for a window. */
  readonly isStopped: boolean;
  /**
   * The next revert in epoch milliseconds. Set only while the path is contested, differs from Git
   * and is not stopped.
   */
  readonly nextRevertMs: number | undefined;
  /**
   * When the fight ends if the path is not changed again. Set only while the path is contested and
   * matches Git.
   */
  readonly endsMs: number | undefined;
}

/**
 * The state of a fight, as published in the status.
 *
 * - `in-budget`: reverted without delay.
 * - `contested`: the budget ran out, so reverts are delayed.
 * - `stopped`: not reverted until the path stays unchanged for a window.
 * - `quiet`: was contested, and has now stayed unchanged for a window.
 * - `again`: was contested, and is now within a new budget.
 * - `left`: no longer enforced.
 */
type FightState = "in-budget" | "contested" | "stopped" | "quiet" | "again" | "left";

/** The reason why each path is no longer enforced. The empty path means the whole object. */
export type UnenforcedPaths = ReadonlyMap<string, string>;

interface SummaryOptions extends FightContext {
  readonly unenforced?: UnenforcedPaths;
}

/**
 * Lists an object's current and past fights. The object itself is listed only if its own budget ran
 * out.
 */
export function listFights(
  { whole, paths }: ObjectFights,
  options: SummaryOptions,
): readonly ListedFight[] {
  const objectOptions = { ...options, rules: wholeObjectFightRules(options.rules) };
  const objectNextRevertMs = isContested(whole, objectOptions)
    ? nextRevertMs(whole, options.rules)
    : undefined;
  const rows = new Map<string, ListedFight>();
  for (const [path, fight] of paths) {
    if (isFight(fight)) rows.set(path, toListedFight(path, fight, objectNextRevertMs, options));
  }
  // The first path that is due reverts the others too.
  const firstDueMs = Math.min(...[...rows.values()].flatMap((row) => row.nextRevertMs ?? []));
  for (const [path, row] of rows) {
    if (row.nextRevertMs !== undefined) rows.set(path, { ...row, nextRevertMs: firstDueMs });
  }
  if (whole?.hasExhaustedBudget === true) {
    const row = toListedFight("", whole, objectNextRevertMs, objectOptions);
    rows.set("", areAllRevertsStopped(paths, options) ? { ...row, nextRevertMs: undefined } : row);
  }
  return [...rows.values()];
}

/** Whether reverts have stopped for every path that currently differs from Git. */
function areAllRevertsStopped(paths: ObjectFights["paths"], options: SummaryOptions): boolean {
  const driftedFights = [...paths.values()].filter((fight) => fight.isDrifted);
  return (
    driftedFights.length > 0 &&
    driftedFights.every(
      (fight) => isContested(fight, options) && stopsWhenContested(fight, options),
    )
  );
}

/** Whether reverts stop once this path is contested. */
function stopsWhenContested(fight: Fight, { rules }: SummaryOptions): boolean {
  return rules.onBudget === "stop" && !fight.isNeverStopped;
}

function toListedFight(
  path: string,
  fight: Fight,
  objectNextRevertMs: number | undefined,
  options: SummaryOptions,
): ListedFight {
  const { managers, count, firstMs, lastMs } = fight;
  const unenforcedReason = options.unenforced?.get("") ?? options.unenforced?.get(path);
  const common = { path, managers, count, firstMs, lastMs, unenforcedReason };
  if (unenforcedReason !== undefined) return { ...common, ...NOT_CONTESTED, state: "left" };
  if (!isContested(fight, options)) {
    return { ...common, ...NOT_CONTESTED, state: uncontestedState(fight) };
  }
  const nextMs = Math.max(nextRevertMs(fight, options.rules), objectNextRevertMs ?? 0);
  const isStopped = stopsWhenContested(fight, options);
  return {
    ...common,
    isContested: true,
    state: isStopped ? "stopped" : "contested",
    isStopped,
    nextRevertMs: fight.isDrifted && !isStopped ? nextMs : undefined,
    endsMs: fight.isDrifted ? undefined : fight.lastActivityMs + options.rules.windowMs,
  };
}

function uncontestedState({ hasExhaustedBudget, delayedCount }: Fight): FightState {
  if (!hasExhaustedBudget) return "in-budget";
  return delayedCount === undefined ? "again" : "quiet";
}

const NOT_CONTESTED = {
  isContested: false,
  isStopped: false,
  nextRevertMs: undefined,
  endsMs: undefined,
} as const;
