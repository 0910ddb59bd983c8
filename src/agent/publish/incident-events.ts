import {
  explainRollback,
  noteHotfix,
  noteRollback,
  noteText,
} from "../../core/report/messages/incidents.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { findChangedObjects } from "../../core/state/status/status-predicates.ts";
import { createObjectNamer } from "../../core/state/wording/objects.ts";
import type { ClusterEvent } from "../../ports/cluster-port.ts";

/** An Event, with the id of its object. */
export type ObjectEvent = Omit<ClusterEvent, "regarding" | "note"> & {
  readonly id: string;
  readonly note: string;
};

/**
 * The Events for objects that a rollback has applied, and for hot-fixes that begin, are extended or end.
 * There are no Events for a whole stack, because the generated roles allow Events only in the namespaces of
 * its objects.
 */
export function findIncidentEvents(
  previous: StackStatus,
  status: StackStatus,
): readonly ObjectEvent[] {
  return [...findRollbackEvents(previous, status), ...findHotfixEvents(previous, status)];
}

function findRollbackEvents(previous: StackStatus, status: StackStatus): readonly ObjectEvent[] {
  const { revision, rollback } = status;
  if (rollback === undefined) return [];
  const { changed, replaced } = findChangedObjects(previous, status);
  const previousRevisions = new Map(
    replaced.map(({ id, appliedRevision }) => [id, appliedRevision]),
  );
  // `false`: the rollback is described as still in progress.
  const note = `${explainRollback(rollback, false)}: ${noteText(noteRollback(rollback, status))}`;
  return changed
    .filter(
      ({ id, appliedRevision }) =>
        appliedRevision === revision && previousRevisions.get(id) !== revision,
    )
    .map(({ id }) => ({ id, type: "Warning", reason: "RolledBack", note }));
}

function findHotfixEvents(
  { hotfixes: previousHotfixes = [] }: StackStatus,
  status: StackStatus,
): readonly ObjectEvent[] {
  const { hotfixes = [] } = status;
  const nameObject = createObjectNamer(status);
  const startedOrExtended = hotfixes
    .filter(
      ({ id, until }) => !previousHotfixes.some((each) => each.id === id && each.until === until),
    )
    .map((each): ObjectEvent => {
      const note = noteText(noteHotfix(each, nameObject(each.id)));
      return { id: each.id, type: "Warning", reason: "HotfixStarted", note };
    });
  const note = "it is kept in sync with Git again";
  const ended = previousHotfixes
    .filter(({ id }) => !hotfixes.some((each) => each.id === id))
    .map(({ id }): ObjectEvent => ({ id, type: "Normal", reason: "HotfixEnded", note }));
  return [...startedOrExtended, ...ended];
}
