// The log of a stack's edits. Each edit is stored once, with its life. The drift report, the pull
// request, `lockstep drift` and the status are views of it.

import { driftIdentity } from "../../state/status/drift-entries.ts";
import type { DriftStatus } from "../../state/status/status-document.ts";
import {
  EMPTY_PULL_REQUEST_RECORD,
  type ProposedEdit,
  type StoredProposals,
} from "../proposals/proposal.ts";

/** A field as the status shows it. `isPrivate`: when it was found, its values had to stay out of Git. */
export type LoggedField = DriftStatus & { readonly isPrivate?: true };

/** What one write changed in one object. */
export interface LoggedEdit {
  /** A parent's copy of a child's proposal has none. */
  readonly entries?: readonly LoggedField[];
  /** How many more fields it had. */
  readonly cutCount?: number;
  /** `open`: still in the cluster. `gone`: it ended without a revert. */
  readonly state: "open" | "reverted" | "gone";
  /** Set on an open edit that Lockstep is reverting, so that it counts as reverted once it is gone. */
  readonly isReverting?: true;
  /** When it was first seen, or ended. In epoch milliseconds. */
  readonly foundAtMs: number;
  /** Set once the drift report has told how it ended. */
  readonly isReported?: true;
}

/** An edit that also has what a pull request needs: its exact values and its review. */
export type LoggedProposal = LoggedEdit & ProposedEdit;

/** This is plain data, so that it can be stored. Both lists have the oldest edit first. */
export interface EditLog extends StoredProposals {
  readonly proposals: readonly LoggedProposal[];
  /** The edits that are not proposed, or no longer. */
  readonly others: readonly LoggedEdit[];
  /** How many fields of ended edits were dropped before the report had them. */
  readonly dropped: number;
}

export const EMPTY_EDIT_LOG: EditLog = {
  proposals: [],
  others: [],
  dropped: 0,
  notes: EMPTY_PULL_REQUEST_RECORD,
};

export function listEdits({ proposals, others }: EditLog): readonly LoggedEdit[] {
  return [...others, ...proposals].toSorted((a, b) => a.foundAtMs - b.foundAtMs);
}

export function entriesOf({ entries = [] }: LoggedEdit): readonly LoggedField[] {
  return entries;
}

export function identitiesOf(edits: readonly LoggedEdit[]): ReadonlySet<string> {
  return new Set(edits.flatMap(entriesOf).map(driftIdentity));
}

export function isUnreported(edit: LoggedEdit): boolean {
  return edit.state !== "open" && edit.isReported !== true && entriesOf(edit).length > 0;
}

/** Changes the logged part of each edit. Whatever does not change keeps its identity. */
export function mapEdits(
  log: EditLog,
  change: (edit: LoggedEdit | LoggedProposal) => Omit<Partial<LoggedEdit>, "state"> | undefined,
): EditLog {
  function mapList<Edit extends LoggedEdit>(edits: readonly Edit[]): readonly Edit[] {
    const changes = edits.map((each) => change(each));
    if (changes.every((each) => each === undefined)) return edits;
    return edits.map((each, index) => (changes[index] ? { ...each, ...changes[index] } : each));
  }
  const [proposals, others] = [mapList(log.proposals), mapList(log.others)];
  return proposals === log.proposals && others === log.others ? log : { ...log, proposals, others };
}
