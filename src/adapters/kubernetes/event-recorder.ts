import { hash, randomUUID } from "node:crypto";
import { LRUCache } from "lru-cache";
import { formatTime } from "../../core/model/base/time.ts";
import { type JsonObject, numberAt } from "../../core/model/object/json.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import type { ClusterEvent } from "../../ports/cluster-port.ts";
import { sha256Hex } from "../digest/digests.ts";
import { throwOnError } from "./http/api-errors.ts";
import type { ApiClient, ApiResponse } from "./http/client.ts";

/** An event that repeats within this time of its last occurrence increments the same Event. */
const SERIES_MS = 10 * 60_000;
/**
 * Replaces `SERIES_MS` for events with `isSeries`. Such events count as identical even if their
 * messages differ. An hour is the API server's default lifetime of an Event.
 */
const LONG_SERIES_MS = 60 * 60_000;
/** The most series that are remembered. */
const SERIES_MAX = 2_000;
/** The API's size limit for an Event's message. */
const MESSAGE_BYTES_MAX = 1_024;

/** One Event object, whose `count` rises with each repeat. `path` is its URL path. */
interface Series {
  readonly path: string;
  readonly count: number;
}

/** Writes Kubernetes Events: one object per series, as `kubectl get events` expects them. */
export class EventRecorder {
  readonly #client: ApiClient;
  readonly #fieldManager: string;
  /** The latest write of each series. */
  readonly #series = new LRUCache<string, Promise<Series>>({ max: SERIES_MAX, ttl: SERIES_MS });

  constructor(client: ApiClient, fieldManager: string) {
    this.#client = client;
    this.#fieldManager = fieldManager;
  }

  /** @throws {ClusterError} */
  async record(event: ClusterEvent): Promise<void> {
    const key = seriesKey(event);
    const previousWrite = this.#series.get(key);
    // Writes to one series are chained, so that no count is lost and no duplicate is created.
    const write =
      previousWrite?.then(
        async (series) => this.#increment(event, series),
        async () => this.#create(event),
      ) ?? this.#create(event);
    this.#series.set(key, write, { ttl: event.isSeries === true ? LONG_SERIES_MS : SERIES_MS });
    try {
      await write;
    } catch (error) {
      if (this.#series.peek(key) === write) this.#series.delete(key);
      throw error;
    }
  }

  async #create(event: ClusterEvent): Promise<Series> {
    const { id } = event.regarding;
    const namespace = id.namespace === "" ? "default" : id.namespace;
    const path = `/api/v1/namespaces/${encodeURIComponent(namespace)}/events`;
    const name = `${id.name.slice(0, 200)}.${this.#nameSuffix(event)}`;
    const body = this.#eventBody(event, { name, namespace });
    const eventPath = `${path}/${encodeURIComponent(name)}`;
    const response = await this.#client.send({
      method: "POST",
      path: this.#withFieldManager(path),
      body,
      mayWrite: event.mayWrite,
    });
    if (response.status === 409 && event.isSeries === true) {
      return this.#resumeSeries(event, eventPath);
    }
    throwOnError(response, describe(event));
    return { path: eventPath, count: 1 };
  }

  /**
   * The suffix of the Event's name. It is normally random. With `isSeries` it is deterministic, so
   * that a restarted agent continues the same Event.
   */
  #nameSuffix(event: ClusterEvent): string {
    if (event.isSeries !== true) return randomUUID().slice(0, 18);
    const parts = [this.#fieldManager, seriesKey(event)];
    return sha256Hex(JSON.stringify(parts)).slice(0, 18);
  }

  /**
   * Continues an Event that already exists, as after a restart. The count is read from the response
   * to a patch, because the agent has no permission to read Events.
   */
  async #resumeSeries(event: ClusterEvent, path: string): Promise<Series> {
    const response = await this.#patch(event, path, { lastTimestamp: now() });
    throwOnError(response, describe(event));
    return this.#increment(event, { path, count: numberAt(response.body, "count") ?? 0 });
  }

  async #increment(event: ClusterEvent, series: Series): Promise<Series> {
    const count = series.count + 1;
    const body = { count, lastTimestamp: now(), message: messageOf(event) };
    const response = await this.#patch(event, series.path, body);
    // Events are deleted after an hour, or with their namespace.
    if (response.status === 404) return this.#create(event);
    throwOnError(response, describe(event));
    return { path: series.path, count };
  }

  async #patch({ mayWrite }: ClusterEvent, path: string, body: JsonObject): Promise<ApiResponse> {
    return this.#client.send({
      method: "PATCH",
      path: this.#withFieldManager(path),
      body,
      contentType: "application/merge-patch+json",
      mayWrite,
    });
  }

  #eventBody(event: ClusterEvent, metadata: JsonObject): JsonObject {
    const { id, apiVersion, uid } = event.regarding;
    const timestamp = now();
    return {
      apiVersion: "v1",
      kind: "Event",
      metadata,
      involvedObject: { apiVersion, kind: id.kind, namespace: id.namespace, name: id.name, uid },
      type: event.type,
      reason: event.reason,
      message: messageOf(event),
      source: { component: this.#fieldManager },
      reportingComponent: this.#fieldManager,
      reportingInstance: this.#fieldManager,
      firstTimestamp: timestamp,
      lastTimestamp: timestamp,
      count: 1,
    };
  }

  #withFieldManager(path: string): string {
    return `${path}?fieldManager=${encodeURIComponent(this.#fieldManager)}`;
  }
}

function seriesKey({ regarding, type, reason, note, isSeries }: ClusterEvent): string {
  const message = isSeries === true ? "" : note;
  const parts = [objectKey(regarding.id), regarding.uid, type, reason, message];
  return hash("sha256", JSON.stringify(parts), "base64");
}

function describe({ reason, regarding }: ClusterEvent): string {
  return `event ${reason} of ${objectKey(regarding.id)}`;
}

/** Truncates at a character boundary, to keep the text valid UTF-8. */
function messageOf({ note: text }: ClusterEvent): string {
  if (Buffer.byteLength(text) <= MESSAGE_BYTES_MAX) return text;
  const ellipsis = "…";
  const availableBytes = MESSAGE_BYTES_MAX - Buffer.byteLength(ellipsis);
  const truncatedText = Buffer.from(text).subarray(0, availableBytes).toString("utf8");
  return truncatedText.replace(/\uFFFD+$/, "") + ellipsis;
}

/** The current time as a `metav1.Time`, which has whole seconds. */
function now(): string {
  return formatTime(Date.now());
}
