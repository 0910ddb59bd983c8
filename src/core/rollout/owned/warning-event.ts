import { maskedName } from "../../model/base/masking.ts";
import { escapeInvisibleCharacters } from "../../model/base/text.ts";
import { formatTime, parseTime } from "../../model/base/time.ts";
import { type JsonObject, textAt } from "../../model/object/json.ts";

/**
 * The fields that may hold an Event's time, in order of preference. Which are set depends on the
 * Events API in use.
 */
const TIME_FIELDS = [
  ["series", "lastObservedTime"],
  ["lastTimestamp"],
  ["eventTime"],
  ["metadata", "creationTimestamp"],
];

/**
 * Quotes an object's latest Warning Event, or returns the empty string. The text is untrusted, so
 * it is masked, shortened and kept on one line.
 *
 * @param agentNames The names under which Lockstep records Events. Those Events are skipped.
 */
export function quoteLastWarning(
  events: readonly JsonObject[],
  agentNames: readonly string[],
): string {
  const lastWarning = events
    .filter((each) => textAt(each, "type") === "Warning" && !agentNames.includes(reporterOf(each)))
    .toSorted((a, b) => timeOf(a) - timeOf(b))
    .at(-1);
  if (lastWarning === undefined) return "";
  const text = [textAt(lastWarning, "reason"), textAt(lastWarning, "message")]
    .filter(Boolean)
    .join(": ");
  return `last Warning Event (${formatTime(timeOf(lastWarning))}): ${escapeInvisibleCharacters(maskedName(text))}`;
}

function reporterOf(event: JsonObject): string {
  return textAt(event, "reportingComponent") || (textAt(event, "source", "component") ?? "");
}

function timeOf(event: JsonObject): number {
  const times = TIME_FIELDS.map((path) => parseTime(textAt(event, ...path) ?? ""));
  return times.find((each) => each !== undefined) ?? 0;
}
