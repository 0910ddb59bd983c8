import { findConfirmation } from "../../core/report/documents/actions.ts";
import { type IncidentNote, listIncidentNotes } from "../../core/report/messages/incidents.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { elementId, labelledItem } from "../html/elements.ts";
import type { PageNode } from "../html/node.ts";
import { html } from "../html/tags.ts";
import { renderEndButton, renderStep } from "./actions.ts";
import { pullRequestLink } from "./forge-links.ts";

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
 * Renders notes on the stack's rollback, deployment window, hot-fixes, revert pull request and
 * hooks, and on what to do after a stall.
 */
export function renderIncidents(stack: PageStack): PageNode | undefined {
  const { status } = stack;
  const notes = [
    ...listIncidentNotes(status),
    ...noteConfirmation(stack),
    ...noteSuspendedAncestor(stack),
  ];
  if (notes.length === 0) return undefined;
  return html.ul(
    { id: elementId("incidents", status.name), class: "incidents" },
    notes.map((each) => renderNote(each, stack)),
  );
}

/** The command is in the status already, beside the orphan or the error. */
function noteConfirmation({ status, verbs }: PageStack): readonly IncidentNote[] {
  const { kind } = findConfirmation(status) ?? {};
  if (kind === undefined || verbs === undefined) return [];
  const subject = kind === "prune" ? "a prune" : "a reset to an older commit";
  const step = { verb: "confirm", stack: status.name } as const;
  return [{ label: "next", parts: [`${subject} waits for a confirmation`], step }];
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
    if (typeof part === "string") return part;
    // Without a login there are no buttons, so the command is the only way.
    const words = stack.verbs === undefined ? undefined : part.words;
    return words ?? [part.lead, html.code(part.code)];
  });
  const link = pullRequest && pullRequestLink(pullRequest);
  return labelledItem(
    LABELS[label],
    text,
    link,
    step && renderStep(stack, step),
    object !== undefined && renderEndButton(stack, object),
  );
}
