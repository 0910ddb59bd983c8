import { capitalize } from "../../model/base/sentences.ts";
import type { NoteParts, StepAction } from "../messages/incidents.ts";

/** What to do about a stack, or what happens without anyone. */
export interface Advice {
  readonly parts: NoteParts;
  /** The commands in `parts`, for which the page has buttons. */
  readonly actions?: readonly StepAction[];
}

/** A command that a page with buttons leaves out. */
export function withCommand(code: string): NoteParts[number] {
  return { lead: " with ", code, words: "" };
}

/** Makes a sentence of each piece. Each starts with our own words. */
export function joinAdvice(pieces: readonly (Advice | undefined)[]): Advice | undefined {
  const found = pieces.filter((each) => each !== undefined);
  if (found.length === 0) return undefined;
  return {
    parts: found.flatMap(({ parts }, index) =>
      index === 0
        ? parts
        : [". ", ...parts.map((part, at) => (at === 0 ? startSentence(part) : part))],
    ),
    actions: found.flatMap(({ actions = [] }) => actions),
  };
}

function startSentence(part: NoteParts[number]): NoteParts[number] {
  if (typeof part === "string") return capitalize(part);
  if ("stack" in part) return part;
  const { code, lead = "", words } = part;
  return { code, lead: capitalize(lead), ...(words !== undefined && { words: capitalize(words) }) };
}
