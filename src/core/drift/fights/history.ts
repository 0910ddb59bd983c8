import {
  type Fight,
  type FightContext,
  type ForeignChange,
  fightKeyOf,
  isByPeople,
  isFight,
  isQuiet,
  type ObjectFights,
  wholeObjectFightRules,
} from "./fight.ts";

/** The most managers kept for one path. */
const MANAGERS_MAX = 10;
/** The most paths tracked for one object. Only the object's budget limits reverts of the rest. */
const PATHS_MAX = 100;

/**
 * Records which tracked paths currently differ from Git. Tracking starts with a path's first
 * revert. Returns `fights` itself if nothing changed.
 */
export function recordForeignChanges(
  fights: ObjectFights,
  foreignChanges: readonly ForeignChange[],
  context: FightContext,
): ObjectFights {
  const managersByPath = new Map(
    foreignChanges.map((each) => [fightKeyOf(each.path), each.managers] as const),
  );
  const paths = new Map<string, Fight>();
  let isUnchanged = true;
  for (const [path, before] of fights.paths) {
    // A person's edit after a quiet window does not add to the earlier ones.
    if (managersByPath.has(path) && !isWorthKeeping(before, context) && isByPeople(before)) {
      isUnchanged = false;
      continue;
    }
    const after = observeFight(before, managersByPath.get(path), context);
    isUnchanged = isUnchanged && after === before;
    paths.set(path, after);
  }
  const managers = foreignChanges.flatMap((each) => each.managers);
  const currentManagers = foreignChanges.length === 0 ? undefined : managers;
  const whole = fights.whole && observeFight(fights.whole, currentManagers, context);
  return isUnchanged && whole === fights.whole ? fights : { whole, paths };
}

/**
 * Limits times to now, so that a clock set back or an edited state ConfigMap cannot delay the next
 * revert.
 */
function clampToNow(fight: Fight, nowMs: number): Fight {
  if (Math.max(fight.lastMs, fight.lastActivityMs) <= nowMs) return fight;
  return {
    ...fight,
    lastMs: Math.min(fight.lastMs, nowMs),
    lastActivityMs: Math.min(fight.lastActivityMs, nowMs),
  };
}

/**
 * Updates a fight with the result of one check.
 *
 * @param managers The managers that changed the path, or `undefined` if it matches Git.
 */
function observeFight(
  previous: Fight,
  managers: readonly string[] | undefined,
  context: FightContext,
): Fight {
  const fight = clampToNow(previous, context.nowMs);
  if (managers === undefined) return fight.isDrifted ? { ...fight, isDrifted: false } : fight;
  return {
    ...fight,
    ...(isQuiet(fight, context) ? UNSPENT_BUDGET : {}),
    managers: addManagers(fight.managers, managers),
    isDrifted: true,
    lastActivityMs: context.nowMs,
  };
}

const UNSPENT_BUDGET = { recentMs: [], delayedCount: undefined } as const;

/** Records a write that reverted these changes. */
export function recordReverts(
  fights: ObjectFights,
  foreignChanges: readonly ForeignChange[],
  context: FightContext,
): ObjectFights {
  if (foreignChanges.length === 0) return fights;
  const paths = new Map([...fights.paths].filter(([, fight]) => isWorthKeeping(fight, context)));
  for (const change of foreignChanges) {
    const key = fightKeyOf(change.path);
    const after = countRevert(paths.get(key), change, context);
    // Move the path to the end, because the least recently reverted are dropped first.
    paths.delete(key);
    paths.set(key, after);
  }
  const managers = foreignChanges.flatMap((each) => each.managers);
  const previousObjectFight =
    fights.whole !== undefined && isWorthKeeping(fights.whole, context) ? fights.whole : undefined;
  const wholeContext = { ...context, rules: wholeObjectFightRules(context.rules) };
  const whole = countRevert(previousObjectFight, { managers, isNeverStopped: true }, wholeContext);
  return { whole, paths: new Map([...paths].slice(-PATHS_MAX)) };
}

/**
 * Whether to keep a path's history after it has stayed unchanged for a whole window. A program's
 * repeats are kept, because they may be a slow fight.
 */
function isWorthKeeping(fight: Fight, context: FightContext): boolean {
  return isFight(fight) || (fight.count > 1 && !isByPeople(fight)) || !isQuiet(fight, context);
}

function countRevert(
  before: Fight | undefined,
  change: Omit<ForeignChange, "path">,
  context: FightContext,
): Fight {
  const { nowMs } = context;
  const budgetState = spendBudget(before, context);
  return {
    ...budgetState,
    managers: addManagers(before?.managers ?? [], change.managers),
    count: (before?.count ?? 0) + 1,
    firstMs: before?.firstMs ?? nowMs,
    lastMs: nowMs,
    hasExhaustedBudget:
      before?.hasExhaustedBudget === true || budgetState.delayedCount !== undefined,
    isNeverStopped: change.isNeverStopped,
    isDrifted: false,
    lastActivityMs: nowMs,
  };
}

/** Counts one revert against the budget, which resets after a window without changes. */
function spendBudget(
  before: Fight | undefined,
  context: FightContext,
): Pick<Fight, "recentMs" | "delayedCount"> {
  const { rules, nowMs } = context;
  const isBudgetReset = before === undefined || isQuiet(before, context);
  if (!isBudgetReset && before.delayedCount !== undefined) {
    return { recentMs: [], delayedCount: before.delayedCount + 1 };
  }
  const revertsInWindow = (isBudgetReset ? [] : before.recentMs).filter(
    (revertMs) => revertMs <= nowMs && nowMs - revertMs < rules.windowMs,
  );
  const recentMs = [...revertsInWindow, nowMs];
  return recentMs.length < rules.budget
    ? { recentMs, delayedCount: undefined }
    : { recentMs: [], delayedCount: 0 };
}

/**
 * Adds new managers, up to the limit. The first one is always kept, so that a fight is always
 * reported under the same name.
 */
function addManagers(
  previous: readonly string[],
  observedManagers: readonly string[],
): readonly string[] {
  const newManagers = [...new Set(observedManagers)].filter((each) => !previous.includes(each));
  if (newManagers.length === 0) return previous;
  const [first, ...others] = [...previous, ...newManagers];
  return first === undefined ? [] : [first, ...others.slice(1 - MANAGERS_MAX)];
}
