import { type IncidentNote, listIncidentNotes } from "../../core/report/messages/incidents.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { elementId, labelledItem } from "../html/elements.ts";
import type { PageNode } from "../html/node.ts";
import { html } from "../html/tags.ts";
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
  return html.ul(
    { id: elementId("incidents", status.name), class: "incidents" },
    notes.map(renderNote),
  );
}

function renderNote({ label, parts, pullRequest }: IncidentNote): PageNode {
  const text = parts.map((part) => (typeof part === "string" ? part : html.code(part.code)));
  return labelledItem(LABELS[label], text, pullRequest && pullRequestLink(pullRequest));
}
