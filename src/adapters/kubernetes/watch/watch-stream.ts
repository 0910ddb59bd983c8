import { ClusterError } from "../../../core/model/base/errors.ts";
import {
  isJsonObject,
  type JsonObject,
  numberAt,
  objectAt,
  textAt,
} from "../../../core/model/object/json.ts";
import { idOf, resourceVersionOf } from "../../../core/model/object/live-object.ts";
import { type ObjectKey, objectKey } from "../../../core/model/object/object-id.ts";
import type { ObjectSelection } from "../../../ports/cluster-port.ts";
import type { DiscoveredKind } from "../discovery/documents.ts";
import { translateApiError } from "../http/api-errors.ts";
import type { ApiClient } from "../http/client.ts";
import { parseJsonBody } from "../http/json-body.ts";
import { type ApiResponse, isUnansweredPing } from "../http/transport.ts";
import { OBJECT_METADATA_ACCEPT } from "../resources/kind-search.ts";
import { describeSelection, resourcePath, selectionQuery } from "../resources/paths.ts";
import { withSelectedKind } from "./cached-object.ts";

export const WATCH_TIMES = {
  /** How long a watch request lasts. Jitter shortens it by up to a tenth. */
  watchSeconds: 290,
  /** Bookmarks come every minute, so a watch that is silent for this long is dead. */
  idleMs: 75_000,
  /** A watch that ends sooner counts as a failure, which prevents a tight loop. */
  shortWatchMs: 1_000,
  /** A cache that has had no watch for this long no longer counts as synced. */
  reconnectMs: 10_000,
  backOffMs: 200,
  backOffMsMax: 30_000,
  /**
   * The longest backoff for a kind that is not served. It is short, because the CRD may be
   * installed at any moment.
   */
  notServedMsMax: 5_000,
};

export type WatchTimes = Readonly<typeof WATCH_TIMES>;

export interface WatchEvent {
  readonly type: string;
  readonly key: ObjectKey;
  readonly object: JsonObject;
  readonly resourceVersion: string;
}

export interface WatchTarget {
  readonly client: ApiClient;
  readonly kind: DiscoveredKind;
  readonly selection: ObjectSelection;
  readonly times: WatchTimes;
}

export interface WatchListener {
  readonly onOpen: () => void;
  readonly onEvent: (event: WatchEvent) => void;
}

/**
 * The watch events that follow one list. Each watch request resumes from the last resource version
 * of the previous one.
 *
 * @see https://kubernetes.io/docs/reference/using-api/api-concepts/#efficient-detection-of-changes
 */
export class WatchStream {
  readonly #target: WatchTarget;
  #resourceVersion: string;
  #lastDataAtMs = Date.now();
  #needsNewList = false;
  #wasRejected = false;

  constructor(target: WatchTarget, resourceVersion: string) {
    this.#target = target;
    this.#resourceVersion = resourceVersion;
  }

  /**
   * Whether a new watch request may continue from the last resource version. False after a failed
   * connect, any error status but 429, an unanswered ping or a long time without data. The cluster may
   * have been rebuilt or restored meanwhile, and would then accept the old version but send no events.
   */
  get canResume(): boolean {
    // The factor 0.9 allows for undici's idle timer, which is coarse and may fire slightly early.
    return !this.#needsNewList && Date.now() - this.#lastDataAtMs < this.#target.times.idleMs * 0.9;
  }

  /**
   * Whether the last watch that opened had an error as its first event. The server reports an
   * expired resource version that way.
   */
  get wasRejected(): boolean {
    return this.#wasRejected;
  }

