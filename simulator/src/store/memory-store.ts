import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { StatusError, tooLargeToStore } from "../base/status-error.ts";
import {
  type Change,
  type Collection,
  type Listing,
  type ObjectLocation,
  type ObjectStore,
  withRevision,
} from "./object-store.ts";
import { StateFile } from "./state-file.ts";
import { encodeChange, encodeHeader, encodeSnapshotObject } from "./state-format.ts";
import { type HistoryLimits, StoredCollection } from "./stored-collection.ts";

/**
 * The revision (resourceVersion counter) of an empty store. It is not 0, because resourceVersion 0 means
 * "any" in requests.
 */
const FIRST_REVISION = 1;

const LIMITS: StoreLimits = {
  objectsMax: 20_000,
  objectBytesMax: 1.5 * 1024 * 1024,
  bytesMax: 128 * 1024 * 1024,
  historyBytesMax: 16 * 1024 * 1024,
};

export interface StoreOptions {
  /**
   * The folder for the state file, which is created if missing. `undefined` keeps everything in memory.
   */
  readonly folder: string | undefined;
  /** The number of changes kept per collection, for watches and paginated lists. */
  readonly historyMax: number;
  readonly limits?: Partial<StoreLimits>;
  /** The size that the change log may reach before it is compacted. The default is 8 MiB. */
  readonly logBytesMin?: number;
  /** Receives a log message for each repair of the state file at startup. */
  readonly report?: (message: string) => void;
}

/**
 * Opens a cluster's store with its saved state. Change history does not survive a restart, so
 * `changesSince` returns `undefined` for earlier revisions.
 * @throws {EmbeddedError} If the folder is unwritable or in use, or its state is corrupt or of
 * another version.
 */
export function openStore(options: StoreOptions): ObjectStore {
  return new Store(options);
}

class Store implements ObjectStore {
  readonly #file: StateFile | undefined;
  readonly #limits: StoreLimits & { readonly historyMax: number };
  readonly #collections = new Map<string, StoredCollection>();
  readonly #feed = new ChangeFeed();
  /** The revision at which the store was opened. Earlier changes are unknown. */
  readonly #openedAtRevision: number;
  #revision = FIRST_REVISION;
  #objectCount = 0;
  #totalBytes = 0;

  constructor(options: StoreOptions) {
    const { folder, historyMax, limits, report = ignore } = options;
    this.#limits = { ...LIMITS, ...limits, historyMax };
    if (folder !== undefined) {
      const { logBytesMin } = options;
      this.#file = new StateFile({
        folder,
        firstRevision: FIRST_REVISION,
        report,
        ...(logBytesMin === undefined ? {} : { logBytesMin }),
      });
      this.#revision = this.#file.initialState.revision;
    }
    this.#openedAtRevision = this.#revision;
    for (const { location, object, sizeBytes } of this.#file?.initialState.changes ?? []) {
      this.#setInMemory(location, object, sizeBytes);
    }
  }

  get revision(): number {
    return this.#revision;
  }

  get(location: ObjectLocation): JsonObject | undefined {
    return this.#findCollection(location)?.table.get(location)?.object;
  }

  list(collection: Collection, namespace = ""): Listing {
    const entries = this.#findCollection(collection)?.table.entries(namespace) ?? [];
    return { items: entries.map(({ object }) => object), revision: this.#revision };
  }

  listAt(
    collection: Collection,
    query: { namespace: string; revision: number },
  ): Listing | undefined {
    if (query.revision > this.#revision) return undefined;
    const storedCollection = this.#findCollection(collection);
    if (storedCollection === undefined) {
      return query.revision < this.#openedAtRevision
        ? undefined
        : { items: [], revision: query.revision };
    }
    const items = storedCollection.itemsAt(query);
    return items === undefined ? undefined : { items, revision: query.revision };
  }

  put(location: ObjectLocation, object: JsonObject): JsonObject {
    const revision = this.#revision + 1;
    const stored = withRevision(object, revision);
    const line = encodeChange(revision, location, stored);
    const before = this.#findCollection(location)?.table.get(location);
    checkLimits(this.#limits, {
      objects: this.#objectCount + (before === undefined ? 1 : 0),
      objectBytes: line.length,
      bytes: this.#totalBytes + line.length - (before?.sizeBytes ?? 0),
    });
    this.#appendToFile(line);
    this.#setInMemory(location, stored, line.length);
    const kind = before === undefined ? "added" : "modified";
    this.#recordAndPublish(
      { kind, location, object: stored, before: before?.object, revision },
      line.length,
    );
    return stored;
  }

  remove(location: ObjectLocation): JsonObject | undefined {
    const before = this.get(location);
    if (before === undefined) return undefined;
    const revision = this.#revision + 1;
    const removed = withRevision(before, revision);
    const line = encodeChange(revision, location, undefined);
    const sizeBytes = this.#findCollection(location)?.table.get(location)?.sizeBytes ?? 0;
    this.#appendToFile(line);
    this.#setInMemory(location, undefined, 0);
    this.#recordAndPublish(
      { kind: "deleted", location, object: removed, before, revision },
      sizeBytes,
    );
    return removed;
  }

  changesSince(collection: Collection, revision: number): readonly Change[] | undefined {
    const storedCollection = this.#findCollection(collection);
    if (storedCollection !== undefined) return storedCollection.history.since(revision);
    return revision < this.#openedAtRevision ? undefined : [];
  }

  watch(listener: (change: Change) => void, collection?: Collection): () => void {
    return this.#feed.watch(listener, collection);
  }

  close(): void {
    this.#file?.close();
  }

  #appendToFile(line: Buffer): void {
    if (this.#file?.needsCompaction === true) this.#file.replace(this.#snapshotLines());
    this.#file?.append(line);
  }

  *#snapshotLines(): Generator<Buffer> {
    yield encodeHeader({ revision: this.#revision, objects: this.#objectCount });
    for (const { table } of this.#collections.values()) {
      for (const { location, object } of table.entries("")) {
        yield encodeSnapshotObject(location, object);
      }
    }
  }

  #setInMemory(location: ObjectLocation, object: JsonObject | undefined, sizeBytes: number): void {
    const { table } = this.#ensureCollection(location);
    const before = table.get(location);
    if (object === undefined) table.delete(location);
    else table.set({ location, object, sizeBytes });
    this.#objectCount += (object === undefined ? 0 : 1) - (before === undefined ? 0 : 1);
    this.#totalBytes += (object === undefined ? 0 : sizeBytes) - (before?.sizeBytes ?? 0);
  }

  #recordAndPublish(change: Change, sizeBytes: number): void {
    this.#revision = change.revision;
    this.#ensureCollection(change.location).history.add(change, sizeBytes);
    this.#feed.publish(change);
  }

  #findCollection({ group, plural }: Collection): StoredCollection | undefined {
    return this.#collections.get(`${group}/${plural}`);
  }

  #ensureCollection(collection: Collection): StoredCollection {
    const storedCollection =
      this.#findCollection(collection) ??
      new StoredCollection(this.#openedAtRevision, this.#limits);
    this.#collections.set(`${collection.group}/${collection.plural}`, storedCollection);
    return storedCollection;
  }
}

