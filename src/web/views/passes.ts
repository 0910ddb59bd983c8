import { countText } from "../../core/model/base/text.ts";
import type { PassRecord, PassStepRecord } from "../../core/report/page-document.ts";
import { elementId, entryDetails, entryElement, timeElement } from "../html/elements.ts";
import type { IconName } from "../html/icon.ts";
import { type ElementContent, element, type PageNode } from "../html/node.ts";
import { commitLink } from "./forge-links.ts";
import { objectLink, type StackContext } from "./stack-context.ts";

/** The most steps (actions on one object) that are listed for one pass. */
const STEPS_MAX = 20;

/** Renders the history of passes, newest first. */
export function renderPasses(context: StackContext): PageNode | undefined {
  const { passes, status } = context.stack;
  if (passes.length === 0) return undefined;
  const headingId = elementId("passes", status.name);
  return element(
    "section",
    { id: `${headingId}-section`, class: "passes" },
    element("h3", { id: headingId }, "Passes"),
    element(
      "div",
      {
        id: `${headingId}-list`,
        class: "pass-scroll",
        role: "region",
        tabindex: "0",
        "aria-label": `Passes of ${status.name}, newest first`,
      },
      element(
        "ol",
        { class: "pass-list" },
        passes.map((each) => renderPass(each, context)),
      ),
    ),
  );
}

function renderPass(pass: PassRecord, context: StackContext): PageNode {
  const { at, durationMs, revision, quietPasses, steps, counts, inSync } = pass;
  const tone = toneOf(pass);
  return entryElement(
    { id: elementId("pass", context.stack.status.name, at), iconName: ICONS[tone], tone },
    element("p", {}, countsText(counts, inSync)),
    entryDetails(
      element("span", {}, timeElement(at), " ago"),
      commitLink(context.stack, revision),
      element("span", {}, `took ${elapsedText(durationMs)}`),
      // `quietPasses` counts the later passes that wrote nothing and found nothing new.
      quietPasses === 0
        ? undefined
        : element("span", {}, `then ${passCountText(quietPasses)} without changes`),
    ),
    steps.length === 0 ? undefined : renderSteps(steps, context),
  );
}

/** The colour of a pass: failed (`bad`), in sync (`good`), held or in progress (`moving`). */
type PassTone = "bad" | "good" | "held" | "moving";

const ICONS: Readonly<Record<PassTone, IconName>> = {
  bad: "alert",
  good: "ready",
  held: "pause",
  moving: "rolling",
};

function toneOf({ counts, inSync }: PassRecord): PassTone {
  if (counts.refused > 0) return "bad";
  if (inSync) return "good";
  return counts.held > 0 ? "held" : "moving";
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
  return words.length === 0 ? "nothing written" : words.join(", ");
}

function renderSteps(steps: readonly PassStepRecord[], context: StackContext): ElementContent {
  const omittedCount = steps.length - STEPS_MAX;
  return element(
    "details",
    {},
    element("summary", {}, countText(steps.length, "object")),
    element(
      "ul",
      { class: "steps" },
      steps
        .slice(0, STEPS_MAX)
        .map(({ id, done }) => element("li", {}, objectLink(context, id), ` ${STEP_TEXTS[done]}`)),
      omittedCount <= 0 ? undefined : element("li", {}, `and ${omittedCount} more`),
    ),
  );
}

/** The text for each action that a pass can record for an object. */
const STEP_TEXTS: Readonly<Record<PassStepRecord["done"], string>> = {
  created: "created",
  changed: "changed",
  reverted: "reverted",
  answered: "revert request processed",
  released: "fields released to its autoscaler or an ignore rule",
  restarted: "restarted because a Secret or ConfigMap changed",
  noted: "Secret and ConfigMap digests recorded",
  deleted: "deleted",
  conflicted: "conflicted with a concurrent write",
  refused: "failed",
};

function elapsedText(durationMs: number): string {
  return durationMs < 1000 ? `${Math.round(durationMs)} ms` : `${(durationMs / 1000).toFixed(1)} s`;
}

function passCountText(quietPasses: number): string {
  return quietPasses === 1 ? "1 pass" : `${quietPasses} passes`;
}
