import { setOrDelete } from "../../core/model/base/collections.ts";
import { CONTROL_KEYS } from "../../core/model/base/control-keys.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { type ObjectKey, objectKey } from "../../core/model/object/object-id.ts";
import { hasWatchLabel } from "../../core/rollout/restart/rules.ts";
import {
  type ConfigSourceRead,
  type ConfigSourceView,
  listKey,
} from "../../core/rollout/restart/source-view.ts";
import { explainWatchLimit } from "../../core/rollout/restart/warnings.ts";
import { isStoreSecret } from "../../core/state/objects/revision-secret.ts";
import type { ObjectSelection } from "../../ports/cluster-port.ts";
import { isForbidden } from "../runtime/access/fallback-watch.ts";
import { isNewer, kindAndNamespaceOf, namedSelection } from "../runtime/selections.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { SLOW_REASON } from "../runtime/slow-requests.ts";
import type { RevisionIndex } from "./revision-index.ts";
import type { Watches } from "./watches.ts";

/** The maximum number of referenced objects watched by name. */
const NAMED_WATCHES_MAX = 500;

/** How long to wait before reading an unreadable object again. */
const RETRY_MS = 60_000;

/** Tracks the Secrets and ConfigMaps whose changes restart the stack's workloads. */
export class ReferencedObjects {
  readonly #setup: StackSetup;
  readonly #watches: Watches;
  readonly #watchedObjects = new Map<ObjectKey, JsonObject>();
  /** For the planner: a fresh GET, an earlier GET, or "absent" if a watch by name finds nothing. */
  readonly #reads = new Map<ObjectKey, ConfigSourceRead>();
  /** Results of GETs for objects that no watch covers, without their data. */
  readonly #earlierGetResults = new Map<ObjectKey, ConfigSourceRead>();
  readonly #retryAtMs = new Map<ObjectKey, number>();
  #referencedKeys: ReadonlySet<ObjectKey> = new Set();
  /** Keyed by `listKey`. */
  #listSelections: ReadonlyMap<string, ObjectSelection> = new Map();
  #namedSelections: ReadonlyMap<ObjectKey, ObjectSelection> = new Map();
  #unwatchedCount = 0;

  constructor(setup: StackSetup, watches: Watches) {
    this.#setup = setup;
    this.#watches = watches;
  }

