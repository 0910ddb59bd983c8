import { Index } from "../../../core/model/base/collections.ts";
import { ClusterError } from "../../../core/model/base/errors.ts";
import { type JsonObject, numberAt, textAt } from "../../../core/model/object/json.ts";
import { idOf } from "../../../core/model/object/live-object.ts";
import { type ObjectKey, objectKey } from "../../../core/model/object/object-id.ts";
import type { Selection } from "../../../ports/cluster-port.ts";
import { translateApiError } from "../http/api-errors.ts";
import { METADATA_ONLY } from "../resources/kind-search.ts";
import { listPages } from "../resources/list.ts";
import { describeSelection, resourcePath, selectionQuery } from "../resources/paths.ts";
import { isWorthListing, type Partition, partitionValueOf } from "./partitions.ts";
import { SharedList } from "./shared-list.ts";
import {
  isAfter,
  RECONNECT_MS,
  type WatchEvent,
  type WatchListener,
  WatchStream,
  type WatchTarget,
} from "./watch-stream.ts";

export interface Subscriber {
  /** The `value` of its partition. */
  readonly partition: string;
  /** The version that it has reached so far. It never goes back to an older one without a fresh list. */
  readonly version: string;
  /** Lists the subscriber's own selection, and returns the resource version of the list. */
  readonly list: () => Promise<string>;
  /** Takes its part of the wide list in place of `list`. Absent if it needs a fresh list. */
  readonly take?:
    | ((objects: ReadonlyMap<ObjectKey, JsonObject>, version: string) => void)
    | undefined;
  /** @param readVersion The version up to which the subscriber has had all its events. */
  readonly onOpen: (readVersion: () => string) => void;
  /** An event that is not selected is about an object that has left the partition. */
  readonly onEvent: (event: WatchEvent, isSelected: boolean) => void;
}

interface Subscription {
  readonly onEvent: Subscriber["onEvent"];
  readonly onEnd: () => void;
}

/**
 * The most events that are buffered while a subscriber lists. Beyond this, it has to start again.
 */
const BACKLOG_MAX = 20_000;

/**
 * The most objects in a wide list that is not limited to members. In a larger cluster, most are of
 * no stack, so each informer lists its own.
 */
const LISTED_MAX = 10_000;

/**
 * One wide list and watch that feed many informers. Each starts from its part of the list or from a
 * list of its own, and receives the newer events of its partition. The watch ends at the first gap,
 * and its subscribers start again.
 */
export class SharedWatch {
  /** Resolves to false if RBAC or the server rules out this watch. Rejects on other errors. */
  readonly opened: Promise<boolean>;
  readonly #by: Partition["by"];
  readonly #subscriptions = new Index<Subscription>();
  readonly #allSubscriptions = new Set<Subscription>();
  /** The ApplySet of each object. Unlike a name or a namespace, it can change. */
  readonly #applySets = new Map<ObjectKey, string>();
  readonly #stopController = new AbortController();
  #list: SharedList | undefined;
  /** The version of the last event that was delivered. */
  #version = "0";
  #error: Error | undefined;

