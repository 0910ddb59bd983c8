/** How much an object may be fought for before reverts slow down. */
export interface FightRules {
  /** Reverts of one path within the window at full speed. */
  readonly budget: number;
  readonly windowMs: number;
  /** What happens to a path whose budget is spent. */
  readonly onBudget: "slow" | "stop";
}

/** What a fight is judged by. */
export interface FightClock {
  readonly rules: FightRules;
  readonly nowMs: number;
}

/** A place that a revert takes back, and who took it. */
export interface Taking {
  /** As in `Drift`; empty for an object that is gone. */
  readonly path: string;
  /** Without those that nobody knows. */
  readonly managers: readonly string[];
  /** Reverts of it slow down and never stop (`isNeverStopped`). */
  readonly isNeverStopped: boolean;
}

/** How often one place was taken and taken back. Times are epoch milliseconds. */
export interface Fight {
  /** The first that was seen stays the first; the others are the newest. */
  readonly managers: readonly string[];
  /** Reverts. */
  readonly count: number;
  readonly firstMs: number;
  /** The last revert. */
  readonly lastMs: number;
  /** The reverts at full speed that the budget still counts. */
  readonly recentMs: readonly number[];
  /** Reverts since the budget was spent; `undefined`: there is some left. */
  readonly slowed: number | undefined;
  /** The budget was spent, now or in the past. */
  readonly hasSpent: boolean;
  /** Reverts of it go on when its budget is spent, whatever `onBudget` says. */
  readonly isNeverStopped: boolean;
  /** It was found taken by the last look. */
  readonly isTaken: boolean;
  /** The last revert or the last look that found it taken, whichever is later. */
  readonly seenMs: number;
}

/** All that is fought for on one object. */
export interface ObjectFights {
  /** Every revert of the object counts here once, whatever its paths and managers. */
  readonly whole: Fight | undefined;
  readonly paths: ReadonlyMap<string, Fight>;
}

export const NO_FIGHTS: ObjectFights = { whole: undefined, paths: new Map() };

/** The budget of a whole object, in budgets of one path. */
const PATHS_PER_OBJECT = 4;

/** The rules of the object's own bucket. It never stops anything: a path that nobody fights for is not given up. */
export function wholeRules(rules: FightRules): FightRules {
  return { ...rules, budget: rules.budget * PATHS_PER_OBJECT, onBudget: "slow" };
}

/** The key of a path: an item of a set list is part of it, and may be long. What begins alike shares a bucket. */
export function fightPath(path: string): string {
  return path.length > PATH_LENGTH_MAX ? path.slice(0, PATH_LENGTH_MAX) : path;
}

const PATH_LENGTH_MAX = 300;

/** Parts of the window between the revert that spent the budget and the next ones: 1, 2, then every 5 minutes of 10. */
const PACE = [1 / 10, 1 / 5, 1 / 2] as const;

/** Whether the budget is spent, and it was not quiet for a window since. */
export function isContested(
  fight: Fight | undefined,
  at: FightClock,
): fight is Fight & { readonly slowed: number } {
  return fight?.slowed !== undefined && !isQuiet(fight, at);
}

/** Nobody has taken the place for a whole window. */
export function isQuiet({ isTaken, seenMs }: Fight, { rules, nowMs }: FightClock): boolean {
  return !isTaken && nowMs - seenMs >= rules.windowMs;
}

/** When a contested place may be taken back again, in epoch milliseconds. */
export function nextRevertMs(
  fight: Fight & { readonly slowed: number },
  { windowMs }: Pick<FightRules, "windowMs">,
): number {
  const pace = PACE[Math.min(fight.slowed, PACE.length - 1)] ?? PACE[2];
  return fight.lastMs + Math.round(windowMs * pace);
}

/** When an object's drift may be taken back. */
export interface RevertTime {
  /** Places that somebody fights for: their budget, or the object's, is spent. */
  readonly contested: ReadonlySet<string>;
  /** Of the contested ones: those that are given up until they were quiet (`onBudget: stop`). */
  readonly stopped: ReadonlySet<string>;
  /** Epoch milliseconds; not after now: at once. `undefined`: nothing is to be taken back, or all of it is stopped. */
  readonly atMs: number | undefined;
}

/**
 * Decides when the places that somebody took may be taken back. One revert writes the whole intent, so the first place that
 * is due takes all others with it.
 */
export function chooseRevertTime(
  fights: ObjectFights,
  takings: readonly Taking[],
  at: FightClock,
): RevertTime {
  const whole = timeOf(fights.whole, { ...at, rules: wholeRules(at.rules) });
  const places = takings.map((taking) => {
    const own = timeOf(fights.paths.get(fightPath(taking.path)), at);
    const isStopped = own !== undefined && at.rules.onBudget === "stop" && !taking.isNeverStopped;
    return { taking, own, isStopped };
  });
  const contested = places.filter(({ own }) => own !== undefined || whole !== undefined);
  const times = places.flatMap(({ own, isStopped }) =>
    isStopped ? [] : [Math.max(own ?? at.nowMs, whole ?? at.nowMs)],
  );
  return {
    contested: new Set(contested.map(({ taking }) => taking.path)),
    stopped: new Set(places.flatMap(({ taking, isStopped }) => (isStopped ? [taking.path] : []))),
    atMs: times.length === 0 ? undefined : Math.min(...times),
  };
}

/** When a contested place is due; `undefined`: it is not contested. */
function timeOf(fight: Fight | undefined, at: FightClock): number | undefined {
  return isContested(fight, at) ? nextRevertMs(fight, at.rules) : undefined;
}
