import {
  type Fight,
  type FightClock,
  type ForeignChange,
  fightPath,
  isQuiet,
  type ObjectFights,
  objectRules,
} from "./fight.ts";

/** The most managers kept for one path. */
const MANAGERS_MAX = 10;
/** The most paths tracked for one object. Further paths are limited only by the object's budget. */
const PATHS_MAX = 100;

/**
 * Records which paths currently differ from Git. A path that was never reverted is not tracked yet.
 * Returns `fights` itself if nothing changed.
 */
export function recordForeignChanges(
  fights: ObjectFights,
  foreignChanges: readonly ForeignChange[],
  at: FightClock,
): ObjectFights {
  const changed = new Map(
    foreignChanges.map((each) => [fightPath(each.path), each.managers] as const),
  );
  const paths = new Map<string, Fight>();
  let isSame = true;
  for (const [path, before] of fights.paths) {
    const after = observeFight(before, changed.get(path), at);
    isSame = isSame && after === before;
    paths.set(path, after);
  }
  const managers = foreignChanges.flatMap((each) => each.managers);
  const currentManagers = foreignChanges.length === 0 ? undefined : managers;
  const whole = fights.whole && observeFight(fights.whole, currentManagers, at);
  return isSame && whole === fights.whole ? fights : { whole, paths };
}

/**
 * Limits times to now, so that a clock set back or an edited state ConfigMap cannot delay the next
 * revert.
 */
function clampToNow(fight: Fight, nowMs: number): Fight {
  if (Math.max(fight.lastMs, fight.seenMs) <= nowMs) return fight;
  return {
    ...fight,
    lastMs: Math.min(fight.lastMs, nowMs),
    seenMs: Math.min(fight.seenMs, nowMs),
  };
}

/**
 * Updates a fight with the result of one check.
 *
 * @param managers The managers that changed the path, or `undefined` if it matches Git.
 */
function observeFight(
  known: Fight,
  managers: readonly string[] | undefined,
  at: FightClock,
): Fight {
  const fight = clampToNow(known, at.nowMs);
  if (managers === undefined) return fight.isTaken ? { ...fight, isTaken: false } : fight;
  return {
    ...fight,
    ...(isQuiet(fight, at) ? FULL_BUDGET : {}),
    managers: joinManagers(fight.managers, managers),
    isTaken: true,
    seenMs: at.nowMs,
  };
}

const FULL_BUDGET = { recentMs: [], slowed: undefined } as const;

/** Records a write that reverted these changes. */
export function recordReverts(
  fights: ObjectFights,
  foreignChanges: readonly ForeignChange[],
  at: FightClock,
): ObjectFights {
  if (foreignChanges.length === 0) return fights;
  const paths = new Map([...fights.paths].filter(([, fight]) => isWorthKeeping(fight, at)));
  for (const change of foreignChanges) {
    const key = fightPath(change.path);
    const after = countRevert(paths.get(key), change, at);
    // Move the path to the end, because the oldest paths are dropped first.
    paths.delete(key);
    paths.set(key, after);
  }
  const managers = foreignChanges.flatMap((each) => each.managers);
  const known =
    fights.whole !== undefined && isWorthKeeping(fights.whole, at) ? fights.whole : undefined;
  const whole = countRevert(
    known,
    { managers, isNeverStopped: true },
    { ...at, rules: objectRules(at.rules) },
  );
  return { whole, paths: new Map([...paths].slice(-PATHS_MAX)) };
}

/**
 * Whether to keep a path's history. A single revert followed by a window without changes is
 * dropped.
 */
function isWorthKeeping(fight: Fight, at: FightClock): boolean {
  return fight.count > 1 || !isQuiet(fight, at);
}

function countRevert(
  before: Fight | undefined,
  change: Omit<ForeignChange, "path">,
  at: FightClock,
): Fight {
  const { nowMs } = at;
  const spent = spendBudget(before, at);
  return {
    ...spent,
    managers: joinManagers(before?.managers ?? [], change.managers),
    count: (before?.count ?? 0) + 1,
    firstMs: before?.firstMs ?? nowMs,
    lastMs: nowMs,
    hasSpent: before?.hasSpent === true || spent.slowed !== undefined,
    isNeverStopped: change.isNeverStopped,
    isTaken: false,
    seenMs: nowMs,
  };
}

/** Counts one revert against the budget, which resets after a window without changes. */
function spendBudget(
  before: Fight | undefined,
  at: FightClock,
): Pick<Fight, "recentMs" | "slowed"> {
  const { rules, nowMs } = at;
  const isOver = before === undefined || isQuiet(before, at);
  if (!isOver && before.slowed !== undefined) {
    return { recentMs: [], slowed: before.slowed + 1 };
  }
  const counted = (isOver ? [] : before.recentMs).filter(
    (each) => each <= nowMs && nowMs - each < rules.windowMs,
  );
  const recentMs = [...counted, nowMs];
  return recentMs.length < rules.budget
    ? { recentMs, slowed: undefined }
    : { recentMs: [], slowed: 0 };
}

/**
 * Adds new managers, up to the limit. The first one is always kept, so that a fight is always
 * reported under the same name.
 */
function joinManagers(known: readonly string[], seen: readonly string[]): readonly string[] {
  const fresh = [...new Set(seen)].filter((each) => !known.includes(each));
  if (fresh.length === 0) return known;
  const [first, ...others] = [...known, ...fresh];
  return first === undefined ? [] : [first, ...others.slice(1 - MANAGERS_MAX)];
}
