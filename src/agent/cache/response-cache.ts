import { isJsonEqual, type JsonObject, objectAt } from "../../core/model/object/json.ts";
import { isBuiltInKind } from "../../core/model/object/kind-family.ts";
import { resourceVersionOf, uidOf } from "../../core/model/object/live-object.ts";
import type { ObjectKey } from "../../core/model/object/object-id.ts";
import type { Observation } from "../../core/model/object/observation.ts";
import type { ResourceWatch } from "../../ports/cluster-port.ts";
import { hasCaughtUp, isNewer } from "../runtime/selections.ts";

/** Keeps the responses to the stack's own requests until the watches catch up. */
export class ResponseCache {
  readonly #writtenObjects = new Map<ObjectKey, JsonObject>();
  /**
   * Objects that a GET did not find. A stale entry is safe, because an object is read again before
   * it is created. At worst, the entry delays other objects.
   */
  readonly #absentKeys = new Set<ObjectKey>();

  get writtenObjects(): ReadonlyMap<ObjectKey, JsonObject> {
    return this.#writtenObjects;
  }

  recordWrite(key: ObjectKey, object: JsonObject): void {
    this.#absentKeys.delete(key);
    this.#writtenObjects.set(key, object);
  }

  /** Marks the cached response to our last write, if there is one, as terminating. */
  recordDelete(key: ObjectKey): void {
    const writtenObject = this.#writtenObjects.get(key);
    if (writtenObject === undefined) return;
    const metadata = {
      ...objectAt(writtenObject, "metadata"),
      deletionTimestamp: "1970-01-01T00:00:00Z",
    };
    this.#writtenObjects.set(key, { ...writtenObject, metadata });
  }

  recordAbsence(key: ObjectKey): void {
    this.#absentKeys.add(key);
  }

  forget(key: ObjectKey): void {
    this.#absentKeys.delete(key);
    this.#writtenObjects.delete(key);
  }

  /** The newest known state of an object, or `undefined` if it must be read. */
  observe(key: ObjectKey, watches: readonly ResourceWatch[]): Observation | undefined {
    const object = this.findNewest(key, watches);
    if (object !== undefined) {
      this.#absentKeys.delete(key);
      return { kind: "present", object };
    }
    const states = watches.map((each) => each.state());
    const unsyncedState = states.find(({ kind }) => kind === "unreadable" || kind === "syncing");
    if (unsyncedState !== undefined) {
      const { reason, code, isPolicyDenial } = unsyncedState;
      return {
        kind: "unreadable",
        reason: reason || "its kind has not been listed yet",
        ...(code === "forbidden" && { isForbidden: true }),
        ...(isPolicyDenial && { isPolicyDenial }),
      };
    }
    if (states.length > 0 && states.every(({ kind }) => kind === "not-served")) {
      return { kind: "not-served" };
    }
    return this.#absentKeys.has(key) ? { kind: "absent" } : undefined;
  }

  /**
   * Returns our own write while the watches lag behind it. Once they catch up, returns the watched
   * object, or `undefined` if it is gone.
   */
  findNewest(key: ObjectKey, watches: readonly ResourceWatch[]): JsonObject | undefined {
    const watchedObject = watches
      .map((each) => each.state().objects.get(key))
      .find((each) => each !== undefined);
    const writtenObject = this.#writtenObjects.get(key);
    if (writtenObject === undefined) return watchedObject;
    if (watchedObject !== undefined && hasDroppedFields(watchedObject, writtenObject)) {
      return writtenObject;
    }
    const caughtUpWatches = watches.filter((each) => hasCaughtUp(each.state(), writtenObject));
    // The stack's members are read from the label-selector watches, not from those by name. So keep
    // the write until a label-selector watch has caught up.
    if (caughtUpWatches.some(({ selection }) => selection.name === "")) {
      this.#writtenObjects.delete(key);
    }
    if (caughtUpWatches.length > 0) return watchedObject;
    return watchedObject !== undefined &&
      uidOf(watchedObject) === uidOf(writtenObject) &&
      isNewer(watchedObject, writtenObject)
      ? watchedObject
      : writtenObject;
  }
}

/**
 * Whether the watch dropped fields of our write. For a moment after a CRD changes, open watches
 * still drop fields that its old schema lacks.
 */
function hasDroppedFields(watchedObject: JsonObject, writtenObject: JsonObject): boolean {
  return (
    resourceVersionOf(watchedObject) === resourceVersionOf(writtenObject) &&
    watchedObject["apiVersion"] === writtenObject["apiVersion"] &&
    !isBuiltInKind(watchedObject) &&
    !isJsonEqual(watchedObject["spec"], writtenObject["spec"])
  );
}
