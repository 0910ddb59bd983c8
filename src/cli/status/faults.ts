import type { StackStatus } from "../../core/documents/status-document.ts";
import { describeProblem, describeRefusal } from "../../core/messages/errors.ts";
import { type Naming, nameObjects } from "../../core/messages/objects.ts";
import type { Line, Tone } from "../terminal/line.ts";

/** What is wrong with the stack and what was refused, one line each. */
export function listFaults(stack: StackStatus): readonly Line[] {
  const name = nameObjects(stack);
  return [
    ...listErrors(stack),
    ...stack.cycles.map((each) => findingLine("cycle", cycleText(each, name), "bad")),
  ];
}

export function listErrors(stack: Pick<StackStatus, "refusals" | "problems">): readonly Line[] {
  return [
    ...stack.refusals.map((each) => findingLine("error", describeRefusal(each), "bad")),
    ...stack.problems.map((each) => findingLine("invalid", describeProblem(each), "bad")),
  ];
}

function cycleText(ids: readonly string[], name: Naming): string {
  return [...ids, ...ids.slice(0, 1)].map(name).join(" → ");
}

/** A labelled line below the sentence about a stack. */
export function findingLine(label: string, text: string, tone: Tone): Line {
  return ["  ", { text: label, tone }, `: ${text}`];
}
