import { type JsonObject, numberAt, textAt } from "../../../../src/core/model/object/json.ts";
import { idOf, resourceVersionOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import { definedOnly } from "../../base/fields.ts";
import { StatusError } from "../../base/status-error.ts";
import { timeOf, timeText } from "../../base/time-text.ts";
import { EVENTS, locationIn } from "../../kinds/model/collections.ts";
import type { ObjectLocation } from "../../store/object-store.ts";
import { type Api, executeWrite, type ObjectWrite } from "./write-executor.ts";
import type { EventText } from "./writes.ts";

/** The component that records an Event. */
interface EventSource {
  /** Such as `deployment-controller`. */
  readonly component: string;
  readonly userAgent: string;
}

export interface EventRecorder {
  /**
   * Creates an Event, or increments the count of an identical one. An Event that cannot be written
   * is dropped.
   */
  record(about: JsonObject, event: EventText, source: EventSource): void;
}

/** Events are kept for an hour, as in a real cluster. */
const KEPT_MS = 3_600_000;
const KEPT_MAX = 1_500;
/** Expired Events are deleted each time this many have been recorded. */
const SWEEP_EVERY = 50;

/** Records, deduplicates and expires Events. The deduplication state does not survive a restart. */
export function openEventRecorder(api: Api): EventRecorder {
  const known = new Map<string, ObjectLocation>();
  let recordedCount = 0;
  return {
    record: (about, event, source) => {
      const key = [uidOf(about), source.component, event.type, event.reason, event.message];
      const location = known.get(key.join("\n"));
      const live = location === undefined ? undefined : api.context.store.get(location);
      const now = api.context.now();
      const object =
        live === undefined
          ? newEvent({ about, event, source }, { now, sequence: recordedCount })
          : { ...live, count: (numberAt(live, "count") ?? 1) + 1, lastTimestamp: timeText(now) };
      const write: ObjectWrite =
        live === undefined
          ? { kind: "create", object }
          : { kind: "update", object, subresource: "" };
      if (attempt(write, source.userAgent, api)) {
        known.set(key.join("\n"), locationIn(EVENTS, object));
      }
      recordedCount += 1;
      if (recordedCount % SWEEP_EVERY === 0) sweep(known, api);
    },
  };
}

interface EventInput {
  readonly about: JsonObject;
  readonly event: EventText;
  readonly source: EventSource;
}

function newEvent(
  { about, event, source }: EventInput,
  { now, sequence }: { readonly now: number; readonly sequence: number },
): JsonObject {
  const id = idOf(about);
  // The real recorder's suffix is the time in nanoseconds. A counter fills in the digits below a
  // millisecond.
  const suffix = (BigInt(now) * 1_000_000n + BigInt(sequence % 1_000_000)).toString(16);
  return {
    apiVersion: "v1",
    kind: "Event",
    metadata: {
      name: `${id.name}.${suffix}`,
      namespace: id.namespace === "" ? "default" : id.namespace,
    },
    involvedObject: definedOnly({
      apiVersion: textAt(about, "apiVersion"),
      kind: id.kind,
      name: id.name,
      namespace: id.namespace === "" ? undefined : id.namespace,
      resourceVersion: resourceVersionOf(about),
      uid: uidOf(about),
    }),
    ...event,
    count: 1,
    firstTimestamp: timeText(now),
    lastTimestamp: timeText(now),
    source: { component: source.component },
    reportingComponent: source.component,
  };
}

/** Returns whether the write succeeded. A terminating namespace rejects new Events. */
function attempt(write: ObjectWrite, userAgent: string, api: Api): boolean {
  try {
    executeWrite(write, userAgent, api);
    return true;
  } catch (error) {
    if (error instanceof StatusError) return false;
    throw error;
  }
}

function sweep(known: Map<string, ObjectLocation>, api: Api): void {
  const events = api.context.store
    .list(EVENTS)
    .items.map((object) => ({ object, at: timeOf(lastTimeOf(object)) ?? 0 }))
    .toSorted((a, b) => a.at - b.at);
  const expiry = api.context.now() - KEPT_MS;
  const excess = events.length - KEPT_MAX;
  for (const [index, { object, at }] of events.entries()) {
    if (index >= excess && at >= expiry) break;
    attempt({ kind: "delete", of: object, options: {} }, "kube-apiserver", api);
  }
  for (const [key, location] of known) {
    if (api.context.store.get(location) === undefined) known.delete(key);
  }
}

function lastTimeOf(event: JsonObject): string | undefined {
  return (
    textAt(event, "lastTimestamp") ??
    textAt(event, "eventTime") ??
    textAt(event, "metadata", "creationTimestamp")
  );
}
