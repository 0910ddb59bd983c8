import type { PageNode } from "../html/node.ts";
import { shareStreams } from "./stream-turn.ts";

/** A frame: the new version of the page, which the server sends after each change. */
interface FrameMessage {
  readonly title: string;
  /** The server's clock, epoch milliseconds. */
  readonly nowMs: number;
  readonly main: PageNode;
}

export interface EventOptions {
  /** The id of the frame that the page was loaded with. */
  readonly initialFrameId: string;
  /** The element that shows the connection state. */
  readonly connection: HTMLElement;
  readonly onFrame: (frame: FrameMessage) => void;
  readonly onHeartbeat: (nowMs: number) => void;
}

/** A silence this long counts as a lost connection. Heartbeats come every ten seconds. */
const SILENCE_MS = 25_000;
/** A disconnection is shown only if the last event is at least this old. */
const RECONNECT_GRACE_MS = 3_000;
/** The delay before reconnecting after an HTTP error, which `EventSource` does not retry. */
const RETRY_MS = 5_000;
/** How long a tab that may not keep a stream open waits between two updates. */
const POLL_MS = { visible: 3_000, hidden: 30_000 };

/**
 * Subscribes to the server's events until the user leaves the page, and shows the connection state.
 * A tab that may not keep a stream open polls: it disconnects after the first event of each stream.
 */
export function watchEvents(options: EventOptions): void {
  const { connection, onFrame, onHeartbeat } = options;
  let lastFrameId = options.initialFrameId;
  let lastEventAtMs = Date.now();
  let silentSinceMs = Date.now();
  /** `undefined` between two polls. */
  let source: EventSource | undefined;
  let retryTimer: ReturnType<typeof setTimeout> | undefined;
  const mayStream = shareStreams(() => {
    if (source === undefined && mayStream()) connect();
    else if (source?.readyState === EventSource.OPEN && !mayStream()) pause();
  });

  function markAlive(nowMs: number): void {
    lastEventAtMs = Date.now();
    silentSinceMs = lastEventAtMs;
    onHeartbeat(nowMs);
    showConnection(connection, "live", "Live");
    if (!mayStream()) pause();
  }
  function pause(): void {
    disconnect();
    source = undefined;
    retryTimer = setTimeout(connect, document.hidden ? POLL_MS.hidden : POLL_MS.visible);
  }
  function disconnect(): void {
    clearTimeout(retryTimer);
    source?.close();
  }
  function connect(): void {
    disconnect();
    silentSinceMs = Date.now();
    const page = location.pathname + location.search;
    const query = new URLSearchParams({ page, frame: lastFrameId });
    source = new EventSource(`/events?${query.toString()}`);
    source.addEventListener("frame", (event) => {
      const frame = readMessage(event);
      lastFrameId = event.lastEventId;
      onFrame(frame);
      markAlive(frame.nowMs);
    });
    // The server's heartbeat.
    source.addEventListener("beat", (event) => markAlive(readMessage(event).nowMs));
    source.addEventListener("error", () => {
      if (source?.readyState !== EventSource.CLOSED) return;
      retryTimer = setTimeout(connect, RETRY_MS);
      // After the session has ended, a reload shows the login page.
      void fetch("/events", { method: "HEAD" }).then(
        ({ status }) => status === 401 && location.reload(),
        () => undefined,
      );
    });
  }
  function checkConnection(): void {
    if (source === undefined) return;
    const silentMs = Date.now() - silentSinceMs;
    const isDisconnected = source.readyState !== EventSource.OPEN;
    if (silentMs < (isDisconnected ? RECONNECT_GRACE_MS : SILENCE_MS)) return;
    const time = new Date(lastEventAtMs).toLocaleTimeString();
    const text = `Connection lost; showing the status as of ${time}. Reconnecting.`;
    showConnection(connection, "lost", text);
    // The browser never times out an open but silent connection.
    if (!isDisconnected && silentMs > SILENCE_MS * 2) connect();
  }
  connect();
  setInterval(checkConnection, 1000);
  addEventListener("pagehide", disconnect);
  addEventListener("pageshow", (event) => {
    if (event.persisted) connect();
  });
}

/**
 * Shows the connection state. It writes only on a change, because screen readers announce every
 * write to a live region.
 */
function showConnection(indicator: HTMLElement, state: "live" | "lost", text: string): void {
  if (indicator.dataset["connection"] === state) return;
  indicator.dataset["connection"] = state;
  indicator.textContent = text;
  document.body.toggleAttribute("data-lost", state === "lost");
}

function readMessage(event: MessageEvent<unknown>): FrameMessage {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- it comes from our own server, and is never parsed as HTML
  return JSON.parse(String(event.data)) as FrameMessage;
}
