/**
 * A browser opens at most six HTTP/1.1 connections to a server for all its tabs, and each stream
 * holds one. The rest must stay free for links, forms and logs.
 */
const STREAMS_MAX = 2;

/**
 * Agrees with the browser's other tabs on who may keep a stream open: the visible ones that were
 * used last. It does not use Web Locks, which a page served over plain HTTP lacks.
 *
 * @param onChange Called when the answer may have changed.
 * @returns A function that says whether this tab may keep a stream open now.
 */
export function shareStreams(onChange: () => void): () => boolean {
  const channel = new BroadcastChannel("lockstep-streams");
  const ownId = Math.random();
  /** The visible tabs that were used after this one. */
  const newerTabs = new Set<number>();
  function announce(isVisible: boolean): void {
    newerTabs.clear();
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a channel has no target origin
    channel.postMessage([ownId, isVisible]);
  }
  function announceUse(): void {
    announce(!document.hidden);
    onChange();
  }
  channel.addEventListener("message", ({ data }: MessageEvent<readonly [number, boolean]>) => {
    const [id, isVisible] = data;
    if (isVisible) newerTabs.add(id);
    else newerTabs.delete(id);
    onChange();
  });
  document.addEventListener("visibilitychange", announceUse);
  addEventListener("focus", announceUse);
  addEventListener("pagehide", () => announce(false));
  announce(!document.hidden);
  return () => !document.hidden && newerTabs.size < STREAMS_MAX;
}
