import {
  type IncidentNote,
  listIncidentNotes,
  type NoteParts,
} from "../../core/report/messages/incidents.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import type { Advice } from "../../core/report/steps/advice.ts";
import { findNextStep } from "../../core/report/steps/next-step.ts";
import type { ObjectStatus, StackStatus } from "../../core/state/status/status-document.ts";
import {
  hasSkippedChange,
  isOpenDrift,
  isSettled,
} from "../../core/state/status/status-predicates.ts";
import { triageOne } from "../../core/state/verdict/triage.ts";
import { elementId, labelledItem } from "../html/elements.ts";
import type { ElementContent, PageNode } from "../html/node.ts";
import { sentence } from "../html/sentence.ts";
import { html } from "../html/tags.ts";
import { findResumedRollback, renderEndButton, renderStep } from "./actions.ts";
import { linkCommits, pullRequestLink } from "./forge-links.ts";
import { stackLink } from "./route.ts";

const LABELS: Readonly<Record<IncidentNote["label"], string>> = {
  rollback: "Rollback",
  window: "Window",
  "hot-fix": "Hot-fix",
  revert: "Revert",
  hook: "Hook",
  cause: "Cause",
  action: "Action",
};

/** The notes and the next step that the stack would have with only this object. */
export function renderObjectIncidents(
  stack: PageStack,
  object: ObjectStatus,
  stacks: readonly PageStack[],
): PageNode | undefined {
  const { drift, faults = [], fights, hotfixes = [], onFailure, ...rest } = stack.status;
  function isOwn({ id }: { readonly id: string }): boolean {
    return id === object.id;
  }
  const status = {
    ...rest,
    ...(onFailure && object.phase === "Stalled" && { onFailure }),
    objects: [object],
    orphans: [],
    drift: drift.filter(isOwn),
    faults: faults.filter(isOwn),
    fights: fights.filter(isOwn),
    hotfixes: hotfixes.filter(isOwn),
  };
  const hasStep = !isSettled(object) || hasSkippedChange(object) || status.drift.some(isOpenDrift);
  const step = hasStep ? findNextStep(triageOne({ ...stack, status }, stacks)) : undefined;
  return renderIncidents(stack, step, status);
}

/**
 * The notes on the stack's rollback, deployment window, hot-fixes, revert pull request and hooks,
 * and then the next step.
 *
 * @param part The part of its status that the notes are about.
 */
export function renderIncidents(
  stack: PageStack,
  step: Advice | undefined,
  part: StackStatus = stack.status,
): PageNode | undefined {
  const notes = listIncidentNotes(part);
  if (notes.length === 0 && step === undefined) return undefined;
  return html.ul(
    { id: elementId("incidents", part.name), class: "incidents" },
    notes.map((each) => renderNote(each, stack)),
    step &&
      labelledItem(
        "Next step",
        sentence(renderParts(step.parts, stack)),
        step.actions?.map((each) => renderStep(stack, each)),
      ),
  );
}

function renderNote(
  { label, object, parts, pullRequest, step }: IncidentNote,
  stack: PageStack,
): PageNode {
  // The stack's own button ends a rollback that it has stored, so its parent does not have to be resumed.
  const hasOwnButton = label === "rollback" && findResumedRollback(stack) !== undefined;
  return labelledItem(
    LABELS[label],
    sentence(renderParts(parts, stack), pullRequest && pullRequestLink(pullRequest)),
    step && !hasOwnButton && renderStep(stack, step),
    object !== undefined && renderEndButton(stack, object),
  );
}

/** @param hasButtons Without them, as without a login, a command is the only way. */
export function renderParts(
  parts: NoteParts,
  { status, verbs }: PageStack,
  hasButtons = verbs !== undefined,
): ElementContent {
  return parts.map((part) => {
    if (typeof part === "string") return linkCommits(part, status);
    if ("stack" in part) return stackLink(part.stack);
    const words = hasButtons ? part.words : undefined;
    return words ?? [part.lead, html.code(part.code)];
  });
}
