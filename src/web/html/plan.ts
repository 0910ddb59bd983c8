import { capitalize } from "../../core/model/base/sentences.ts";
import {
  type PlanBlock,
  type PlanEntry,
  type PlanRemark,
  type PlanStep,
  UNNUMBERED_STEPS,
  type Verb,
} from "../../core/report/diff/plan-blocks.ts";
import { inPieces, renderDiff } from "./diff.ts";
import type { ElementContent, PageNode } from "./node.ts";
import { html } from "./tags.ts";

const VERB_TONES: ReadonlyMap<Verb, string> = new Map([
  ["create", "good"],
  ["change", "moving"],
  ["restart", "moving"],
  ["delete", "bad"],
  ["recreate", "bad"],
  ["leave", "quiet"],
  ["skip", "quiet"],
]);

/** @param stack The page's stack, whose name no line needs to start with. */
export function renderPlanBlocks(blocks: readonly PlanBlock[], stack: string): PageNode {
  const nodes = blocks.map((block, index) => {
    if (!("step" in block)) return renderRemark(block, stack);
    if (typeof block.step !== "number") {
      return html.div(
        { class: "plan-apart", "data-tone": block.step === "held" ? "held" : "quiet" },
        html.h3(capitalize(UNNUMBERED_STEPS[block.step])),
        block.entries.map(renderEntry),
      );
    }
    if (isNumbered(blocks[index - 1])) return undefined;
    const end = blocks.findIndex((each, at) => at > index && !isNumbered(each));
    const steps = blocks.slice(index, end < 0 ? undefined : end).filter(isNumbered);
    return html.ol(
      { class: "plan-steps" },
      steps.map(({ step, entries }) => html.li({ value: String(step) }, entries.map(renderEntry))),
    );
  });
  return html.div({ class: "plan-text" }, nodes);
}

function isNumbered(block: PlanBlock | undefined): block is PlanStep {
  return block !== undefined && "step" in block && typeof block.step === "number";
}

function renderEntry({ verb, text, notes, diff }: PlanEntry): PageNode {
  return html.div(
    { class: "change", "data-tone": (verb && VERB_TONES.get(verb)) ?? "held" },
    html.p(verb && html.strong(capitalize(verb)), inPieces(` ${text}`)),
    notes.map((line) => html.p({ class: "hint" }, inPieces(capitalize(line)))),
    diff.length > 0 && renderDiff(diff),
  );
}

function renderRemark(
  { stack, text, depth = 0, isWarning }: PlanRemark,
  own: string,
): ElementContent {
  if (text === "") return undefined;
  // An id or a name keeps its case.
  const startsWithName = !isWarning && (/^\S+: /.test(text) || text.startsWith(`${own} `));
  const sentence = startsWithName ? text : capitalize(text);
  return html.p(
    { "data-depth": String(Math.min(depth, 2)), "data-tone": isWarning ? "held" : undefined },
    inPieces((stack ?? own) === own ? sentence : `${stack}: ${text}`),
  );
}
