import type { ObjectStatus, StackStatus } from "../../core/documents/status-document.ts";
import { describeState } from "../../core/messages/stack-state.ts";
import type { Line } from "../terminal/line.ts";

/** The state of a stack in one sentence: the worst first. */
export function summarizeStack(stack: StackStatus): Line {
  return [{ text: stack.name, tone: "strong" }, ": ", describeState(stack)];
}

/** The status without what `listFaults` says of an object already: beside the object only the code of its refusal is left. */
export function tellOnce(stack: StackStatus): StackStatus {
  const told = new Set(stack.refusals.map(({ id, code }) => JSON.stringify([id, code])));
  if (told.size === 0) return stack;
  function shorten(object: ObjectStatus): ObjectStatus {
    const { cause, id } = object;
    if (cause === undefined || !told.has(JSON.stringify([id, cause.reason]))) return object;
    return { ...object, cause: { ...cause, reason: `failed (${cause.reason})`, message: "" } };
  }
  return { ...stack, objects: stack.objects.map(shorten) };
}
