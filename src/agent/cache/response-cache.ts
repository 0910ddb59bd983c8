import { isJsonEqual, type JsonObject, objectAt } from "../../core/model/object/json.ts";
import { isBuiltInKind } from "../../core/model/object/kind-family.ts";
import { resourceVersionOf, uidOf } from "../../core/model/object/live-object.ts";
import type { ObjectKey } from "../../core/model/object/object-id.ts";
import type { Observation } from "../../core/model/object/observation.ts";
import type { ResourceWatch } from "../../ports/cluster-port.ts";
import { hasCaughtUp, isNewer } from "../runtime/selections.ts";

/** Keeps the responses to the stack's own requests until the watches catch up. */
export class ResponseCache {
  readonly #written = new Map<ObjectKey, JsonObject>();
  /**
   * Objects that a GET did not find. A stale entry is safe: it can only delay other objects,
   * because a create reads again first.
   */
  readonly #absent = new Set<ObjectKey>();

  get written(): ReadonlyMap<ObjectKey, JsonObject> {
    return this.#written;
  }

  noteWritten(key: ObjectKey, object: JsonObject): void {
    this.#absent.delete(key);
    this.#written.set(key, object);
  }

  /** Marks a written object that no watch has shown yet as terminating. */
  noteDeleted(key: ObjectKey): void {
    const written = this.#written.get(key);
    if (written === undefined) return;
    const metadata = {
      ...objectAt(written, "metadata"),
      deletionTimestamp: "1970-01-01T00:00:00Z",
    };
    this.#written.set(key, { ...written, metadata });
  }

  noteAbsent(key: ObjectKey): void {
    this.#absent.add(key);
  }

  forget(key: ObjectKey): void {
    this.#absent.delete(key);
    this.#written.delete(key);
  }

  /** The newest known state of an object, or `undefined` if it must be read. */
  observe(key: ObjectKey, watches: readonly ResourceWatch[]): Observation | undefined {
    const object = this.newest(key, watches);
    if (object !== undefined) {
      this.#absent.delete(key);
      return { kind: "present", object };
    }
    const states = watches.map((each) => each.state());
    const broken = states.find(({ kind }) => kind === "unreadable" || kind === "syncing");
    if (broken !== undefined) {
      const { reason, isPolicyDenial } = broken;
      return {
        kind: "unreadable",
        reason: reason || "its kind has not been listed yet",
        ...(isPolicyDenial && { isPolicyDenial }),
      };
    }
    if (states.length > 0 && states.every(({ kind }) => kind === "not-served")) {
      return { kind: "not-served" };
    }
    return this.#absent.has(key) ? { kind: "absent" } : undefined;
  }

  /**
   * Returns our own write while the watches lag behind it. Once they catch up, returns the watched
   * object, or `undefined` if it is gone.
   */
  newest(key: ObjectKey, watches: readonly ResourceWatch[]): JsonObject | undefined {
    const watched = watches
      .map((each) => each.state().objects.get(key))
      .find((each) => each !== undefined);
    const written = this.#written.get(key);
    if (written === undefined) return watched;
    if (watched !== undefined && isTruncated(watched, written)) return written;
    const caughtUp = watches.filter((each) => hasCaughtUp(each.state(), written));
    // Membership comes from the label-selector watches, so keep the write until one of those has
    // caught up.
    if (caughtUp.some(({ selection }) => selection.name === "")) this.#written.delete(key);
    if (caughtUp.length > 0) return watched;
    return watched !== undefined && uidOf(watched) === uidOf(written) && isNewer(watched, written)
      ? watched
      : written;
  }
}

/**
 * Whether the watch dropped fields of our write. For a moment after a CRD changes, open watches
 * still drop fields that its old schema lacks.
 */
function isTruncated(watched: JsonObject, written: JsonObject): boolean {
  return (
    resourceVersionOf(watched) === resourceVersionOf(written) &&
    watched["apiVersion"] === written["apiVersion"] &&
    !isBuiltInKind(watched) &&
    !isJsonEqual(watched["spec"], written["spec"])
  );
}
