import type { ServerResponse } from "node:http";
import { isJsonEqual, type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { apiVersionOf } from "../../../../src/core/model/object/object-id.ts";
import { StatusError, toStatus } from "../../base/status-error.ts";
import { CRDS } from "../../kinds/model/collections.ts";
import type { ClusterContext, Resource } from "../../kinds/model/resource.ts";
import { tooLargeVersionError } from "../../requests/call/resource-version.ts";
import type { Change } from "../../store/object-store.ts";
import type { ResponseWriter } from "../http/response-writer.ts";
import {
  toWatchEvent,
  type WatchEvent,
  type WatchFilter,
  type WatchLineCache,
} from "./watch-events.ts";
import type { WatchOptions } from "./watch-options.ts";

interface WatchRequest extends WatchFilter {
  readonly resource: Resource;
  readonly options: WatchOptions;
  /**
   * Converts an object to the requested format. Returning `undefined` ends the watch. `isFirst`
   * marks the stream's first event.
   */
  readonly formatObject: (object: JsonObject, isFirst: boolean) => JsonObject | undefined;
  /**
   * Identifies the output format. Watches with the same key share their serialized events, and
   * `undefined` turns sharing off.
   */
  readonly formatKey: string | undefined;
  readonly lineCache: WatchLineCache;
  /** Receives internal errors. */
  readonly onInternalError: (error: unknown) => void;
}

export interface WatchClient {
  readonly response: ServerResponse;
  readonly writer: ResponseWriter;
}

const LIMITS = {
  /** A client with more unread bytes than this is disconnected. */
  unreadBytes: 16 * 1024 * 1024,
  bookmarkMs: 60_000,
  /** The last bookmark is sent this long before the timeout. */
  lastBookmarkMs: 2000,
  /** A watch without `timeoutSeconds` lasts a random time between this long and twice as long. */
  timeoutMs: 30 * 60_000,
} as const;

/** The longest delay that `setTimeout` supports. */
const TIMER_DELAY_MAX_MS = 2 ** 31 - 1;

const INITIAL_EVENTS_END = { "k8s.io/initial-events-end": "true" };

/**
 * Streams changes until the client disconnects, the watch times out or the server closes. Returns a
 * function that stops it.
 */
export function startWatch(
  request: WatchRequest,
  client: WatchClient,
  context: ClusterContext,
): () => void {
  const watch = new Watch(request, client, context);
  watch.start();
  return () => {
    watch.end();
  };
}

class Watch {
  readonly #request: WatchRequest;
  readonly #client: WatchClient;
  readonly #context: ClusterContext;
  readonly #timers: NodeJS.Timeout[] = [];
  readonly #unsubscribes: (() => void)[] = [];
  #isFirstEvent = true;
  #isClosed = false;

  constructor(request: WatchRequest, client: WatchClient, context: ClusterContext) {
    this.#request = request;
    this.#client = client;
    this.#context = context;
  }

  start(): void {
    const { response, writer } = this.#client;
    writer.markAsWatch();
    response.writeHead(200, {
      "cache-control": "no-cache, private",
      "content-type": "application/json",
    });
    response.flushHeaders();
    response.on("close", () => {
      this.#cleanUp();
    });
    this.#sendInitialEvents();
    if (this.#isClosed) return;
    this.#subscribe();
    this.#setTimers();
  }

  end(): void {
    if (this.#isClosed) return;
    this.#cleanUp();
    this.#client.writer.end();
  }

  /** Sends the existing objects, or the changes since the requested version. */
  #sendInitialEvents(): void {
    const { resource, options } = this.#request;
    const { store } = this.#context;
    if (options.sendsInitialEvents) {
      if (options.afterRevision > store.revision) {
        this.#sendError(tooLargeVersionError(options.afterRevision, store.revision));
        return;
      }
      this.#sendExistingObjects();
      return;
    }
    if (options.afterRevision === 0) return;
    const changes = store.changesSince(resource, options.afterRevision);
    if (changes === undefined) {
      this.#sendError(tooOldError(options.afterRevision, store.revision));
      return;
    }
    for (const change of changes) this.#sendChange(change);
  }

  #sendExistingObjects(): void {
    const { resource, namespace, matches, options } = this.#request;
    const { items, revision } = this.#context.store.list(resource, namespace);
    for (const object of items) if (matches(object)) this.#send({ type: "ADDED", object });
    if (options.sendsInitialEndBookmark) this.#send(this.#bookmark(revision, INITIAL_EVENTS_END));
  }

  #subscribe(): void {
    const { resource, options } = this.#request;
    const { store } = this.#context;
    const unsubscribe = store.watch((change) => {
      if (change.revision > options.afterRevision) this.#sendChange(change);
    }, resource);
    this.#unsubscribes.push(unsubscribe);
    if (!resource.isCustom) return;
    const unsubscribeCrds = store.watch((change) => {
      if (crdChangeStopsWatch(change, resource)) this.end();
    }, CRDS);
    this.#unsubscribes.push(unsubscribeCrds);
  }

  #setTimers(): void {
    const { timeoutSeconds, sendsBookmarks } = this.#request.options;
    const timeoutMs = timeoutSeconds === undefined ? defaultTimeoutMs() : timeoutSeconds * 1000;
    const timeoutTimer = setTimeout(
      () => {
        this.end();
      },
      Math.min(timeoutMs, TIMER_DELAY_MAX_MS),
    );
    this.#timers.push(timeoutTimer);
    if (!sendsBookmarks) return;
    const sendBookmark = (): void => {
      this.#send(this.#bookmark(this.#context.store.revision, undefined));
    };
    this.#timers.push(setInterval(sendBookmark, LIMITS.bookmarkMs));
    if (timeoutMs > LIMITS.lastBookmarkMs) {
      this.#timers.push(
        setTimeout(sendBookmark, Math.min(timeoutMs - LIMITS.lastBookmarkMs, TIMER_DELAY_MAX_MS)),
      );
    }
  }

  #bookmark(revision: number, annotations: JsonObject | undefined): WatchEvent {
    const { resource, options } = this.#request;
    const metadata = { resourceVersion: String(Math.max(revision, options.afterRevision)) };
    return {
      type: "BOOKMARK",
      object: {
        kind: resource.kind,
        apiVersion: apiVersionOf(resource),
        metadata: annotations === undefined ? metadata : { ...metadata, annotations },
      },
    };
  }

  #sendError(error: StatusError): void {
    this.#write(serializeEvent({ type: "ERROR", object: toStatus(error) }));
    this.end();
  }

  #sendChange(change: Change): void {
    const event = toWatchEvent(change, this.#request);
    if (event !== undefined) this.#send(event, change);
  }

  /**
   * Sends an event. An internal error disconnects only this watch, and never fails the write that
   * caused the event.
   */
  #send(event: WatchEvent, change?: Change): void {
    if (this.#isClosed) return;
    try {
      const line = this.#cachedLine(event, change);
      this.#isFirstEvent = false;
      if (line === undefined) this.end();
      else this.#write(line);
    } catch (error) {
      this.#request.onInternalError(error);
      this.#disconnect();
    }
  }

  #cachedLine(event: WatchEvent, change: Change | undefined): Buffer | undefined {
    const { formatKey, lineCache, resource } = this.#request;
    if (formatKey === undefined || change === undefined) return this.#formatLine(event);
    const cacheKey = `${event.type} ${formatKey}`;
    return lineCache.getOrSerialize(change, { resource, formatKey: cacheKey }, () =>
      this.#formatLine(event),
    );
  }

  #formatLine(event: WatchEvent): Buffer | undefined {
    const object = this.#request.formatObject(event.object, this.#isFirstEvent);
    return object === undefined ? undefined : serializeEvent({ type: event.type, object });
  }

  #write(line: Buffer): void {
    const { writer } = this.#client;
    writer.send(line);
    if (writer.unreadBytes > LIMITS.unreadBytes) this.#disconnect();
  }

  #disconnect(): void {
    this.#cleanUp();
    this.#client.writer.disconnect();
  }

  #cleanUp(): void {
    this.#isClosed = true;
    for (const unsubscribe of this.#unsubscribes.splice(0)) unsubscribe();
    for (const timer of this.#timers.splice(0)) clearTimeout(timer);
  }
}

function serializeEvent(event: WatchEvent): Buffer {
  return Buffer.from(`${JSON.stringify(event)}\n`);
}

/** A jittered timeout, so that watches that started together do not all reconnect at once. */
function defaultTimeoutMs(): number {
  return Math.round(LIMITS.timeoutMs * (1 + Math.random()));
}

function tooOldError(requested: number, storeRevision: number): StatusError {
  return new StatusError(410, {
    reason: "Expired",
    message: `too old resource version: ${requested} (${storeRevision})`,
  });
}

/**
 * Whether a CRD's deletion or change ends the watches of its resource, so that clients repeat
 * discovery.
 */
export function crdChangeStopsWatch(
  change: Change,
  { isCustom, group, plural }: Resource,
): boolean {
  if (!isCustom || change.location.name !== `${plural}.${group}`) return false;
  const { kind, object, before } = change;
  if (kind === "deleted" || before === undefined) return true;
  const comparedPaths = [["spec"], ["status", "acceptedNames"]];
  return comparedPaths.some(
    (path) => !isJsonEqual(objectAt(before, ...path), objectAt(object, ...path)),
  );
}
