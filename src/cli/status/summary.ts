import type { ObjectStatus, StackStatus } from "../../core/report/documents/status-document.ts";
import { describeApiError, describeValidationError } from "../../core/report/messages/errors.ts";
import { nameObjects, type ObjectNamer } from "../../core/report/messages/objects.ts";
import { describeState } from "../../core/report/messages/stack-state.ts";
import type { Line } from "../terminal/line.ts";
import type { Tone } from "../terminal/palette.ts";

/** The state of a stack in one sentence, with the most severe finding first. */
export function summarizeStack(stack: StackStatus): Line {
  return [{ text: stack.name, tone: "strong" }, ": ", describeState(stack)];
}

/**
 * Shortens each object's cause to its error code if the stack's list of API errors (`refusals`)
 * already has the full message.
 */
export function withoutRepeatedErrors(stack: StackStatus): StackStatus {
  const listedErrors = new Set(stack.refusals.map(({ id, code }) => JSON.stringify([id, code])));
  if (listedErrors.size === 0) return stack;
  function shorten(object: ObjectStatus): ObjectStatus {
    const { cause, id } = object;
    if (cause === undefined || !listedErrors.has(JSON.stringify([id, cause.reason]))) return object;
    return { ...object, cause: { ...cause, reason: `failed (${cause.reason})`, message: "" } };
  }
  return { ...stack, objects: stack.objects.map(shorten) };
}

/** The stack's API errors, validation errors and dependency cycles, one line each. */
export function listErrorsAndCycles(stack: StackStatus): readonly Line[] {
  const name = nameObjects(stack);
  return [
    ...listErrors(stack),
    ...stack.cycles.map((each) => findingLine("cycle", cycleText(each, name), "bad")),
  ];
}

export function listErrors(stack: Pick<StackStatus, "refusals" | "problems">): readonly Line[] {
  return [
    ...stack.refusals.map((each) => findingLine("error", describeApiError(each), "bad")),
    ...stack.problems.map((each) => findingLine("invalid", describeValidationError(each), "bad")),
  ];
}

function cycleText(ids: readonly string[], name: ObjectNamer): string {
  return [...ids, ...ids.slice(0, 1)].map(name).join(" → ");
}

/** A labelled line below a stack's summary. */
export function findingLine(label: string, text: string, tone: Tone): Line {
  return ["  ", { text: label, tone }, `: ${text}`];
}
