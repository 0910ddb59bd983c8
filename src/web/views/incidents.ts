import { shortCommit } from "../../core/model/base/text.ts";
import { findConfirmation } from "../../core/report/documents/actions.ts";
import type { ObjectStatus, StackStatus } from "../../core/report/documents/status-document.ts";
import {
  findWaitingCommit,
  isFixHeldByWindow,
  nameAwaitedFix,
} from "../../core/report/messages/awaited-fix.ts";
import { type IncidentNote, listIncidentNotes } from "../../core/report/messages/incidents.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { elementId, labelledItem } from "../html/elements.ts";
import type { PageNode } from "../html/node.ts";
import { sentence } from "../html/sentence.ts";
import { html } from "../html/tags.ts";
import { findResumedRollback, renderEndButton, renderStep } from "./actions.ts";
import { linkCommits, pullRequestLink } from "./forge-links.ts";

const LABELS: Readonly<Record<IncidentNote["label"], string>> = {
  rollback: "Rollback",
  window: "Window",
  "hot-fix": "Hot-fix",
  revert: "Revert",
  hook: "Hook",
  cause: "Cause",
  next: "Next step",
  action: "Action",
};

/**
 * The notes on the stack's rollback, deployment window, hot-fixes, revert pull request and hooks,
 * and on what to do next.
 *
 * @param part The part of its status that the notes are about.
 */
export function listNotes(
  stack: PageStack,
  part: StackStatus = stack.status,
): readonly IncidentNote[] {
  const notes = listIncidentNotes(part).flatMap((note) => splitRollbackNote(note, stack));
  return [...withConfirmation(notes, part, stack), ...noteSuspendedAncestor(stack)];
}

/** The notes that the stack would have with only this object. */
export function listObjectNotes(stack: PageStack, object: ObjectStatus): readonly IncidentNote[] {
  const { drift, faults = [], fights, hotfixes = [], onFailure, ...rest } = stack.status;
  function isOwn({ id }: { readonly id: string }): boolean {
    return id === object.id;
  }
  return listNotes(stack, {
    ...rest,
    ...(onFailure && object.phase === "Stalled" && { onFailure }),
    objects: [object],
    orphans: [],
    drift: drift.filter(isOwn),
    faults: faults.filter(isOwn),
    fights: fights.filter(isOwn),
    hotfixes: hotfixes.filter(isOwn),
  });
}

/** After a rollback, the next step is a fix. The button that deploys the bad commit again stays apart. */
function splitRollbackNote(note: IncidentNote, stack: PageStack): readonly IncidentNote[] {
  const { step, ...withoutStep } = note;
  if (step?.verb !== "resume" || step.stack !== stack.status.name || !stack.verbs) return [note];
  const rollback = findResumedRollback(stack);
  if (rollback === undefined) return [withoutStep];
  const { automatic, from, fromChange = from, reason, since } = rollback;
  const origin = `${automatic ? "started automatically" : "requested"} at ${since}`;
  const waiting = findWaitingCommit(stack.status);
  const advice = isFixHeldByWindow(stack.status)
    ? "the held change ends the rollback when the window opens. If it is not a fix, push one"
    : `push a fix for ${shortCommit(fromChange)}. The rollback ends when Git changes ${nameAwaitedFix(stack.status)}${waiting ? `. Commit ${shortCommit(waiting)} waits until then` : ""}`;
  return [
    { label: "rollback", parts: [origin, reason && ` (${reason})`] },
    { label: "next", parts: [advice] },
  ];
}

export function renderIncidents(
  stack: PageStack,
  notes: readonly IncidentNote[],
): PageNode | undefined {
  const { status } = stack;
  if (notes.length === 0) return undefined;
  return html.ul(
    { id: elementId("incidents", status.name), class: "incidents" },
    notes.map((each) => renderNote(each, stack)),
  );
}

const CONFIRMATIONS = {
  prune: "To accept the loss, confirm the prune",
  reset: "To deploy the older commit, confirm the reset",
} as const;

/** It joins a next step that has no button. The command is in the status already, beside the orphan or the error. */
function withConfirmation(
  notes: readonly IncidentNote[],
  status: StackStatus,
  { verbs }: PageStack,
): readonly IncidentNote[] {
  const { kind } = findConfirmation(status) ?? {};
  if (kind === undefined || verbs === undefined) return notes;
  const advice = notes.findLast(({ label, step }) => label === "next" && step === undefined);
  const parts = [...(advice ? [...advice.parts, ". "] : []), CONFIRMATIONS[kind]];
  const step = { verb: "confirm", stack: status.name } as const;
  return [...notes.filter((each) => each !== advice), { label: "next", parts, step }];
}

function noteSuspendedAncestor({ status }: PageStack): readonly IncidentNote[] {
  const { inheritedFrom: stack } = status.suspended ?? {};
  if (stack === undefined) return [];
  const parts = ["ask the team of the suspended stack above to resume it"];
  return [{ label: "next", parts, step: { verb: "resume", stack } }];
}

function renderNote(
  { label, object, parts, pullRequest, step }: IncidentNote,
  stack: PageStack,
): PageNode {
  const text = parts.map((part) => {
    if (typeof part === "string") return linkCommits(part, stack.status);
    // Without a login there are no buttons, so the command is the only way.
    const words = stack.verbs === undefined ? undefined : part.words;
    return words ?? [part.lead, html.code(part.code)];
  });
  const link = pullRequest && pullRequestLink(pullRequest);
  return labelledItem(
    LABELS[label],
    sentence(text, link),
    step && renderStep(stack, step),
    object !== undefined && renderEndButton(stack, object),
  );
}
