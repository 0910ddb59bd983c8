import { put } from "../../core/base/collections.ts";
import { CONTROL_KEYS } from "../../core/base/control-keys.ts";
import type { JsonObject } from "../../core/object/json.ts";
import { type ObjectKey, objectKey } from "../../core/object/object-id.ts";
import { isLabelled } from "../../core/restart/rules.ts";
import { explainUnnamed } from "../../core/restart/source-report.ts";
import { listKey, type SourceReading, type SourceView } from "../../core/restart/source-view.ts";
import type { Selection } from "../../ports/cluster-port.ts";
import { isNewer, namedSelection, scopeOfKey } from "../runtime/selections.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { SLOW_REASON } from "../runtime/slow-requests.ts";
import type { RevisionIndex } from "./revision-index.ts";
import type { Watches } from "./watches.ts";

/** The most referenced objects that are watched by name. */
const NAMED_MAX = 500;

/** How long to wait before reading an unreadable object again. */
const RETRY_MS = 60_000;

/** Tracks the Secrets and ConfigMaps whose changes restart the stack's workloads. */
export class References {
  readonly #setup: StackSetup;
  readonly #watches: Watches;
  readonly #followed = new Map<ObjectKey, JsonObject>();
  readonly #read = new Map<ObjectKey, SourceReading>();
  /** Results of GETs for objects that no watch covers, without their data. */
  readonly #remembered = new Map<ObjectKey, SourceReading>();
  readonly #retryAtMs = new Map<ObjectKey, number>();
  #used: ReadonlySet<ObjectKey> = new Set();
  /** By `listKey`. */
  #lists: ReadonlyMap<string, Selection> = new Map();
  #named: ReadonlyMap<ObjectKey, Selection> = new Map();
  #leftOut = 0;

  constructor(setup: StackSetup, watches: Watches) {
    this.#setup = setup;
    this.#watches = watches;
  }

  get selections(): readonly Selection[] {
    return [...this.#lists.values(), ...this.#named.values()];
  }

  get keys(): readonly ObjectKey[] {
    return [...this.#used, ...this.#followed.keys(), ...this.#read.keys()];
  }

  /** Unreadable objects, whose entries expire without an event. */
  get expiring(): Iterable<ObjectKey> {
    return this.#retryAtMs.keys();
  }

  select({ references }: RevisionIndex): void {
    const { config, ports, rules } = this.#setup;
    const watchesAll = rules.restarts.watch === "all";
    const labelSelector = watchesAll ? "" : `${CONTROL_KEYS.watchedBy}=${rules.manager}`;
    this.#used = new Set(references.map(({ id }) => objectKey(id)));
    this.#lists = new Map(
      references.map(({ id }) => [
        listKey(id),
        { apiVersion: "v1", kind: id.kind, namespace: id.namespace, labelSelector, name: "" },
      ]),
    );
    const requested = new Map(
      references
        .filter(({ isRequested }) => isRequested && !watchesAll)
        .map(({ id }) => [objectKey(id), namedSelection({ id, apiVersion: "v1" })]),
    );
    this.#named = new Map([...requested].slice(0, NAMED_MAX));
    this.#leftOut = requested.size - this.#named.size;
    if (this.#leftOut > 0) ports.log.warn(explainUnnamed(this.#leftOut), { stack: config.name });
  }

  /** Reads one object from the watches. `written` is our own write that they may not show yet. @returns whether it changed. */
  update(key: ObjectKey, written: JsonObject | undefined): boolean {
    const [named, list] = [this.#named.get(key), this.#lists.get(listKey(scopeOfKey(key)))].map(
      (each) => each && this.#watches.stateOf(each),
    );
    const seen = named?.objects.get(key) ?? list?.objects.get(key);
    const object = seen && written && isNewer(written, seen) ? written : seen;
    const isAbsent = named?.kind === "synced" && !named.objects.has(key);
    const reading =
      this.#recall(key, object !== undefined) ?? (isAbsent ? ABSENT_READING : undefined);
    return [put(this.#followed, key, object), put(this.#read, key, reading)].includes(true);
  }

  /** A fresh read counts until the next `update` of its key. */
  noteRead(key: ObjectKey, reading: SourceReading | undefined): void {
    if (reading === undefined) {
      this.#read.set(key, { isFresh: true, sighting: { kind: "unreadable", reason: SLOW_REASON } });
      return;
    }
    const { ports, rules } = this.#setup;
    const { sighting } = reading;
    this.#read.set(key, reading);
    put(
      this.#retryAtMs,
      key,
      sighting.kind === "unreadable" ? ports.clock.now() + RETRY_MS : undefined,
    );
    if (sighting.kind !== "present") this.#remembered.set(key, { isFresh: false, sighting });
    else if (sighting.object !== undefined && isLabelled(sighting.object, rules.manager)) {
      this.#remembered.delete(key);
    } else {
      this.#remembered.set(key, {
        isFresh: false,
        sighting: { kind: "present", object: undefined },
      });
    }
  }

  view(keys: Pick<SourceView, "keys" | "reason">): SourceView {
    const lists = new Map(
      [...this.#lists].map(([list, selection]) => {
        const state = this.#watches.stateOf(selection);
        return [
          list,
          state?.kind === "synced" ? "" : state?.reason || "they have not been listed yet",
        ];
      }),
    );
    return { ...keys, followed: this.#followed, lists, read: this.#read, leftOut: this.#leftOut };
  }

  #recall(key: ObjectKey, isWatched: boolean): SourceReading | undefined {
    const retryAtMs = this.#retryAtMs.get(key);
    if (
      isWatched ||
      !this.#used.has(key) ||
      (retryAtMs !== undefined && retryAtMs <= this.#setup.ports.clock.now())
    ) {
      this.#remembered.delete(key);
      this.#retryAtMs.delete(key);
    }
    return this.#remembered.get(key);
  }
}

const ABSENT_READING: SourceReading = { isFresh: false, sighting: { kind: "absent" } };
