import { isPersonLike } from "../ownership/rules/field-managers.ts";

/**
 * How often a path may be reverted before reverts slow down. A path that has used up its budget is
 * "contested".
 */
export interface FightRules {
  /** The number of reverts of one path per window that run without delay. */
  readonly budget: number;
  readonly windowMs: number;
  /** Whether reverts of a path slow down or stop once its budget is used up. */
  readonly onBudget: "slow" | "stop";
}

/** The fight rules and the current time. */
export interface FightContext {
  readonly rules: FightRules;
  readonly nowMs: number;
}

/** A path that other managers changed and that a revert would restore. */
export interface ForeignChange {
  /** The same as `Drift.path`. Empty for the whole object, such as a deleted one. */
  readonly path: string;
  /** The managers that made the change, if known. */
  readonly managers: readonly string[];
  /** Reverts may slow down but never stop, as for a path that `affectsSecurity`. */
  readonly isNeverStopped: boolean;
}

/** The revert history of one path or a whole object. Times are epoch milliseconds. */
export interface Fight {
  /** The first manager that was seen, followed by the most recent ones. */
  readonly managers: readonly string[];
  /** The number of reverts. */
  readonly count: number;
  /** The time of the first revert. */
  readonly firstMs: number;
  /** The time of the last revert. */
  readonly lastMs: number;
  /** The times of the reverts that count against the budget. */
  readonly recentMs: readonly number[];
  /** The number of reverts since the budget ran out, or `undefined` while some budget remains. */
  readonly delayedCount: number | undefined;
  /** The budget has run out at least once. */
  readonly hasExhaustedBudget: boolean;
  /** Reverts continue after the budget runs out, regardless of `onBudget`. */
  readonly isNeverStopped: boolean;
  /** The path differed from Git at the last check. */
  readonly isDrifted: boolean;
  /**
   * The time of the last revert or the last check that found the path changed, whichever is later.
   */
  readonly lastActivityMs: number;
}

/** The fights of one object. */
export interface ObjectFights {
  /**
   * The history of the object as a whole. It counts each revert once, whatever the paths and
   * managers.
   */
  readonly whole: Fight | undefined;
  readonly paths: ReadonlyMap<string, Fight>;
}

export const NO_FIGHTS: ObjectFights = { whole: undefined, paths: new Map() };

/** The budget of a whole object, as a multiple of the budget of one path. */
const OBJECT_BUDGET_FACTOR = 4;

/**
 * The rules for the budget of a whole object. They slow reverts down but never stop them, because a
 * stop would also affect the object's uncontested paths.
 */
export function wholeObjectFightRules(rules: FightRules): FightRules {
  return { ...rules, budget: rules.budget * OBJECT_BUDGET_FACTOR, onBudget: "slow" };
}

/**
 * The key of a path in `ObjectFights.paths`. The path of a set item contains its value and may be
 * long, so the key is truncated.
 */
export function fightKeyOf(path: string): string {
  return path.length > PATH_LENGTH_MAX ? path.slice(0, PATH_LENGTH_MAX) : path;
}

const PATH_LENGTH_MAX = 300;

/**
 * The delays between reverts after the budget runs out, as fractions of the window. For a 10-minute
 * window they are 1, 2 and then always 5 minutes.
 */
const SLOWDOWN_FRACTIONS = [1 / 10, 1 / 5, 1 / 2] as const;

/** The reverts of one path that make a fight. People often try an edit a few times. */
const FIGHT_COUNT_MIN = { program: 3, person: 5 };

/** Whether a path was reverted too often for these to be separate edits. */
export function isFight(fight: Fight): boolean {
  if (fight.hasExhaustedBudget) return fight.count > 1;
  return fight.count >= FIGHT_COUNT_MIN[isByPeople(fight) ? "person" : "program"];
}

/** Whether no program is known to have changed the path. */
export function isByPeople({ managers }: Pick<Fight, "managers">): boolean {
  return managers.every((manager) => manager === "" || isPersonLike(manager, []));
}

/** Whether the budget has run out and has not yet been reset by a quiet window (`isQuiet`). */
export function isContested(
  fight: Fight | undefined,
  context: FightContext,
): fight is Fight & { readonly delayedCount: number } {
  return fight?.delayedCount !== undefined && !isQuiet(fight, context);
}

/** Whether the path has stayed unchanged for a whole window. */
export function isQuiet(
  { isDrifted, lastActivityMs }: Fight,
  { rules, nowMs }: FightContext,
): boolean {
  return !isDrifted && nowMs - lastActivityMs >= rules.windowMs;
}

/** When a contested path may next be reverted, in epoch milliseconds. */
export function nextRevertMs(
  fight: Fight & { readonly delayedCount: number },
  { windowMs }: Pick<FightRules, "windowMs">,
): number {
  const fraction =
    SLOWDOWN_FRACTIONS[Math.min(fight.delayedCount, SLOWDOWN_FRACTIONS.length - 1)] ??
    SLOWDOWN_FRACTIONS[2];
  return fight.lastMs + Math.round(windowMs * fraction);
}

/** When an object's drift may be reverted. */
export interface RevertTime {
  /** The paths whose own budget, or the object's, has run out. */
  readonly contested: ReadonlySet<string>;
  /**
   * The time of the next revert in epoch milliseconds, which may be in the past. `undefined` if
   * there are no changes, or all are stopped until they have been quiet for a window (`onBudget: stop`).
   */
  readonly atMs: number | undefined;
}

/**
 * Decides when foreign changes may be reverted. A revert applies the whole desired object, so the
 * first path that is due reverts the others too.
 */
export function chooseRevertTime(
  fights: ObjectFights,
  foreignChanges: readonly ForeignChange[],
  context: FightContext,
): RevertTime {
  const objectDueMs = dueTimeOf(fights.whole, {
    ...context,
    rules: wholeObjectFightRules(context.rules),
  });
  const contested = new Set<string>();
  const dueTimesMs: number[] = [];
  for (const { path, isNeverStopped } of foreignChanges) {
    const pathDueMs = dueTimeOf(fights.paths.get(fightKeyOf(path)), context);
    if (pathDueMs !== undefined || objectDueMs !== undefined) contested.add(path);
    const isStopped =
      pathDueMs !== undefined && context.rules.onBudget === "stop" && !isNeverStopped;
    if (isStopped) continue;
    dueTimesMs.push(Math.max(pathDueMs ?? context.nowMs, objectDueMs ?? context.nowMs));
  }
  return { contested, atMs: dueTimesMs.length === 0 ? undefined : Math.min(...dueTimesMs) };
}

/** When a contested path is due for a revert. Returns `undefined` if it is not contested. */
function dueTimeOf(fight: Fight | undefined, context: FightContext): number | undefined {
  return isContested(fight, context) ? nextRevertMs(fight, context.rules) : undefined;
}
