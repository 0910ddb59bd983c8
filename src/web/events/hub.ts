import type { Writable } from "node:stream";
import { once } from "../../core/model/base/memoize.ts";
import type { PageNode } from "../html/node.ts";
import type { Visitor } from "../http/route-table.ts";
import type { FrameQueue } from "./frame-queue.ts";
import { diffFrame, type Frame, type FrameSeries } from "./frames.ts";

export const DEFAULT_LIMITS = {
  /** Changes within this time are sent as one frame (page update). */
  coalesceMs: 250,
  /** The interval between heartbeats. Clients treat a longer silence as a lost connection. */
  heartbeatMs: 10_000,
  /** With a login: how often the session and rights of a stream are checked, and how long that may take. */
  checkMs: 5_000,
  streamLifetimeMs: 15 * 60_000,
  /** The most browsers (readers) that may be connected at once, over all pages. */
  readersMax: 20,
} as const;

export type HubLimits = { readonly [Key in keyof typeof DEFAULT_LIMITS]: number };

interface HubOptions {
  readonly series: FrameSeries;
  readonly visitor: Pick<Visitor, "watch">;
  /** Returns the time in epoch milliseconds. */
  readonly now: () => number;
  readonly limits: HubLimits;
  /** All hubs share it. */
  readonly queue: FrameQueue;
}

/**
 * Sends the frames (successive versions) of one page to its browsers as server-sent events, and
 * owns their connections.
 */
export class EventHub {
  readonly #series: FrameSeries;
  readonly #now: () => number;
  readonly #limits: HubLimits;
  readonly #clients = new Set<EventClient>();
  readonly #stopWatching: () => void;
  /** Neither timer keeps the process alive. */
  #frameTimer: NodeJS.Timeout | undefined;
  #heartbeatTimer: NodeJS.Timeout | undefined;
  #isStale = false;
  readonly #queue: FrameQueue;
  readonly #takeTurn = (): void => this.#refresh();