  /** Runs one watch request to its end. @throws {ClusterError} */
  async watch(listener: WatchListener, signal: AbortSignal): Promise<void> {
    const { client, selection, times } = this.#target;
    const accept = selection.isMetadataOnly === true ? OBJECT_METADATA_ACCEPT : undefined;
    const stream = await client
      .openWatch({ path: this.#path(), accept, idleMs: times.idleMs, signal })
      .catch((error: unknown) => {
        this.#needsNewList = true;
        throw error;
      });
    if (stream.kind === "refused") return this.#handleErrorResponse(stream.response);
    listener.onOpen();
    try {
      await this.#readEvents(stream.chunks, listener, signal);
    } catch (error) {
      this.#needsNewList ||= isUnansweredPing(error);
      throw error;
    }
  }

  async #readEvents(
    chunks: AsyncIterable<Buffer>,
    { onEvent }: WatchListener,
    signal: AbortSignal,
  ): Promise<void> {
    const lines = new JsonLines();
    let isFirstEvent = true;
    this.#wasRejected = false;
    for await (const chunk of chunks) {
      this.#lastDataAtMs = Date.now();
      for (const line of lines.push(chunk)) {
        signal.throwIfAborted();
        const event = this.#parse(line);
        if (event.type === "ERROR") {
          this.#wasRejected = isFirstEvent;
          return this.#handleErrorResponse(responseOf(event.object));
        }
        isFirstEvent = false;
        this.#resourceVersion = event.resourceVersion;
        onEvent(event);
      }
    }
  }

  #path(): string {
    const { kind, selection, times } = this.#target;
    const query = new URLSearchParams({
      ...selectionQuery(selection),
      watch: "true",
      allowWatchBookmarks: "true",
      timeoutSeconds: String(Math.ceil(times.watchSeconds * (1 - Math.random() / 10))),
      resourceVersion: this.#resourceVersion,
    });
    return `${resourcePath(kind, { namespace: selection.namespace })}?${query.toString()}`;
  }

  #parse(line: unknown): WatchEvent {
    const event = isJsonObject(line) ? line : {};
    const [type, object] = [textAt(event, "type"), objectAt(event, "object")];
    if (type === undefined || object === undefined) {
      throw new ClusterError(
        "unreachable",
        `${describeSelection(this.#target.selection)}: the watch sent an invalid event`,
      );
    }
    const resourceVersion = resourceVersionOf(object) || this.#resourceVersion;
    const typed = withSelectedKind(object, this.#target.selection);
    return { type, key: objectKey(idOf(typed)), object: typed, resourceVersion };
  }

  /** Throws, except for a 410: an expired resource version only calls for a new list. */
  #handleErrorResponse(response: ApiResponse): void {
    this.#needsNewList = response.status !== 429;
    if (response.status === 410) return;
    const what = describeSelection(this.#target.selection);
    throw translateApiError(response, { what, isSecret: false });
  }
}

function responseOf(status: JsonObject): ApiResponse {
  const retryAfterMs = (numberAt(status, "details", "retryAfterSeconds") ?? 0) * 1_000 || undefined;
  return { status: numberAt(status, "code") ?? 500, body: status, retryAfterMs };
}

/**
 * The size limit of one watch event. etcd limits an object to 1.5 MiB, but its JSON can be larger.
 */
const LINE_BYTES_MAX = 16 * 1024 * 1024;
const NEWLINE = 0x0a;

/** Splits a byte stream into JSON lines. A chunk may end anywhere, even inside a character. */
export class JsonLines {
  #partialLine: Buffer[] = [];
  #partialLineBytes = 0;

  /**
   * @returns the values of the lines that this chunk completes.
   * @throws {ClusterError} `too-large` for a line over 16 MiB, `unreachable` for invalid JSON, as
   * when a proxy truncates it.
   */
  push(chunk: Buffer): unknown[] {
    const values: unknown[] = [];
    let start = 0;
    for (let end = chunk.indexOf(NEWLINE); end >= 0; end = chunk.indexOf(NEWLINE, start)) {
      this.#append(chunk.subarray(start, end));
      const line = Buffer.concat(this.#partialLine);
      this.#partialLine = [];
      this.#partialLineBytes = 0;
      const value = parseJsonBody(line);
      if (value !== undefined) values.push(value);
      else if (line.toString().trim() !== "") {
        throw new ClusterError("unreachable", "a watch event is not valid JSON");
      }
      start = end + 1;
    }
    this.#append(chunk.subarray(start));
    return values;
  }

  #append(part: Buffer): void {
    if (part.length === 0) return;
    this.#partialLineBytes += part.length;
    if (this.#partialLineBytes > LINE_BYTES_MAX) {
      throw new ClusterError("too-large", "a watch event is larger than 16 MiB");
    }
    this.#partialLine.push(part);
  }
}
