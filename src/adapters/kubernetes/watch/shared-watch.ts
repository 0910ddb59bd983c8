import { Index } from "../../../core/model/base/collections.ts";
import { ClusterError } from "../../../core/model/base/errors.ts";
import { type JsonObject, numberAt, textAt } from "../../../core/model/object/json.ts";
import { idOf } from "../../../core/model/object/live-object.ts";
import { type ObjectKey, objectKey } from "../../../core/model/object/object-id.ts";
import type { ObjectSelection } from "../../../ports/cluster-port.ts";
import { translateApiError } from "../http/api-errors.ts";
import { METADATA_ONLY_ACCEPT } from "../resources/kind-search.ts";
import { listAllObjects } from "../resources/list.ts";
import { describeSelection, resourcePath, selectionQuery } from "../resources/paths.ts";
import { isSharedListWorthwhile, type Partition, partitionValueOf } from "./partitions.ts";
import { SharedList } from "./shared-list.ts";
import {
  isNewerResourceVersion,
  type WatchEvent,
  type WatchListener,
  WatchStream,
  type WatchTarget,
} from "./watch-stream.ts";

/** An informer that receives its events from a `SharedWatch`. */
export interface Subscriber {
  /** The ApplySet, name or namespace that the subscriber selects. */
  readonly partition: string;
  /** The resource version that the subscriber has reached. A shared list that is older is not used. */
  readonly version: string;
  /** Lists the subscriber's own selection, and returns the resource version of the list. */
  readonly list: () => Promise<string>;
  /**
   * Receives the subscriber's part of the shared list, which saves a call of `list`. Absent if the
   * subscriber needs a fresh list from the server.
   */
  readonly onSharedList?:
    | ((objects: ReadonlyMap<ObjectKey, JsonObject>, version: string) => void)
    | undefined;
  /** @param readVersion Returns the version up to which the subscriber has all its events. */
  readonly onOpen: (readVersion: () => string) => void;
  /** @param isSelected False if the object has just moved out of the subscriber's partition. */
  readonly onEvent: (event: WatchEvent, isSelected: boolean) => void;
}

interface Subscription {
  readonly onEvent: Subscriber["onEvent"];
  readonly onEnd: () => void;
}

/** The most events that are buffered while a subscriber lists. Beyond this, it has to list again. */
const BACKLOG_MAX = 20_000;

/**
 * The most objects in a shared list that is partitioned by name or namespace. In a larger list,
 * most objects belong to no stack, so each informer lists its own selection instead.
 */
const SHARED_LIST_OBJECTS_MAX = 10_000;

/**
 * One list and watch that serve many informers, each of which selects one partition: an ApplySet, a
 * name or a namespace. An informer starts from its part of the shared list, or from a list of its
 * own, and then receives the newer events of its partition. If events may have been missed, the
 * watch ends and its subscribers start again.
 */
export class SharedWatch {
  /**
   * Resolves to true once the watch has opened or stopped, and to false if RBAC or the server rules
   * it out. Rejects on other errors.
   */
  readonly isAvailable: Promise<boolean>;
  readonly #partitionBy: Partition["by"];
  readonly #subscriptionsByPartition = new Index<Subscription>();
  readonly #allSubscriptions = new Set<Subscription>();
  /** The ApplySet of each object. Unlike a name or a namespace, it can change. */
  readonly #applySetByObject = new Map<ObjectKey, string>();
  readonly #stopController = new AbortController();
  #sharedList: SharedList | undefined;
  /** The resource version of the last event that was delivered. */
  #deliveredVersion = "0";
  #error: Error | undefined;