  constructor({ series, visitor, now, limits, queue }: HubOptions) {
    this.#queue = queue;
    this.#series = series;
    this.#now = now;
    this.#limits = limits;
    this.#stopWatching = visitor.watch(() => {
      this.#isStale = true;
      if (this.#clients.size > 0) this.#refreshSoon();
    });
  }

  /** Returns the newest frame, after rendering and sending any pending change. */
  current(): Frame {
    this.#refresh();
    return this.#series.frame();
  }

  get readerCount(): number {
    return this.#clients.size;
  }

  /**
   * Sends events to `body` until either side closes it. `clientFrameId` is the frame that the client
   * already has.
   */
  attach(body: Writable, clientFrameId: string): void {
    const { id } = this.current();
    const client = openEventClient({
      body,
      endsAtMs: this.#now() + this.#limits.streamLifetimeMs,
      clientFrameId,
      newestFrameEvents: () => frameEvents(this.#series.frame(), undefined, this.#now()),
    });
    this.#clients.add(client);
    body.on("close", () => {
      this.#clients.delete(client);
      if (this.#clients.size === 0) this.#stopTimers();
    });
    this.#heartbeatTimer ??= setInterval(
      () => this.#sendHeartbeats(),
      this.#limits.heartbeatMs,
    ).unref();
    // The time 0 skips the check for expiry, which a new stream does not need.
    if (clientFrameId === id) client.sendHeartbeat(heartbeatEvent(this.#now()), 0);
    else client.sendFrame(frameEvents(this.#series.frame(), undefined, this.#now()));
  }

  /** Ends all streams and stops watching. */
  close(): void {
    this.#stopWatching();
    this.#stopTimers();
    for (const client of this.#clients) client.end();
  }

  #stopTimers(): void {
    this.#queue.delete(this.#takeTurn);
    clearTimeout(this.#frameTimer);
    clearInterval(this.#heartbeatTimer);
    this.#frameTimer = undefined;
    this.#heartbeatTimer = undefined;
  }

  #refreshSoon(): void {
    const { coalesceMs } = this.#limits;
    this.#frameTimer ??= setTimeout(() => this.#queue.add(this.#takeTurn), coalesceMs).unref();
  }

  #refresh(): void {
    clearTimeout(this.#frameTimer);
    this.#frameTimer = undefined;
    if (!this.#isStale) return;
    this.#isStale = false;
    const previousFrame = this.#series.advance();
    if (previousFrame !== undefined && this.#clients.size > 0) this.#broadcast(previousFrame);
  }

  #broadcast(previousFrame: Frame): void {
    const events = frameEvents(this.#series.frame(), previousFrame, this.#now());
    for (const client of this.#clients) client.sendFrame(events);
  }

  #sendHeartbeats(): void {
    const nowMs = this.#now();
    for (const client of this.#clients) client.sendHeartbeat(heartbeatEvent(nowMs), nowMs);
  }
}

/** Prepares both forms of a frame's event. Each is serialized only when a client first needs it. */
function frameEvents(frame: Frame, previousFrame: Frame | undefined, nowMs: number): FrameEvents {
  const full = once(() => frameEvent(frame, frame.main, nowMs));
  const delta = previousFrame
    ? once(() => frameEvent(frame, diffFrame(previousFrame.main, frame.main), nowMs))
    : full;
  return { id: frame.id, full, delta, previousFrameId: previousFrame?.id ?? "" };
}

/** @see https://html.spec.whatwg.org/multipage/server-sent-events.html */
function frameEvent({ id, title }: Frame, main: PageNode, nowMs: number): string {
  return `id: ${id}\nevent: frame\ndata: ${JSON.stringify({ title, nowMs, main })}\n\n`;
}

function heartbeatEvent(nowMs: number): string {
  return `event: beat\ndata: ${JSON.stringify({ nowMs })}\n\n`;
}

/** A frame as a server-sent event, in two forms. */
export interface FrameEvents {
  readonly id: string;
  /** The full frame. */
  readonly full: () => string;
  /** The difference, for a client that has the frame `previousFrameId`. */
  readonly delta: () => string;
  readonly previousFrameId: string;
}

/** The connection of one open page. */
interface EventClient {
  /**
   * Sends a frame. Under backpressure it is skipped, and the newest frame is sent when the stream
   * drains.
   */
  readonly sendFrame: (events: FrameEvents) => void;
  /** Sends a heartbeat. Ends the stream if it has expired or the client has stopped reading. */
  readonly sendHeartbeat: (event: string, nowMs: number) => void;
  readonly end: () => void;
}

interface ClientOptions {
  readonly body: Writable;
  /**
   * When the stream ends, in epoch milliseconds. The limit clears out dead connections, while
   * active clients reconnect.
   */
  readonly endsAtMs: number;
  /** The frame that the client already has. */
  readonly clientFrameId: string;
  readonly newestFrameEvents: () => FrameEvents;
}

/** A client that stays under backpressure for more heartbeats than this is dropped. */
const MISSED_HEARTBEATS_MAX = 3;

export function openEventClient(options: ClientOptions): EventClient {
  const { body, endsAtMs, newestFrameEvents } = options;
  let frameId = options.clientFrameId;
  let missedHeartbeats = 0;
  let hasBackpressure = false;
  function writeEvent(event: string): void {
    if (body.writableEnded || body.destroyed) return;
    if (!body.write(event)) hasBackpressure = true;
  }
  function sendFrame(events: FrameEvents): void {
    if (hasBackpressure || events.id === frameId) return;
    const event = events.previousFrameId === frameId ? events.delta() : events.full();
    frameId = events.id;
    writeEvent(event);
  }
  body.on("drain", () => {
    hasBackpressure = false;
    missedHeartbeats = 0;
    sendFrame(newestFrameEvents());
  });
  writeEvent(RETRY_FIELD);
  return {
    sendFrame,
    sendHeartbeat(event, nowMs) {
      if (hasBackpressure) missedHeartbeats += 1;
      if (missedHeartbeats > MISSED_HEARTBEATS_MAX) body.destroy();
      else if (nowMs >= endsAtMs) body.end();
      else if (!hasBackpressure) writeEvent(event);
    },
    end: () => body.end(),
  };
}

/** Sets the client's reconnection delay, in milliseconds. */
const RETRY_FIELD = "retry: 2000\n\n";
