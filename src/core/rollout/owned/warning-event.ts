import { maskedName } from "../../model/base/masking.ts";
import { escapeInvisibleCharacters } from "../../model/base/text.ts";
import { formatTime, parseTime, timeText } from "../../model/base/time.ts";
import { type JsonObject, textAt } from "../../model/object/json.ts";
import { withoutPodId } from "../pods/containers.ts";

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

/** A Warning Event. If Events cannot be listed, `message` says so and the other fields are empty. */
export interface WarningEvent {
  readonly reason: string;
  /** It may quote the output of a probe or hook, so it must not reach a forge or a receiver. */
  readonly message: string;
  /** RFC 3339. */
  readonly at: string;
}

/**
 * Lists Warning Events, newest first. The text is untrusted, so it is masked, shortened and kept on
 * one line.
 *
 * @param agentNames The names under which Lockstep records Events. Those Events are skipped.
 */
export function listWarnings(
  events: readonly JsonObject[],
  agentNames: readonly string[],
): readonly WarningEvent[] {
  return events
    .filter((each) => textAt(each, "type") === "Warning" && !agentNames.includes(reporterOf(each)))
    .toSorted((a, b) => timeOf(a) - timeOf(b))
    .toReversed()
    .map((each) => {
      const [reason = "", message = ""] = ["reason", "message"].map((key) =>
        escapeInvisibleCharacters(maskedName(withoutPodId(textAt(each, key)?.trim() ?? ""))),
      );
      return { reason, message, at: formatTime(timeOf(each)) };
    });
}

/** The kubelet's reason and message when it kills a container, or the runtime cannot start it. */
const RESTART_CAUSE =
  /^(?:Unhealthy (?:Liveness|Startup) probe failed|FailedPostStartHook |Failed Error: failed to (?:create|start) container)/;

/**
 * The newest Event, or in a crash loop the newest that says why the container restarts. A back-off
 * and a failed readiness probe only follow from that.
 */
export function chooseWarning(newestFirst: readonly WarningEvent[]): WarningEvent | undefined {
  const [newest] = newestFirst;
  const isLooping = newestFirst.find(({ reason }) => reason !== "Unhealthy")?.reason === "BackOff";
  if (!isLooping) return newest;
  return (
    newestFirst.find(({ reason, message }) => RESTART_CAUSE.test(`${reason} ${message}`)) ?? newest
  );
}

export function quoteWarning({ at, reason, message }: WarningEvent): string {
  if (at === "") return message;
  return `last Warning Event at ${timeText(at)}: ${[reason, message].filter(Boolean).join(": ")}`;
}

function reporterOf(event: JsonObject): string {
  return textAt(event, "reportingComponent") || (textAt(event, "source", "component") ?? "");
}

function timeOf(event: JsonObject): number {
  const times = TIME_FIELDS.map((path) => parseTime(textAt(event, ...path) ?? ""));
  return times.find((each) => each !== undefined) ?? 0;
}
