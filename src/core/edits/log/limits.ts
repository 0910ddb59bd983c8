import { mayBeManual } from "../../drift/edits.ts";
import type { ManagerPattern } from "../../drift/ownership/rules/field-managers.ts";
import { isResolvedDrift } from "../../state/status/drift-entries.ts";
import {
  type EditLog,
  entriesOf,
  isUnreported,
  type LoggedEdit,
  type LoggedProposal,
  listEdits,
  mapEdits,
} from "./edit-log.ts";

/** The most fields in the log of one stack. */
const LOG_FIELDS_MAX = 5_000;

/** How many edits stay in the log only to be looked at, once nothing else waits for them. */
const FINISHED_EDITS_MAX = 100;

/** An edit is never cut below this many fields. It is left out whole instead. */
export const WIDTH_MIN = 10;

/**
 * Fits edits into a number of fields. The widest are cut first, and then the last are left out.
 * @param sizes The number of fields of each edit.
 * @returns How many fields to keep of each.
 */
export function fitEdits(sizes: readonly number[], fieldsMax: number): readonly number[] {
  let room = fieldsMax;
  let width = Infinity;
  for (const [index, size] of sizes.toSorted((a, b) => a - b).entries()) {
    const share = Math.floor(room / (sizes.length - index));
    if (size > share) {
      width = Math.max(share, WIDTH_MIN);
      break;
    }
    room -= size;
  }
  let total = 0;
  return sizes.map((size) => {
    total += Math.min(size, width);
    return total > fieldsMax ? 0 : Math.min(size, width);
  });
}

/** Keeps the log within its limit, and counts the fields that the report will lack because of that. */
export function limitLog(
  log: EditLog,
  people: readonly ManagerPattern[],
  fieldsMax: number = LOG_FIELDS_MAX,
): EditLog {
  const finished = log.others
    .filter((each) => each.isReported === true)
    .toSorted((a, b) => a.foundAtMs - b.foundAtMs);
  const shown = new Set(
    finished.filter((each) => entriesOf(each).some(isResolvedDrift)).slice(-FINISHED_EDITS_MAX),
  );
  const others = log.others.filter((each) => each.isReported !== true || shown.has(each));
  const pruned = others.length === log.others.length ? log : { ...log, others };
  if (countFields(pruned) <= fieldsMax) return pruned;

  // Each pass finds the open edits again, so the oldest of those stay, and the choice is stable.
  const edits = listEdits(pruned);
  const byPriority = [
    ...edits.filter(({ state }) => state !== "open").toReversed(),
    ...edits.filter(({ state }) => state === "open"),
  ].toSorted((a, b) => rankOf(a, people) - rankOf(b, people));
  const widths = fitEdits(byPriority.map(sizeOf), fieldsMax);
  const removed = new Set(byPriority.filter((_, index) => widths[index] === 0));
  const widthOf = new Map(byPriority.map((each, index) => [each, widths[index] ?? 0]));
  const lost = [...removed].filter(isUnreported).map(countEditFields);
  const remaining = {
    ...pruned,
    proposals: pruned.proposals.filter((each) => !removed.has(each)),
    others: pruned.others.filter((each) => !removed.has(each)),
    dropped: lost.reduce((sum, each) => sum + each, log.dropped),
  };
  return mapEdits(remaining, (each) => {
    const entries = entriesOf(each).slice(0, widthOf.get(each));
    // An open proposal is given all of its fields in each pass, and is no wider than a pull request.
    const isKeptWhole =
      entries.length === sizeOf(each) || (each.state === "open" && "drifts" in each);
    return isKeptWhole || each.entries === undefined
      ? undefined
      : { entries, cutCount: countEditFields(each) - entries.length };
  });
}

/** The number of fields that count towards the limit. */
export function countFields({ proposals, others }: EditLog): number {
  return [...proposals, ...others].reduce((sum, each) => sum + sizeOf(each), 0);
}

/** With those that were cut. */
function countEditFields(edit: LoggedEdit): number {
  return entriesOf(edit).length + (edit.cutCount ?? 0);
}

function sizeOf(edit: LoggedEdit): number {
  return Math.max(entriesOf(edit).length, 1);
}

/** Lower is kept longer: what a pull request shows, then what exists nowhere else. */
function rankOf(edit: LoggedEdit | LoggedProposal, people: readonly ManagerPattern[]): number {
  if ("drifts" in edit) {
    if (edit.outcome !== "pending") return isUnreported(edit) ? 1 : 2;
    if (edit.pullRequest !== 0) return 0;
    return edit.state === "open" || edit.stack !== undefined ? 3 : 1;
  }
  if (!isUnreported(edit)) return edit.state === "open" ? 5 : 6;
  return isManual(edit, people) ? 1 : 4;
}

/** Whether a person may have made the edit. */
export function isManual(edit: LoggedEdit, people: readonly ManagerPattern[]): boolean {
  return "drifts" in edit || mayBeManual(entriesOf(edit), people);
}