  get selections(): readonly ObjectSelection[] {
    return [...this.#listSelections.values(), ...this.#namedSelections.values()];
  }

  get keys(): readonly ObjectKey[] {
    return [...this.#referencedKeys, ...this.#watchedObjects.keys(), ...this.#reads.keys()];
  }

  /** The unreadable objects. Their cached results expire by time, not by a watch event. */
  get expiringKeys(): Iterable<ObjectKey> {
    return this.#retryAtMs.keys();
  }

  select({ configSources, refs }: RevisionIndex): void {
    const { config, ports, rules } = this.#setup;
    const watchesAll = rules.restarts.watch === "all";
    const labelSelector = watchesAll ? "" : `${CONTROL_KEYS.watchedBy}=${rules.manager}`;
    this.#referencedKeys = new Set(configSources.map(({ id }) => objectKey(id)));
    this.#listSelections = new Map(
      configSources.map(({ id }) => [
        listKey(id),
        { apiVersion: "v1", kind: id.kind, namespace: id.namespace, labelSelector, name: "" },
      ]),
    );
    const optedIn = configSources.filter(({ isOptedIn }) => isOptedIn && !watchesAll);
    // The stack's own objects are watched anyway.
    const followed = configSources.filter(
      ({ id, isFollowed }) => isFollowed && !refs.has(objectKey(id)),
    );
    const namedSelections = new Map(
      [...optedIn, ...followed].map(({ id }) => [
        objectKey(id),
        namedSelection({ id, apiVersion: "v1" }),
      ]),
    );
    this.#namedSelections = new Map([...namedSelections].slice(0, NAMED_WATCHES_MAX));
    this.#unwatchedCount = namedSelections.size - this.#namedSelections.size;
    if (this.#unwatchedCount > 0) {
      ports.log.warn(explainWatchLimit(this.#unwatchedCount), { stack: config.name });
    }
  }

  /**
   * Updates one object from the watches. `writtenObject` is our own write, which the watches may
   * not show yet.
   * @returns whether the object or its read result changed.
   */
  update(key: ObjectKey, writtenObject: JsonObject | undefined): boolean {
    const [namedState, listState] = [
      this.#namedSelections.get(key),
      this.#listSelections.get(listKey(kindAndNamespaceOf(key))),
    ].map((each) => each && this.#watches.stateOf(each));
    const listedObject = namedState?.objects.get(key) ?? listState?.objects.get(key);
    const watchedObject = listedObject && isStoreSecret(listedObject) ? undefined : listedObject;
    const object =
      watchedObject && writtenObject && isNewer(writtenObject, watchedObject)
        ? writtenObject
        : watchedObject;
    const isAbsent = namedState?.kind === "synced" && !namedState.objects.has(key);
    const read =
      this.#findOrExpireGetResult(key, object !== undefined) ?? (isAbsent ? ABSENT : undefined);
    return [
      setOrDelete(this.#watchedObjects, key, object),
      setOrDelete(this.#reads, key, read),
    ].includes(true);
  }

  /**
   * Records a fresh read, which is used until the next `update` of its key. `undefined` means that
   * the read is still running.
   */
  recordRead(key: ObjectKey, read: ConfigSourceRead | undefined): void {
    if (read === undefined) {
      this.#reads.set(key, {
        isFresh: true,
        observation: { kind: "unreadable", reason: SLOW_REASON },
      });
      return;
    }
    const { ports, rules } = this.#setup;
    const { observation } = read;
    this.#reads.set(key, read);
    setOrDelete(
      this.#retryAtMs,
      key,
      observation.kind === "unreadable" ? ports.clock.now() + RETRY_MS : undefined,
    );
    if (observation.kind !== "present") {
      this.#earlierGetResults.set(key, { isFresh: false, observation });
    } else if (
      observation.object !== undefined &&
      hasWatchLabel(observation.object, rules.manager)
    ) {
      // The label-selector watch covers this object, so the GET result is not needed later.
      this.#earlierGetResults.delete(key);
    } else {
      this.#earlierGetResults.set(key, {
        isFresh: false,
        observation: { kind: "present", object: undefined },
      });
    }
  }

  view(digestKeys: Pick<ConfigSourceView, "keys" | "reason" | "isForbidden">): ConfigSourceView {
    // The error of each list, or "" if it is synced.
    const listErrors = new Map(
      [...this.#listSelections].map(([key, selection]) => {
        const state = this.#watches.stateOf(selection);
        return [
          key,
          state?.kind === "synced" ? "" : state?.reason || "they have not been listed yet",
        ];
      }),
    );
    const forbiddenLists = [...this.#listSelections].flatMap(([key, selection]) => {
      const state = this.#watches.stateOf(selection);
      return state !== undefined && isForbidden(state) ? key : [];
    });
    return {
      ...digestKeys,
      forbiddenLists: new Set(forbiddenLists),
      watched: this.#watchedObjects,
      lists: listErrors,
      read: this.#reads,
      unwatchedCount: this.#unwatchedCount,
    };
  }

  #findOrExpireGetResult(key: ObjectKey, isWatched: boolean): ConfigSourceRead | undefined {
    const retryAtMs = this.#retryAtMs.get(key);
    if (
      isWatched ||
      !this.#referencedKeys.has(key) ||
      (retryAtMs !== undefined && retryAtMs <= this.#setup.ports.clock.now())
    ) {
      this.#earlierGetResults.delete(key);
      this.#retryAtMs.delete(key);
    }
    return this.#earlierGetResults.get(key);
  }
}

const ABSENT: ConfigSourceRead = { isFresh: false, observation: { kind: "absent" } };
