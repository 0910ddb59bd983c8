import { ClusterError } from "../../../core/model/base/errors.ts";
import { textAt } from "../../../core/model/object/json.ts";
import { translateApiError } from "../http/api-errors.ts";
import { METADATA_ONLY } from "../resources/kind-search.ts";
import { describeSelection, resourcePath, selectionQuery } from "../resources/paths.ts";
import {
  RECONNECT_MS,
  type WatchEvent,
  type WatchListener,
  WatchStream,
  type WatchTarget,
} from "./watch-stream.ts";

export interface Subscriber extends WatchListener {
  /** Lists the subscriber's own selection, and returns the resource version of the list. */
  readonly list: () => Promise<string>;
}

interface Subscription {
  readonly onEvent: (event: WatchEvent, version: bigint) => void;
  readonly onEnd: () => void;
}

/**
 * The most events that are buffered while a subscriber lists. Beyond this, it has to start again.
 */
const BACKLOG_MAX = 20_000;

/**
 * One wide watch that feeds many informers. It stores no objects: each informer lists its own selection, and receives
 * the events that are newer than that list. The watch ends at the first gap, and its subscribers list again.
 */
export class SharedWatch {
  /** Resolves to false if RBAC or the server rules out this watch. Rejects on other errors. */
  readonly opened: Promise<boolean>;
  readonly #subscriptions = new Set<Subscription>();
  readonly #stopController = new AbortController();
  #stream: WatchStream | undefined;
  #error: Error | undefined;

  constructor(target: WatchTarget) {
    this.opened = new Promise((resolve, reject) => {
      this.#run(target, resolve).then(
        () => this.stop(),
        (error: Error) => {
          if (error instanceof ClusterError && error.code === "forbidden") resolve(false);
          else if (!this.isStopped) {
            this.#error = error;
            reject(error);
          }
          this.stop();
        },
      );
      this.#stopController.signal.addEventListener("abort", () => resolve(true));
    });
  }

  get isStopped(): boolean {
    return this.#stopController.signal.aborted;
  }

  stop(): void {
    this.#stopController.abort();
    for (const { onEnd } of this.#subscriptions) onEnd();
  }

  /**
   * Delivers events to the subscriber until the watch ends or the signal aborts.
   * @throws {ClusterError}
   */
  async feed(subscriber: Subscriber, signal: AbortSignal): Promise<void> {
    const watchVersion = BigInt(this.#stream?.resourceVersion ?? 0);
    const backlog: [WatchEvent, bigint][] = [];
    let listVersion: bigint | undefined;
    let endFeed: (() => void) | undefined;
    const subscription: Subscription = {
      onEvent(event, version) {
        if (listVersion === undefined) {
          if (backlog.length < BACKLOG_MAX) backlog.push([event, version]);
        } else if (version > listVersion && !signal.aborted) subscriber.onEvent(event);
      },
      onEnd: () => endFeed?.(),
    };
    this.#subscriptions.add(subscription);
    signal.addEventListener("abort", subscription.onEnd);
    try {
      listVersion = BigInt(await subscriber.list());
      // A fresh list that is older than the watch means that the cluster was rebuilt or restored.
      if (listVersion < watchVersion) this.stop();
      if (!this.isStopped && !signal.aborted && backlog.length < BACKLOG_MAX) {
        await new Promise<void>((resolve) => {
          endFeed = resolve;
          subscriber.onOpen();
          for (const [event, version] of backlog.splice(0)) subscription.onEvent(event, version);
        });
      }
      if (this.#error !== undefined) throw this.#error;
    } finally {
      this.#subscriptions.delete(subscription);
      signal.removeEventListener("abort", subscription.onEnd);
    }
  }

  async #run(target: WatchTarget, onOpened: (isUsable: boolean) => void): Promise<void> {
    const { signal } = this.#stopController;
    const startVersion = await readResourceVersion(target, signal);
    // Aggregated APIs need not use versions that can be ordered.
    if (!/^\d+$/.test(startVersion)) return onOpened(false);
    const stream = new WatchStream(target, startVersion);
    this.#stream = stream;
    let reconnectTimer: NodeJS.Timeout | undefined;
    const listener: WatchListener = {
      onOpen() {
        clearTimeout(reconnectTimer);
        onOpened(true);
      },
      onEvent: (event) => {
        const version = BigInt(event.resourceVersion);
        for (const { onEvent } of this.#subscriptions) onEvent(event, version);
      },
    };
    while (stream.canResume && !signal.aborted) {
      // A watch that ends before this time has failed, and is not resumed.
      const healthyAtMs = Date.now() + target.times.shortWatchMs;
      await stream.watch(listener, signal).catch((error: unknown) => {
        const isDisconnected = error instanceof ClusterError && error.code === "unreachable";
        if (!isDisconnected || !stream.canResume || Date.now() < healthyAtMs) throw error;
      });
      if (Date.now() < healthyAtMs) return;
      reconnectTimer = setTimeout(() => this.stop(), RECONNECT_MS).unref();
    }
  }
}

async function readResourceVersion(
  { client, kind, selection }: WatchTarget,
  signal: AbortSignal,
): Promise<string> {
  const query = new URLSearchParams({ ...selectionQuery(selection), limit: "1" });
  const path = `${resourcePath(kind, selection)}?${query.toString()}`;
  const response = await client.send({ method: "GET", path, accept: METADATA_ONLY, signal });
  if (response.status === 200) return textAt(response.body, "metadata", "resourceVersion") ?? "";
  throw translateApiError(response, { what: describeSelection(selection), isSecret: false });
}
