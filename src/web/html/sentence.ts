import { asSentence, capitalize } from "../../core/model/base/sentences.ts";
import { inPieces } from "./diff.ts";
import { relativeTime, utcText } from "./elements.ts";
import type { ElementContent, PageNode } from "./node.ts";

/** A time as messages write it: RFC 3339, or `2026-03-02 08:00 UTC`. */
const TIME = /((?:\bat |(?<=\b(?:until|since) ))\d{4}-\d\d-\d\d[T ][\d:.]{5,18}(?:Z| UTC))/;

/** The remedy comes last, so a message up to this length is not cut. */
const UNCUT_LENGTH_MAX = 1_000;

/** A message that the terminal shares, with a capital, a full stop and relative times. */
export function sentence(...content: readonly ElementContent[]): ElementContent {
  const parts = content.flatMap(flatten);
  const last = parts.at(-1);
  const needsStop =
    typeof last === "string" ? asSentence(last).length > last.length : last?.tag === "a";
  return [
    parts.map((part, index) =>
      typeof part === "string" ? withRelativeTimes(index === 0 ? capitalize(part) : part) : part,
    ),
    needsStop && ".",
  ];
}

/** A message as it is, with the cause or remedy at its end. */
export function uncut(text: string): ElementContent {
  return text === "" || text.length > UNCUT_LENGTH_MAX ? text : inPieces(text);
}

function flatten(content: ElementContent): readonly (string | PageNode)[] {
  if (content === undefined || content === false || content === "") return [];
  return typeof content === "string" || "tag" in content ? [content] : content.flatMap(flatten);
}

/** After "until" or "since", the time itself stays too, because "until in 2h" is no English. */
function withRelativeTimes(text: string): ElementContent {
  return text.split(TIME).map((part, index) => {
    if (index % 2 === 0) return uncut(part);
    const atMs = Date.parse(part.replace("at ", ""));
    if (Number.isNaN(atMs)) return part;
    if (part.startsWith("at ")) return relativeTime(atMs);
    return [utcText(atMs).replace(/:\d\d UTC/, " UTC"), " (", relativeTime(atMs), ")"];
  });
}
