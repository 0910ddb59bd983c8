import { capitalize } from "../../core/model/base/sentences.ts";
import { countText } from "../../core/model/base/text.ts";
import type { PassRecord, PassStepRecord } from "../../core/report/page-document.ts";
import { ago, elementId, entryDetails, entryElement, scrollRegion } from "../html/elements.ts";
import type { IconStyle } from "../html/icon.ts";
import type { ElementContent, PageNode } from "../html/node.ts";
import { html } from "../html/tags.ts";
import { commitLink } from "./forge-links.ts";
import { objectLink, type StackContext } from "./stack-context.ts";

/** The most steps (actions on one object) that are listed for one pass. */
const STEPS_MAX = 20;

/** Renders the history of passes, newest first. */
export function renderPasses(context: StackContext): PageNode | undefined {
  const { passes, status } = context.stack;
  if (passes.length === 0) return undefined;
  const headingId = elementId("passes", status.name);
  const entries = passes.map((each) => renderPass(each, context));
  return html.section(
    { id: `${headingId}-section`, class: "passes" },
    html.h3({ id: headingId }, "Passes"),
    scrollRegion(
      { id: `${headingId}-list`, class: "pass-scroll" },
      `Passes of ${status.name}, newest first`,
      html.ol({ class: "pass-list" }, entries),
    ),
  );
}

function renderPass(pass: PassRecord, context: StackContext): PageNode {
  const { at, durationMs, revision, quietPasses, steps, counts, inSync } = pass;
  const passes = quietPasses === 1 ? "1 pass" : `${quietPasses} passes`;
  return entryElement(
    { id: elementId("pass", context.stack.status.name, at), ...styleOf(pass) },
    html.p(countsText(counts, inSync)),
    entryDetails(
      html.span(ago(at)),
      commitLink(revision),
      html.span(`took ${elapsedText(durationMs)}`),
      // `quietPasses` counts the later passes that wrote nothing and found nothing new.
      quietPasses !== 0 && html.span(`then ${passes} without changes`),
    ),
    steps.length > 0 && renderSteps(steps, context),
  );
}

function styleOf({ counts, inSync }: PassRecord): IconStyle {
  if (counts.refused > 0) return { iconName: "alert", tone: "bad" };
  if (inSync) return { iconName: "ready", tone: "good" };
  if (counts.held > 0) return { iconName: "pause", tone: "held" };
  return { iconName: "rolling", tone: "moving" };
}

function countsText(counts: PassRecord["counts"], inSync: boolean): string {
  const parts = [
    [counts.applied, "applied"],
    [counts.reverted, "reverted"],
    [counts.refused, "failed"],
    [counts.held, "held"],
  ] as const;
  const countTexts = parts.flatMap(([count, word]) => (count === 0 ? [] : [`${count} ${word}`]));
  const words = inSync ? [...countTexts, "in sync"] : countTexts;
  return words.length === 0 ? "Nothing written" : capitalize(words.join(", "));
}

function renderSteps(steps: readonly PassStepRecord[], context: StackContext): ElementContent {
  const omittedCount = steps.length - STEPS_MAX;
  return html.details(
    html.summary(countText(steps.length, "object")),
    html.ul(
      { class: "steps" },
      steps
        .slice(0, STEPS_MAX)
        .map(({ id, done }) => html.li(objectLink(context, id), ` ${STEP_TEXTS[done]}`)),
      omittedCount > 0 && html.li(`and ${omittedCount} more`),
    ),
  );
}

/** The text for each action that a pass can record for an object. */
const STEP_TEXTS: Readonly<Record<PassStepRecord["done"], string>> = {
  created: "created",
  changed: "changed",
  reverted: "reverted",
  answered: "revert request processed",
  released: "fields left to its autoscaler or an ignore rule",
  restarted: "restarted because a Secret or ConfigMap changed",
  noted: "Secret and ConfigMap digests recorded",
  deleted: "deletion requested",
  conflicted: "conflicted with a concurrent write",
  refused: "failed",
};

function elapsedText(durationMs: number): string {
  return durationMs < 1000 ? `${Math.round(durationMs)} ms` : `${(durationMs / 1000).toFixed(1)} s`;
}
