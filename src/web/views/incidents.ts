import { type IncidentNote, listIncidentNotes } from "../../core/report/messages/incidents.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { elementId } from "../html/elements.ts";
import { element, joinWithSpaces, type PageNode } from "../html/node.ts";
import { pullRequestLink } from "./forge-links.ts";

const LABELS: Readonly<Record<IncidentNote["label"], string>> = {
  rollback: "Rollback",
  window: "Window",
  "hot-fix": "Hot-fix",
  revert: "Revert",
  hook: "Hook",
  next: "Next step",
  action: "Action",
};

/**
 * Renders notes on the stack's rollback, deployment window, hot-fixes, revert pull request and
 * hooks, and on what to do after a stall.
 */
export function renderIncidents({ status }: PageStack): PageNode | undefined {
  const notes = listIncidentNotes(status);
  if (notes.length === 0) return undefined;
  return element(
    "ul",
    { id: elementId("incidents", status.name), class: "incidents" },
    notes.map((note) => renderNote(note)),
  );
}

function renderNote({ label, parts, pullRequest }: IncidentNote): PageNode {
  const text = element(
    "span",
    {},
    parts.map((part) => (typeof part === "string" ? part : element("code", {}, part.code))),
    pullRequest && pullRequestLink(pullRequest),
  );
  return element("li", {}, joinWithSpaces(element("strong", {}, LABELS[label]), text));
}