  /** @param sampleSelection The selection of any one subscriber. It determines which fields are cached. */
  constructor(target: WatchTarget, by: Partition["by"], sampleSelection: ObjectSelection) {
    this.#partitionBy = by;
    this.isAvailable = new Promise((resolve, reject) => {
      this.#run(target, sampleSelection, resolve).then(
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
    this.#sharedList?.drop();
    for (const { onEnd } of this.#allSubscriptions) onEnd();
  }

  /**
   * Delivers events to the subscriber until the watch ends or the signal aborts.
   * @throws {ClusterError}
   */
  async feed(subscriber: Subscriber, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const watchVersion = this.#deliveredVersion;
    const backlog: Parameters<Subscriber["onEvent"]>[] = [];
    let listVersion: string | undefined;
    let endVersion: string | undefined;
    let endFeed: (() => void) | undefined;
    const subscription: Subscription = {
      onEvent(event, isSelected) {
        if (listVersion === undefined) {
          if (backlog.length < BACKLOG_MAX) backlog.push([event, isSelected]);
        } else if (isNewerResourceVersion(event.resourceVersion, listVersion) && !signal.aborted) {
          subscriber.onEvent(event, isSelected);
        }
      },
      onEnd: () => {
        endVersion ??= this.#deliveredVersion;
        endFeed?.();
      },
    };
    this.#subscriptionsByPartition.add(subscriber.partition, subscription);
    this.#allSubscriptions.add(subscription);
    signal.addEventListener("abort", subscription.onEnd);
    try {
      const objects = this.#sharedList?.take(subscriber.partition);
      const usesSharedList =
        objects !== undefined &&
        subscriber.onSharedList !== undefined &&
        !isNewerResourceVersion(subscriber.version, watchVersion);
      if (usesSharedList) subscriber.onSharedList(objects, watchVersion);
      const startVersion = usesSharedList ? watchVersion : await subscriber.list();
      listVersion = startVersion;
      // A fresh list that is older than the watch means that the cluster was rebuilt or restored.
      if (isNewerResourceVersion(watchVersion, startVersion)) this.stop();
      if (!this.isStopped && !signal.aborted && backlog.length < BACKLOG_MAX) {
        await new Promise<void>((resolve) => {
          endFeed = resolve;
          for (const eventArgs of backlog.splice(0)) subscription.onEvent(...eventArgs);
          subscriber.onOpen(() => {
            const version = endVersion ?? this.#deliveredVersion;
            return isNewerResourceVersion(version, startVersion) ? version : startVersion;
          });
        });
      }
      if (this.#error !== undefined) throw this.#error;
    } finally {
      this.#subscriptionsByPartition.delete(subscriber.partition, subscription);
      this.#allSubscriptions.delete(subscription);
      signal.removeEventListener("abort", subscription.onEnd);
    }
  }

  async #run(
    target: WatchTarget,
    sampleSelection: ObjectSelection,
    setAvailable: (isAvailable: boolean) => void,
  ): Promise<void> {
    const { signal } = this.#stopController;
    const startVersion = await this.#listInitialObjects(target, sampleSelection);
    // Sharing requires resource versions that can be ordered. An aggregated API may not have them.
    if (!/^\d+$/.test(startVersion)) return setAvailable(false);
    this.#deliveredVersion = startVersion;
    const stream = new WatchStream(target, startVersion);
    let reconnectTimer: NodeJS.Timeout | undefined;
    const listener: WatchListener = {
      onOpen() {
        clearTimeout(reconnectTimer);
        setAvailable(true);
      },
      onEvent: (event) => this.#deliver(event),
    };
    while (stream.canResume && !signal.aborted) {
      // A watch that ends before this time has failed, and is not resumed.
      const healthyAtMs = Date.now() + target.times.shortWatchMs;
      await stream.watch(listener, signal).catch((error: unknown) => {
        const isUnreachable = error instanceof ClusterError && error.code === "unreachable";
        if (!isUnreachable || !stream.canResume || Date.now() < healthyAtMs) throw error;
      });
      if (Date.now() < healthyAtMs) return;
      reconnectTimer = setTimeout(() => this.stop(), target.times.reconnectMs).unref();
    }
  }

  /**
   * Fills the shared list, unless it is not worthwhile for this kind or would be too large.
   *
   * @returns the resource version from which to watch.
   */
  async #listInitialObjects(
    target: WatchTarget,
    sampleSelection: ObjectSelection,
  ): Promise<string> {
    const { client, kind, selection } = target;
    const { signal } = this.#stopController;
    if (this.#partitionBy !== "applySet") {
      const { resourceVersion, count } = await probeList(target, signal);
      if (!isSharedListWorthwhile(this.#partitionBy, selection)) return resourceVersion;
      if (count > SHARED_LIST_OBJECTS_MAX) return resourceVersion;
    }
    const { resourceVersion } = await listAllObjects(client, {
      path: resourcePath(kind, selection),
      query: selectionQuery(selection),
      what: describeSelection(selection),
      signal,
      onStart: () => {
        this.#sharedList = new SharedList(this.#partitionBy, sampleSelection);
        this.#applySetByObject.clear();
      },
      transform: (item) => {
        const object = { apiVersion: selection.apiVersion, kind: selection.kind, ...item };
        this.#swapApplySet(objectKey(idOf(object)), partitionValueOf(object, this.#partitionBy));
        this.#sharedList?.set(object);
        return STORED_ELSEWHERE;
      },
    });
    this.#sharedList?.dropLater();
    return resourceVersion;
  }

  #deliver(event: WatchEvent): void {
    const { type, key, object } = event;
    if (type !== "BOOKMARK") {
      const partition = partitionValueOf(object, this.#partitionBy);
      const previousPartition =
        this.#swapApplySet(key, type === "DELETED" ? undefined : partition) ?? partition;
      this.#sharedList?.delete(previousPartition, key);
      if (type !== "DELETED") this.#sharedList?.set(object);
      if (previousPartition !== partition) {
        for (const { onEvent } of this.#subscriptionsByPartition.get(previousPartition)) {
          onEvent(event, false);
        }
      }
      for (const { onEvent } of this.#subscriptionsByPartition.get(partition)) onEvent(event, true);
    }
    this.#deliveredVersion = event.resourceVersion;
  }

  /** Records an object's current ApplySet, and returns its previous one. */
  #swapApplySet(key: ObjectKey, applySet: string | undefined): string | undefined {
    if (this.#partitionBy !== "applySet") return undefined;
    const previous = this.#applySetByObject.get(key);
    if (applySet === undefined) this.#applySetByObject.delete(key);
    else if (applySet !== previous) this.#applySetByObject.set(key, applySet);
    return previous;
  }
}

/** The placeholder that `listAllObjects` collects for each item, because `SharedList` keeps the objects. */
const STORED_ELSEWHERE = {};

/**
 * Lists one item to learn the current resource version and the number of objects. With a label
 * selector the server reports no number, and `count` is 1.
 */
async function probeList(
  { client, kind, selection }: WatchTarget,
  signal: AbortSignal,
): Promise<{ readonly resourceVersion: string; readonly count: number }> {
  const query = new URLSearchParams({ ...selectionQuery(selection), limit: "1" });
  const path = `${resourcePath(kind, selection)}?${query.toString()}`;
  const response = await client.send({ method: "GET", path, accept: METADATA_ONLY_ACCEPT, signal });
  if (response.status !== 200) {
    throw translateApiError(response, { what: describeSelection(selection), isSecret: false });
  }
  return {
    resourceVersion: textAt(response.body, "metadata", "resourceVersion") ?? "",
    count: 1 + (numberAt(response.body, "metadata", "remainingItemCount") ?? 0),
  };
}
