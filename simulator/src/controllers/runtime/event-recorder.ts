import { type JsonObject, numberAt, textAt } from "../../../../src/core/model/object/json.ts";
import { idOf, resourceVersionOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import { omitUndefined } from "../../base/fields.ts";
import { StatusError } from "../../base/status-error.ts";
import { formatTimestamp, parseTimestamp } from "../../base/timestamps.ts";
import { EVENTS, locationIn } from "../../kinds/model/collections.ts";
import type { ObjectLocation } from "../../store/object-store.ts";
import { type Api, executeWrite, type ObjectWrite } from "./write-executor.ts";
import type { EventFields } from "./writes.ts";

/** The component that records an Event. */
interface EventSource {
  /** The controller's name, such as `deployment-controller`. */
  readonly component: string;
  readonly userAgent: string;
}

export interface EventRecorder {
  /**
   * Creates an Event, or increments the count of an identical one. An Event that cannot be written
   * is dropped.
   */
  record(involvedObject: JsonObject, event: EventFields, source: EventSource): void;
}

/** Events are kept for an hour, as in a real cluster. */
const EVENT_TTL_MS = 3_600_000;
const EVENTS_MAX = 1_500;
/** Old Events are deleted each time this many have been recorded. */
const EVENTS_PER_CLEANUP = 50;

/** Records, deduplicates and expires Events. The deduplication state does not survive a restart. */
export function createEventRecorder(api: Api): EventRecorder {
  const locationsByEventKey = new Map<string, ObjectLocation>();
  let recordedCount = 0;
  return {
    record: (involvedObject, event, source) => {
      const keyParts = [
        uidOf(involvedObject),
        source.component,
        event.type,
        event.reason,
        event.message,
      ];
      const location = locationsByEventKey.get(keyParts.join("\n"));
      const live = location === undefined ? undefined : api.context.store.get(location);
      const now = api.context.now();
      const object =
        live === undefined
          ? newEvent({ involvedObject, event, source }, { now, sequence: recordedCount })
          : {
              ...live,
              count: (numberAt(live, "count") ?? 1) + 1,
              lastTimestamp: formatTimestamp(now),
            };
      const write: ObjectWrite =
        live === undefined
          ? { kind: "create", object }
          : { kind: "update", object, subresource: "" };
      if (tryWrite(write, source.userAgent, api)) {
        locationsByEventKey.set(keyParts.join("\n"), locationIn(EVENTS, object));
      }
      recordedCount += 1;
      if (recordedCount % EVENTS_PER_CLEANUP === 0) deleteOldEvents(locationsByEventKey, api);
    },
  };
}

interface EventInput {
  readonly involvedObject: JsonObject;
  readonly event: EventFields;
  readonly source: EventSource;
}

function newEvent(
  { involvedObject, event, source }: EventInput,
  { now, sequence }: { readonly now: number; readonly sequence: number },
): JsonObject {
  const id = idOf(involvedObject);
  // The real recorder ends an Event's name with the time in nanoseconds. Our clock has only
  // milliseconds, so a counter fills the remaining digits to keep names unique.
  const suffix = (BigInt(now) * 1_000_000n + BigInt(sequence % 1_000_000)).toString(16);
  return {
    apiVersion: "v1",
    kind: "Event",
    metadata: {
      name: `${id.name}.${suffix}`,
      namespace: id.namespace === "" ? "default" : id.namespace,
    },
    involvedObject: omitUndefined({
      apiVersion: textAt(involvedObject, "apiVersion"),
      kind: id.kind,
      name: id.name,
      namespace: id.namespace === "" ? undefined : id.namespace,
      resourceVersion: resourceVersionOf(involvedObject),
      uid: uidOf(involvedObject),
    }),
    ...event,
    count: 1,
    firstTimestamp: formatTimestamp(now),
    lastTimestamp: formatTimestamp(now),
    source: { component: source.component },
    reportingComponent: source.component,
  };
}

/**
 * Executes a write, and returns false on an API error, such as for an Event in a terminating
 * namespace.
 */
function tryWrite(write: ObjectWrite, userAgent: string, api: Api): boolean {
  try {
    executeWrite(write, userAgent, api);
    return true;
  } catch (error) {
    if (error instanceof StatusError) return false;
    throw error;
  }
}

/** Deletes expired Events, and the oldest ones in excess of `EVENTS_MAX`. */
function deleteOldEvents(locationsByEventKey: Map<string, ObjectLocation>, api: Api): void {
  const events = api.context.store
    .list(EVENTS)
    .items.map((object) => ({ object, timeMs: parseTimestamp(lastTimeOf(object)) ?? 0 }))
    .toSorted((a, b) => a.timeMs - b.timeMs);
  const cutoffMs = api.context.now() - EVENT_TTL_MS;
  const excessCount = events.length - EVENTS_MAX;
  for (const [index, { object, timeMs }] of events.entries()) {
    if (index >= excessCount && timeMs >= cutoffMs) break;
    tryWrite({ kind: "delete", target: object, options: {} }, "kube-apiserver", api);
  }
  for (const [eventKey, location] of locationsByEventKey) {
    if (api.context.store.get(location) === undefined) locationsByEventKey.delete(eventKey);
  }
}

function lastTimeOf(event: JsonObject): string | undefined {
  return (
    textAt(event, "lastTimestamp") ??
    textAt(event, "eventTime") ??
    textAt(event, "metadata", "creationTimestamp")
  );
}
