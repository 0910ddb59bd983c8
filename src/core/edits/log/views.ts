// What the drift report, the status and `lockstep drift` read from the log, and what they note in it.

import { driftIdentity, isResolvedDrift } from "../../state/status/drift-entries.ts";
import {
  DRIFTS_KEPT_MAX,
  type DriftStatus,
  type StackStatus,
} from "../../state/status/status-document.ts";
import {
  type EditLog,
  entriesOf,
  isUnreported,
  type LoggedEdit,
  type LoggedField,
  listEdits,
  mapEdits,
} from "./edit-log.ts";
import { fitEdits } from "./limits.ts";

/** The ended edits that one report is to tell. */
export interface UnreportedEdits {
  /** Oldest first. */
  readonly entries: readonly LoggedField[];
  /** How many of their fields, and of those of edits that were dropped, the log no longer has. */
  readonly dropped: number;
  /** The part of `dropped` that is `EditLog.dropped`. */
  readonly droppedWhole: number;
}

/** The oldest unreported edits that fit into a report. The others wait for the next. */
export function listUnreported(log: EditLog, fieldsMax: number): UnreportedEdits {
  const unreported = listEdits(log).filter(isUnreported);
  const widths = fitEdits(unreported.map(countEntries), fieldsMax);
  const edits = unreported.filter((_, index) => widths[index] !== 0);
  return {
    entries: edits.flatMap(entriesOf),
    dropped: edits.reduce((sum, { cutCount = 0 }) => sum + cutCount, log.dropped),
    droppedWhole: log.dropped,
  };
}

/** Entries are compared by reference, so that a repeat during the push is still to be reported. */
export function markReported(log: EditLog, { entries, droppedWhole }: UnreportedEdits): EditLog {
  const told = new Set(entries);
  const marked = mapEdits(log, (each) =>
    isUnreported(each) && entriesOf(each).every((entry) => told.has(entry))
      ? { isReported: true }
      : undefined,
  );
  return droppedWhole === 0
    ? marked
    : { ...marked, dropped: Math.max(0, log.dropped - droppedWhole) };
}

/** The open edits of the objects that a pass could not check. They are taken to be still there. */
export function listUnchecked(
  { proposals, others }: EditLog,
  found: readonly LoggedField[],
): readonly LoggedField[] {
  const objects = new Set(found.map(({ id }) => id));
  return [...proposals, ...others]
    .filter(({ state, isReverting }) => state === "open" && isReverting !== true)
    .flatMap(entriesOf)
    .filter(({ id }) => !objects.has(id));
}

/** Whether the report on the branch may lack an edit, or show one as open. */
export function concernsReport({ proposals, others }: EditLog): boolean {
  return [...proposals, ...others].some(
    (each) => each.isReported !== true && countEntries(each) > 0,
  );
}

/** The fields of each reverted edit, newest first, without those that a later edit repeats or `present` has. */
export function listPastEdits(
  log: EditLog,
  present: readonly DriftStatus[],
): readonly (readonly DriftStatus[])[] {
  const seen = new Set(present.map(driftIdentity));
  function isNew(entry: LoggedField): boolean {
    const { size } = seen;
    return seen.add(driftIdentity(entry)).size > size;
  }
  // Edits of the same pass stay in the order in which they were found.
  return listEdits(log)
    .toSorted((a, b) => b.foundAtMs - a.foundAtMs)
    .map((edit) => entriesOf(edit).filter(isResolvedDrift).filter(isNew).map(toDriftStatus))
    .filter(({ length }) => length > 0);
}

/** For the status: the unresolved drift of a pass, followed by the newest reverted fields. */
export function describeDriftWithHistory(
  log: EditLog,
  drift: readonly DriftStatus[],
): Pick<StackStatus, "drift" | "earlierDriftCount"> {
  const present = drift.filter((each) => !isResolvedDrift(each));
  const past = listPastEdits(log, present);
  const widths = fitEdits(
    past.map(({ length }) => length),
    DRIFTS_KEPT_MAX,
  );
  const shown = past.flatMap((each, index) => each.slice(0, widths[index]));
  const earlierDriftCount = past.flat().length - shown.length;
  return { drift: [...present, ...shown], ...(earlierDriftCount > 0 && { earlierDriftCount }) };
}

export function toDriftStatus(entry: LoggedField): DriftStatus {
  const { isPrivate, ...status } = entry;
  return isPrivate ? status : entry;
}

function countEntries(edit: LoggedEdit): number {
  return entriesOf(edit).length;
}
