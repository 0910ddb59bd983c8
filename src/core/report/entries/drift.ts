import type { Unadoptable } from "../../drift/adopt/adoption.ts";
import type { DisclosureRule } from "../../drift/disclosure/rule.ts";
import {
  type Drift,
  type DriftAction,
  isScaledToZero,
  type NonEnforcingMode,
} from "../../drift/drift.ts";
import type { FightContext, ObjectFights } from "../../drift/fights/fight.ts";
import { type ListedFight, listFights, type UnenforcedPaths } from "../../drift/fights/summary.ts";
import { WITHHELD } from "../../model/base/credential-names.ts";
import { maskedName } from "../../model/base/masking.ts";
import { Memos } from "../../model/base/memoize.ts";
import { compareText } from "../../model/base/text.ts";
import {
  limitSize,
  maskSecrets,
  redactDiff,
  redactPath,
  redactStored,
  withoutDiff,
} from "../../model/masking/redaction.ts";
import { isJsonEqual, type Json } from "../../model/object/json.ts";
import { objectKey, parseObjectId } from "../../model/object/object-id.ts";
import type { DriftStatus, FightStatus } from "../../state/status/status-document.ts";
import { differingLines } from "../diff/drift.ts";

interface DriftOutcome {
  readonly action: DriftAction;
  readonly mode?: NonEnforcingMode;
  readonly unadoptable?: Unadoptable;
  readonly leftInPlace?: true;
  readonly edit?: string | undefined;
}

/** Converts a drift and its outcome to a redacted status entry. */
export function describeDrift(
  drift: Drift,
  { action, mode, unadoptable, leftInPlace, edit }: DriftOutcome,
  rule: DisclosureRule,
  memos: Memos = new Memos(),
): DriftStatus {
  const { path, desired, live } = rule.showDrift(drift);
  const values = memos.call(describeValues, drift, path, desired, live);
  return {
    id: objectKey(drift.id),
    class: drift.class,
    path: redactPath(path),
    ...values,
    ...(values.diff && !rule.showsAll && { judged: true }),
    ...(edit === undefined ? {} : { edit }),
    manager: maskedName(drift.manager),
    ...(drift.user === undefined ? {} : { user: maskedName(drift.user) }),
    operation: drift.operation,
    at: drift.at,
    attribution: drift.attribution,
    ...(drift.sharedWith.length === 0 ? {} : { sharedWith: drift.sharedWith.map(maskedName) }),
    action,
    ...(leftInPlace && { leftInPlace, ...(isScaledToZero(drift) && { leftAtZero: true }) }),
    ...(drift.rule === undefined ? {} : { rule: drift.rule }),
    ...(mode === undefined ? {} : { mode }),
    ...(unadoptable === undefined ? {} : { unadoptable }),
  };
}

/** The lines that differ are kept if a value is cut, because they may come after the cut. */
function describeValues(
  drift: Drift,
  path: string,
  shownDesired: Json | undefined,
  shownLive: Json | undefined,
): Pick<DriftStatus, "desired" | "live" | "diff"> {
  const [desired = null, live = null] = [shownDesired, shownLive].map((value) =>
    value === undefined ? null : maskSecrets({ ...drift, path }, value),
  );
  const values = { desired: limitSize(desired), live: limitSize(live) };
  const isWhole = isJsonEqual(desired, values.desired) && isJsonEqual(live, values.live);
  if (isWhole) return values;
  return { ...values, diff: redactDiff(differingLines(desired, live)) };
}

/** Applies the rule to a stored entry, which may be from a time when all values were shown. */
export function withholdInEntry<Entry extends DriftStatus>(
  entry: Entry,
  rule: DisclosureRule,
): Entry {
  const id = parseObjectId(entry.id);
  if (id === undefined || rule.showsAll || entry.judged === true) return entry;
  const location = { id, path: entry.path };
  const path = rule.showPath(location, entry.desired);
  // What was cut off cannot be judged.
  const live = entry.diff ? entry.live && WITHHELD : rule.show(location, entry.live, entry.desired);
  return { ...withoutDiff(entry), path, live: redactStored(live) };
}

/** The maximum number of fights in a status. The oldest uncontested ones are dropped first. */
const FIGHTS_MAX = 100;

/**
 * Converts the fights of each object to redacted status entries: contested ones (over their revert
 * budget) first, then newest first.
 */
export function describeFights(
  fights: ReadonlyMap<string, ObjectFights>,
  context: FightContext & {
    /** The paths that are no longer reverted, by object key. */
    readonly unenforced: ReadonlyMap<string, UnenforcedPaths>;
    /** Formats epoch milliseconds as RFC 3339. */
    readonly timeText: (ms: number) => string;
  },
): readonly FightStatus[] {
  return [...fights]
    .flatMap(([id, each]) => {
      const unenforced = context.unenforced.get(id) ?? NONE_UNENFORCED;
      return listFights(each, { ...context, unenforced }).map((fight) => ({ id, fight }));
    })
    .toSorted(
      (a, b) =>
        Number(b.fight.isContested) - Number(a.fight.isContested) ||
        b.fight.lastMs - a.fight.lastMs ||
        compareText(a.id, b.id) ||
        compareText(a.fight.path, b.fight.path),
    )
    .slice(0, FIGHTS_MAX)
    .map(({ id, fight }) => describeFight(id, fight, context.timeText));
}

const NONE_UNENFORCED: UnenforcedPaths = new Map();

function describeFight(
  id: string,
  fight: ListedFight,
  timeText: (ms: number) => string,
): FightStatus {
  const { path, managers, count, firstMs, lastMs, unenforcedReason, isStopped, nextRevertMs } =
    fight;
  const allow = suggestAllowEntries(id, fight);
  return {
    id,
    path: redactPath(path),
    managers: managers.map(maskedName),
    count,
    first: timeText(firstMs),
    last: timeText(lastMs),
    contested: fight.isContested,
    state: fight.state,
    // `left` is the public field for why the path is no longer reverted.
    ...(unenforcedReason === undefined ? {} : { left: maskedName(unenforcedReason) }),
    ...(nextRevertMs === undefined ? {} : { nextRevertAt: timeText(nextRevertMs) }),
    ...(isStopped ? { stopped: true } : {}),
    ...(allow.length === 0 ? {} : { allow }),
  };
}

/**
 * Suggests `ownership.allow` entries that would end a contested fight. There are none for a deleted
 * object, which no rule allows, or for a masked path or name, which would not match.
 */
function suggestAllowEntries(
  id: string,
  { path, managers, isContested }: ListedFight,
): readonly string[] {
  if (!isContested || path === "" || redactPath(path) !== path) return [];
  const [kind = ""] = id.split("/");
  return managers
    .filter((name) => maskedName(name) === name)
    .map(
      (name) =>
        `{ manager: ${JSON.stringify(exactPattern(name))}, kinds: [${kind}], paths: [${JSON.stringify(path)}] }`,
    );
}

function exactPattern(manager: string): string {
  const hasPatternSyntax = manager.includes("*") || manager.startsWith("/");
  return hasPatternSyntax ? `/^${manager.replaceAll(/[$()*+.?[\\\]^{|}]/g, "\\$&")}$/` : manager;
}
