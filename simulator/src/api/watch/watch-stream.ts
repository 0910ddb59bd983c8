import type { ServerResponse } from "node:http";
import { isJsonEqual, type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { apiVersionOf } from "../../../../src/core/model/object/object-id.ts";
import { StatusError, statusOf } from "../../base/status-error.ts";
import { CRDS } from "../../kinds/model/collections.ts";
import type { ClusterContext, Resource } from "../../kinds/model/resource.ts";
import { futureVersion } from "../../requests/call/resource-version.ts";
import type { Change } from "../../store/object-store.ts";
import type { ResponseWriter } from "../http/response-writer.ts";
import { eventOf, type WatchEvent, type Watched, type WatchLineCache } from "./watch-events.ts";
import type { WatchOptions } from "./watch-options.ts";

interface WatchRequest extends Watched {
  readonly resource: Resource;
  readonly options: WatchOptions;
  /**
   * Converts an object to the requested format. Returning `undefined` ends the watch. `isFirst`
   * marks the stream's first event.
   */
  readonly shape: (object: JsonObject, isFirst: boolean) => JsonObject | undefined;
  /**
   * Identifies the output format. Watches with the same key share serialized lines, and `undefined`
   * turns sharing off.
   */
  readonly form: string | undefined;
  readonly lineCache: WatchLineCache;
  /** Receives internal errors. */
  readonly onInternalError: (error: unknown) => void;
}

export interface WatchClient {
  readonly response: ServerResponse;
  readonly outlet: ResponseWriter;
}

const LIMITS = {
  /** A client with more unread bytes is disconnected. */
  unreadBytes: 16 * 1024 * 1024,
  bookmarkMs: 60_000,
  /** A last bookmark comes this long before the end. */
  lastBookmarkMs: 2000,
  /** A watch without `timeoutSeconds` ends after one to two times this. */
  timeoutMs: 30 * 60_000,
} as const;

const INITIAL_END = { "k8s.io/initial-events-end": "true" };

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
  readonly #world: ClusterContext;
  readonly #timers: NodeJS.Timeout[] = [];
  readonly #unsubscribes: (() => void)[] = [];
  #isFirst = true;
  #isClosed = false;

  constructor(request: WatchRequest, client: WatchClient, context: ClusterContext) {
    this.#request = request;
    this.#client = client;
    this.#world = context;
  }

  start(): void {
    const { response, outlet: writer } = this.#client;
    writer.markAsWatch();
    response.writeHead(200, {
      "cache-control": "no-cache, private",
      "content-type": "application/json",
    });
    response.flushHeaders();
    response.on("close", () => {
      this.#release();
    });
    this.#sendInitialEvents();
    if (this.#isClosed) return;
    this.#subscribe();
    this.#setTimers();
  }

  end(): void {
    if (this.#isClosed) return;
    this.#release();
    this.#client.outlet.end();
  }

  /** Sends the existing objects, or the changes since the requested version. */
  #sendInitialEvents(): void {
    const { resource, options } = this.#request;
    const { store } = this.#world;
    if (options.sendsInitial) {
      if (options.after > store.revision) {
        this.#sendError(futureVersion(options.after, store.revision));
        return;
      }
      this.#sendObjects();
      return;
    }
    if (options.after === 0) return;
    const changes = store.changesSince(resource, options.after);
    if (changes === undefined) {
      this.#sendError(tooOld(options.after, store.revision));
      return;
    }
    for (const change of changes) this.#sendChange(change);
  }

  #sendObjects(): void {
    const { resource, namespace, selects, options } = this.#request;
    const { items, revision } = this.#world.store.list(resource, namespace);
    for (const object of items) if (selects(object)) this.#send({ type: "ADDED", object });
    if (options.marksInitialEnd) this.#send(this.#bookmark(revision, INITIAL_END));
  }

  #subscribe(): void {
    const { resource, options } = this.#request;
    const { store } = this.#world;
    const unsubscribe = store.watch((change) => {
      if (change.revision > options.after) this.#sendChange(change);
    }, resource);
    this.#unsubscribes.push(unsubscribe);
    if (!resource.isCustom) return;
    const forget = store.watch((change) => {
      if (endsWatch(change, resource)) this.end();
    }, CRDS);
    this.#unsubscribes.push(forget);
  }

  #setTimers(): void {
    const { timeoutSeconds, sendsBookmarks } = this.#request.options;
    const timeoutMs = timeoutSeconds === undefined ? defaultTimeoutMs() : timeoutSeconds * 1000;
    const end = setTimeout(
      () => {
        this.end();
      },
      Math.min(timeoutMs, 2 ** 31 - 1),
    );
    this.#timers.push(end);
    if (!sendsBookmarks) return;
    const sendBookmark = (): void => {
      this.#send(this.#bookmark(this.#world.store.revision, undefined));
    };
    this.#timers.push(setInterval(sendBookmark, LIMITS.bookmarkMs));
    if (timeoutMs > LIMITS.lastBookmarkMs) {
      this.#timers.push(
        setTimeout(sendBookmark, Math.min(timeoutMs - LIMITS.lastBookmarkMs, 2 ** 31 - 1)),
      );
    }
  }

  #bookmark(revision: number, annotations: JsonObject | undefined): WatchEvent {
    const { resource, options } = this.#request;
    const metadata = { resourceVersion: String(Math.max(revision, options.after)) };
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
    this.#write(lineOf({ type: "ERROR", object: statusOf(error) }));
    this.end();
  }

  #sendChange(change: Change): void {
    const event = eventOf(change, this.#request);
    if (event !== undefined) this.#send(event, change);
  }

  /**
   * Sends an event. An internal error disconnects only this watch, and never fails the write that
   * caused the event.
   */
  #send(event: WatchEvent, change?: Change): void {
    if (this.#isClosed) return;
    try {
      const line = this.#lineFor(event, change);
      this.#isFirst = false;
      if (line === undefined) this.end();
      else this.#write(line);
    } catch (error) {
      this.#request.onInternalError(error);
      this.#disconnect();
    }
  }

  #lineFor(event: WatchEvent, change: Change | undefined): Buffer | undefined {
    const { form, lineCache, resource } = this.#request;
    if (form === undefined || change === undefined) return this.#ownLine(event);
    const text = `${event.type} ${form}`;
    return lineCache.lineOf(change, { resource, text }, () => this.#ownLine(event));
  }

  #ownLine(event: WatchEvent): Buffer | undefined {
    const object = this.#request.shape(event.object, this.#isFirst);
    return object === undefined ? undefined : lineOf({ type: event.type, object });
  }

  #write(line: Buffer): void {
    const { outlet: writer } = this.#client;
    writer.send(line);
    if (writer.unreadBytes > LIMITS.unreadBytes) this.#disconnect();
  }

  #disconnect(): void {
    this.#release();
    this.#client.outlet.cut();
  }

  #release(): void {
    this.#isClosed = true;
    for (const unsubscribe of this.#unsubscribes.splice(0)) unsubscribe();
    for (const timer of this.#timers.splice(0)) clearTimeout(timer);
  }
}

function lineOf(event: WatchEvent): Buffer {
  return Buffer.from(`${JSON.stringify(event)}\n`);
}

/** A jittered timeout, so that watches that started together do not all reconnect at once. */
function defaultTimeoutMs(): number {
  return Math.round(LIMITS.timeoutMs * (1 + Math.random()));
}

function tooOld(requested: number, oldest: number): StatusError {
  return new StatusError(410, {
    reason: "Expired",
    message: `too old resource version: ${requested} (${oldest})`,
  });
}

/**
 * Whether a CRD's deletion or change ends the watches of its resource, so that clients repeat
 * discovery.
 */
export function endsWatch(change: Change, { isCustom, group, plural }: Resource): boolean {
  if (!isCustom || change.place.name !== `${plural}.${group}`) return false;
  const { kind, object, before } = change;
  if (kind === "deleted" || before === undefined) return true;
  const steps = [["spec"], ["status", "acceptedNames"]];
  return steps.some((path) => !isJsonEqual(objectAt(before, ...path), objectAt(object, ...path)));
}