function ignore(): void {}

interface StoreLimits extends Omit<HistoryLimits, "historyMax"> {
  readonly objectsMax: number;
  /** The maximum size of one object's line in the state file. */
  readonly objectBytesMax: number;
  /** The maximum total size of all objects' lines in the state file. */
  readonly bytesMax: number;
}

/**
 * Checks the totals that the store would have after a write against its limits.
 * @throws {StatusError} 500 with etcd's message if the object is too large, 507 if the store would be
 * too full.
 */
function checkLimits(
  limits: StoreLimits,
  afterWrite: { objects: number; objectBytes: number; bytes: number },
): void {
  if (afterWrite.objectBytes > limits.objectBytesMax) throw tooLargeToStore();
  if (afterWrite.objects > limits.objectsMax) {
    throw storeFullError(`more than ${String(limits.objectsMax)} objects`);
  }
  if (afterWrite.bytes > limits.bytesMax) {
    throw storeFullError(`more than ${String(limits.bytesMax)} bytes`);
  }
}

function storeFullError(description: string): StatusError {
  const message = `the embedded cluster does not store ${description}: delete some objects first`;
  return new StatusError(507, { reason: "InsufficientStorage", message });
}

interface Watcher {
  readonly listener: (change: Change) => void;
  readonly collection: Collection | undefined;
}

/**
 * Delivers changes to watchers in revision order. A change made by a listener is queued until all
 * watchers have received the current one.
 */
class ChangeFeed {
  readonly #watchers = new Set<Watcher>();
  #queue: { readonly change: Change; readonly watchers: readonly Watcher[] }[] = [];
  #isPublishing = false;

  watch(listener: (change: Change) => void, collection: Collection | undefined): () => void {
    const watcher: Watcher = { listener, collection };
    this.#watchers.add(watcher);
    return () => {
      this.#watchers.delete(watcher);
    };
  }

  /**
   * Delivers a change. An exception from a listener is thrown to the caller, and the changes still
   * queued are delivered by the next call.
   */
  publish(change: Change): void {
    // Deliver the change only to the current watchers. One that subscribes later already sees this
    // change in the store.
    this.#queue.push({ change, watchers: [...this.#watchers] });
    if (this.#isPublishing) return;
    this.#isPublishing = true;
    try {
      this.#drainQueue();
    } finally {
      this.#isPublishing = false;
    }
  }

  #drainQueue(): void {
    for (let next = this.#queue.shift(); next !== undefined; next = this.#queue.shift()) {
      for (const watcher of next.watchers) {
        if (this.#isSubscribed(watcher, next.change)) watcher.listener(next.change);
      }
    }
  }

  #isSubscribed(watcher: Watcher, change: Change): boolean {
    if (!this.#watchers.has(watcher)) return false;
    const { collection } = watcher;
    if (collection === undefined) return true;
    return (
      collection.group === change.location.group && collection.plural === change.location.plural
    );
  }
}
