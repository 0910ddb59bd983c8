import { resourceVersionOf } from "../../../core/model/object/live-object.ts";
import type { ObjectKey } from "../../../core/model/object/object-id.ts";
import type { WatchState } from "../../../ports/cluster-port.ts";

/**
 * The versions of the CRDs and APIServices that watches have reported. A stack that restarts, and a new list,
 * report them all again, which is no reason to drop what is known about their kinds.
 */
export class DefinitionVersions {
  readonly #versions = new Map<ObjectKey, string>();

  /**
   * Returns a function for one watch, which takes each of its reports and returns the names that have changed.
   * A report without a key is about all objects.
   */
  track(): (key: ObjectKey | undefined, objects: WatchState["objects"]) => readonly string[] {
    // A new list does not say what has been deleted.
    const watchedKeys = new Set<ObjectKey>();
    return (reportedKey, objects) => {
      const keys = reportedKey === undefined ? [...watchedKeys, ...objects.keys()] : [reportedKey];
      const changedNames: string[] = [];
      for (const key of keys) {
        const object = objects.get(key);
        if (object === undefined) {
          watchedKeys.delete(key);
          this.#versions.delete(key);
        } else {
          watchedKeys.add(key);
          if (this.#versions.get(key) === resourceVersionOf(object)) continue;
          this.#versions.set(key, resourceVersionOf(object));
        }
        changedNames.push(key.slice(key.lastIndexOf("/") + 1));
      }
      return changedNames;
    };
  }
}
