import {
  type PlanBlock,
  type PlanStep,
  UNNUMBERED_STEPS,
  type Verb,
} from "../../core/report/diff/plan-blocks.ts";
import { type Line, paintLine, paintLines, printable } from "../terminal/line.ts";
import { type Palette, PLAIN, type Tone } from "../terminal/palette.ts";

/** A plan before the terminal or the page draws it. */
export type PlanParts = readonly (Line | PlanStep)[];

const TONES: Readonly<Record<Verb, Tone>> = {
  create: "good",
  change: "good",
  restart: "good",
  delete: "bad",
  recreate: "bad",
  "take over": "wait",
  revert: "wait",
  release: "wait",
  acknowledge: "wait",
  leave: "faint",
  skip: "faint",
};

export function paintPlan(parts: PlanParts, palette: Palette): string {
  return paintLines(
    parts.flatMap((part) => ("step" in part ? listStep(part) : [part])),
    palette,
  );
}

function listStep({ step, entries }: PlanStep): readonly Line[] {
  const marker = typeof step === "number" ? `${step}.` : "";
  const lines = entries.flatMap(({ verb = "skip", text, notes, diff }, index): Line[] => [
    [`${(index === 0 ? marker : "").padStart(4)} `, { text: verb, tone: TONES[verb] }, ` ${text}`],
    ...notes.map((note) => ["       ", note]),
    ...diff.map(
      (line): Line => [
        "       ",
        line.startsWith(" ") ? line : { text: line, tone: line.startsWith("+") ? "good" : "bad" },
      ],
    ),
  ]);
  if (typeof step === "number") return lines;
  return [
    ["  ", { text: UNNUMBERED_STEPS[step], tone: step === "held" ? "wait" : "faint" }],
    ...lines,
  ];
}

/** The plan for the page, and its text for programs. */
export function describePlan(parts: PlanParts): { message: string; blocks: readonly PlanBlock[] } {
  return { message: paintPlan(parts, PLAIN), blocks: parts.map(toBlock) };
}

function toBlock(part: PlanParts[number]): PlanBlock {
  if ("step" in part) {
    const entries = part.entries.map(({ text, notes, diff, ...rest }) => ({
      ...rest,
      text: printable(text),
      notes: notes.map(printable),
      diff: diff.map(printable),
    }));
    return { ...part, entries };
  }
  const spans = part.filter((each) => typeof each !== "string");
  const stack = spans.find(({ role }) => role === "stack")?.text;
  const line = paintLine(part, PLAIN).slice(stack === undefined ? 0 : stack.length + 2);
  const text = line.trimStart();
  const isWarning = spans.some(({ role }) => role === "warning");
  return { stack, text, depth: Math.ceil((line.length - text.length) / 2), isWarning };
}

export function warningLine(text: string): Line {
  return [{ text: "warning", tone: "wait", role: "warning" }, `: ${text}`];
}
