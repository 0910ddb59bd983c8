import { countText, listText } from "../../model/base/text.ts";
import type { Need } from "../../state/verdict/concerns.ts";
import type { Triaged } from "../../state/verdict/triage.ts";
import { listIncidentNotes, noteText } from "./incidents.ts";
import { describeStack } from "./overview.ts";

const VICTIM_NAMES_MAX = 12;

/** Each follows a count, or heads a list. */
export const NEED_NAMES: Readonly<Record<Need, string>> = {
  "needs-person": "in need of a person",
  affected: "affected by another stack",
  automatic: "handled automatically",
  "left-alone": "left alone on purpose",
  "in-sync": "in sync",
};

/** What a list says is wrong with a stack, and then what is known of the cause. */
export function explainTriaged(triaged: Triaged): readonly string[] {
  const { status } = triaged.stack;
  const { cause, state } = describeStack(triaged.stack);
  const isBlind = cause !== "" && status.notEnforcing !== undefined;
  // The next step says whether a person is needed.
  const faults = (status.faults ?? []).map((each) => {
    const { needsPerson: _, ...fault } = each;
    return fault;
  });
  const notes = listIncidentNotes({ ...status, faults }).filter(({ label }) => label === "cause");
  return [isBlind ? `not syncing: ${cause}` : cause || state, ...notes.map(noteText)];
}

/** `affects 2 other stacks: cart, web`. */
export function describeVictims(victims: readonly Triaged[]): string {
  const names = victims.map(({ stack }) => stack.status.name);
  return `affects ${countText(names.length, "other stack")}: ${listText(names, VICTIM_NAMES_MAX)}`;
}
