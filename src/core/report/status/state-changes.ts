import { maskCredentials } from "../../model/base/masking.ts";
import {
  countText,
  escapeInvisibleCharacters,
  shortCommit,
  truncate,
} from "../../model/base/text.ts";
import type { Notification } from "../documents/notification.ts";
import type { DriftStatus, StackStatus } from "../documents/status-document.ts";
import { findChangedObjects, isStackOff } from "../documents/status-predicates.ts";
import { explainCause } from "../messages/blockers.ts";
import { explainEdit, explainFight } from "../messages/drift.ts";
import { describeValidationError } from "../messages/errors.ts";
import { emptyStatus } from "./empty-status.ts";

/**
 * Limits on the number and length of detail lines. Together they stay below the 4,000 characters at
 * which Slack splits a message and breaks its code block.
 */
const DETAILS_MAX = 10;
const DETAIL_LENGTH_MAX = 300;

interface Pass {
  readonly previous: StackStatus;
  readonly status: StackStatus;
  /** The drift that is new in this pass. */
  readonly drift: readonly DriftStatus[];
}

type Change = Pick<Notification, "event" | "summary" | "details">;

/** Turns the passes of one stack into one notification per change of state. */
export class StateChanges {
  #previous = emptyStatus("");
  #rolledOutRevision = "";
  /**
   * Objects that were already reported as stalled. A crash-looping object leaves `Stalled`
   * repeatedly, so it stays here until it is ready or the commit changes.
   */
  readonly #reportedStalls = new Set<string>();

  readonly #reportsRollouts: boolean;

  /** @param reportsRollouts False for a child at its parent's commit, whose rollout the parent reports. */
  constructor(reportsRollouts = true) {
    this.#reportsRollouts = reportsRollouts;
  }

  /** Continues from the status that an earlier run or another leader stored. */
  restore(stored: StackStatus): void {
    this.#previous = stored;
  }

  next(status: StackStatus, drift: readonly DriftStatus[]): readonly Notification[] {
    if (status === this.#previous && drift.length === 0) return [];
    const pass = { previous: this.#previous, status, drift };
    this.#previous = status;
    const { name, revision, tip } = status;
    const changes = [
      ...findRejection(pass),
      ...findRejectedDeclarations(pass),
      ...findDrift(pass),
      ...findFights(pass),
      ...this.#findStalls(pass),
      ...(this.#reportsRollouts ? this.#findRollout(pass) : []),
    ];
    return changes.map(({ event, summary, details }) => ({
      event,
      stack: name,
      commit: event === "commit-rejected" ? tip : revision,
      summary,
      details: limitDetails(details),
    }));
  }

  #findRollout({ previous, status }: Pass): readonly Change[] {
    if (previous.inSync) this.#rolledOutRevision = previous.revision;
    if (!status.inSync || status.revision === this.#rolledOutRevision || isStackOff(status)) {
      return [];
    }
    const summary = `rolled out commit ${shortCommit(status.revision)}`;
    return [{ event: "rolled-out", summary, details: [] }];
  }

  #findStalls({ previous, status }: Pass): readonly Change[] {
    if (status.inSync || status.revision !== previous.revision) this.#reportedStalls.clear();
    if (status.inSync) return [];
    // The new and the old statuses of the objects that changed.
    const { changed, replaced } = findChangedObjects(previous, status);
    for (const { id, phase } of replaced) {
      if (phase === "Stalled") this.#reportedStalls.add(id);
      if (phase === "Ready") this.#reportedStalls.delete(id);
    }
    const details = changed
      .filter(({ id, phase }) => phase === "Stalled" && !this.#reportedStalls.has(id))
      .map(({ id, cause }) => (cause === undefined ? id : `${id}: ${explainCause(cause)}`));
    const summary = `${countText(details.length, "object")} stalled at commit ${shortCommit(status.revision)}`;
    return details.length === 0 ? [] : [{ event: "stalled", summary, details }];
  }
}

function findRejection({ previous, status }: Pass): readonly Change[] {
  const isAlreadyReported = previous.problems.length > 0 && previous.tip === status.tip;
  if (status.problems.length === 0 || isAlreadyReported) return [];
  const summary = `rejected commit ${shortCommit(status.tip)}`;
  return [
    { event: "commit-rejected", summary, details: status.problems.map(describeValidationError) },
  ];
}

/** The rejected declarations. They produce no stack that could report them. */
function findRejectedDeclarations({ previous, status }: Pass): readonly Change[] {
  const reported = new Set(previous.children?.rejected.map(({ what }) => what));
  const details = (status.children?.rejected ?? [])
    .filter(({ what }) => !reported.has(what))
    .map(describeValidationError);
  const summary = `rejected ${countText(details.length, "declaration")} of commit ${shortCommit(status.tip)}`;
  return details.length === 0 ? [] : [{ event: "commit-rejected", summary, details }];
}

/**
 * The notification for new drift, except ownership-only drift (`coowned`, `legacy`). It omits
 * values, because a chat channel has more readers than the drift report.
 */
function findDrift({ drift, status }: Pass): readonly Change[] {
  const contested = contestedFields(status);
  const details = drift
    .filter((each) => each.action !== "ignored" && !["coowned", "legacy"].includes(each.class))
    .filter(({ id, path }) => !contested.has(`${id} ${path}`) && !contested.has(`${id} `))
    .map((each) => `${each.id}: ${explainEdit(each)} (${each.action})`);
  const summary = `drift: ${countText(details.length, "difference")} from Git`;
  return details.length === 0 ? [] : [{ event: "drift", summary, details }];
}

function findFights({ previous, status }: Pass): readonly Change[] {
  const previouslyContested = contestedFields(previous);
  const details = status.fights
    .filter(({ id, path, contested }) => contested && !previouslyContested.has(`${id} ${path}`))
    .map((fight) => `${fight.id}: ${explainFight(fight)}`);
  const summary = `another field manager keeps changing ${countText(details.length, "field")}`;
  return details.length === 0 ? [] : [{ event: "fight", summary, details }];
}

function contestedFields({ fights }: StackStatus): ReadonlySet<string> {
  return new Set(fights.filter((each) => each.contested).map(({ id, path }) => `${id} ${path}`));
}

export function limitDetails(details: readonly string[]): readonly string[] {
  const lines = details.slice(0, DETAILS_MAX).map((each) => {
    const line = escapeInvisibleCharacters(maskCredentials(each));
    return truncate(line, DETAIL_LENGTH_MAX);
  });
  const omitted = details.length - lines.length;
  return omitted === 0 ? lines : [...lines, `and ${omitted} more`];
}