  /** @param sample One of the selections that it feeds. */
  constructor(target: WatchTarget, by: Partition["by"], sample: Selection) {
    this.#by = by;
    this.opened = new Promise((resolve, reject) => {
      this.#run(target, sample, resolve).then(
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
    this.#list?.drop();
    for (const { onEnd } of this.#allSubscriptions) onEnd();
  }

  /**
   * Delivers events to the subscriber until the watch ends or the signal aborts.
   * @throws {ClusterError}
   */
  async feed(subscriber: Subscriber, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const watchVersion = this.#version;
    const backlog: Parameters<Subscriber["onEvent"]>[] = [];
    let listVersion: string | undefined;
    let endVersion: string | undefined;
    let endFeed: (() => void) | undefined;
    const subscription: Subscription = {
      onEvent(event, isSelected) {
        if (listVersion === undefined) {
          if (backlog.length < BACKLOG_MAX) backlog.push([event, isSelected]);
        } else if (isAfter(event.resourceVersion, listVersion) && !signal.aborted) {
          subscriber.onEvent(event, isSelected);
        }
      },
      onEnd: () => {
        endVersion ??= this.#version;
        endFeed?.();
      },
    };
    this.#subscriptions.add(subscriber.partition, subscription);
    this.#allSubscriptions.add(subscription);
    signal.addEventListener("abort", subscription.onEnd);
    try {
      const objects = this.#list?.take(subscriber.partition);
      const hasTaken =
        objects !== undefined &&
        subscriber.take !== undefined &&
        !isAfter(subscriber.version, watchVersion);
      if (hasTaken) subscriber.take(objects, watchVersion);
      const startVersion = hasTaken ? watchVersion : await subscriber.list();
      listVersion = startVersion;
      // A fresh list that is older than the watch means that the cluster was rebuilt or restored.
      if (isAfter(watchVersion, startVersion)) this.stop();
      if (!this.isStopped && !signal.aborted && backlog.length < BACKLOG_MAX) {
        await new Promise<void>((resolve) => {
          endFeed = resolve;
          for (const each of backlog.splice(0)) subscription.onEvent(...each);
          subscriber.onOpen(() => {
            const version = endVersion ?? this.#version;
            return isAfter(version, startVersion) ? version : startVersion;
          });
        });
      }
      if (this.#error !== undefined) throw this.#error;
    } finally {
      this.#subscriptions.delete(subscriber.partition, subscription);
      this.#allSubscriptions.delete(subscription);
      signal.removeEventListener("abort", subscription.onEnd);
    }
  }

  async #run(
    target: WatchTarget,
    sample: Selection,
    onOpened: (isUsable: boolean) => void,
  ): Promise<void> {
    const { signal } = this.#stopController;
    const startVersion = await this.#start(target, sample);
    // Aggregated APIs need not use versions that can be ordered.
    if (!/^\d+$/.test(startVersion)) return onOpened(false);
    this.#version = startVersion;
    const stream = new WatchStream(target, startVersion);
    let reconnectTimer: NodeJS.Timeout | undefined;
    const listener: WatchListener = {
      onOpen() {
        clearTimeout(reconnectTimer);
        onOpened(true);
      },
      onEvent: (event) => this.#deliver(event),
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

  /** Lists the wide selection if that is worth it. @returns the version from which to watch. */
  async #start(target: WatchTarget, sample: Selection): Promise<string> {
    const { client, kind, selection } = target;
    const { signal } = this.#stopController;
    if (this.#by !== "applySet") {
      const { resourceVersion, count } = await probeList(target, signal);
      if (!isWorthListing(this.#by, selection) || count > LISTED_MAX) return resourceVersion;
    }
    const { resourceVersion } = await listPages(client, {
      path: resourcePath(kind, selection),
      query: selectionQuery(selection),
      what: describeSelection(selection),
      signal,
      onStart: () => {
        this.#list = new SharedList(this.#by, sample);
        this.#applySets.clear();
      },
      transform: (item) => {
        const object = { apiVersion: selection.apiVersion, kind: selection.kind, ...item };
        this.#move(objectKey(idOf(object)), partitionValueOf(object, this.#by));
        this.#list?.set(object);
        return STORED_ELSEWHERE;
      },
    });
    this.#list?.dropLater();
    return resourceVersion;
  }

  #deliver(event: WatchEvent): void {
    const { type, key, object } = event;
    if (type !== "BOOKMARK") {
      const value = partitionValueOf(object, this.#by);
      const previous = this.#move(key, type === "DELETED" ? undefined : value) ?? value;
      this.#list?.delete(previous, key);
      if (type !== "DELETED") this.#list?.set(object);
      if (previous !== value) {
        for (const { onEvent } of this.#subscriptions.get(previous)) onEvent(event, false);
      }
      for (const { onEvent } of this.#subscriptions.get(value)) onEvent(event, true);
    }
    this.#version = event.resourceVersion;
  }

  /** Records an object's ApplySet. @returns the one before. */
  #move(key: ObjectKey, applySet: string | undefined): string | undefined {
    if (this.#by !== "applySet") return undefined;
    const previous = this.#applySets.get(key);
    if (applySet === undefined) this.#applySets.delete(key);
    else if (applySet !== previous) this.#applySets.set(key, applySet);
    return previous;
  }
}

const STORED_ELSEWHERE = {};

/** The version of a list, and its length. The server gives no length for a list with a label selector. */
async function probeList(
  { client, kind, selection }: WatchTarget,
  signal: AbortSignal,
): Promise<{ readonly resourceVersion: string; readonly count: number }> {
  const query = new URLSearchParams({ ...selectionQuery(selection), limit: "1" });
  const path = `${resourcePath(kind, selection)}?${query.toString()}`;
  const response = await client.send({ method: "GET", path, accept: METADATA_ONLY, signal });
  if (response.status !== 200) {
    throw translateApiError(response, { what: describeSelection(selection), isSecret: false });
  }
  return {
    resourceVersion: textAt(response.body, "metadata", "resourceVersion") ?? "",
    count: 1 + (numberAt(response.body, "metadata", "remainingItemCount") ?? 0),
  };
}
