import type { WatchedHistory } from "../../core/drift/watched-edits.ts";
import { setOrDelete } from "../../core/model/base/collections.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { resourceVersionOf } from "../../core/model/object/live-object.ts";
import type { ObjectKey } from "../../core/model/object/object-id.ts";
import type { ResourceWatch } from "../../ports/cluster-port.ts";
import { reuseIfEqual } from "../runtime/reuse.ts";

/** Data that only a watch provides: the last state of a deleted Job, and what each write to an object changed. */
export class WatchedPast {
  readonly deletedJobs = new Map<ObjectKey, JsonObject>();
  readonly edits = new Map<ObjectKey, WatchedHistory>();

  /** Copies an object's past from its watches. @returns whether it has changed. */
  update(key: ObjectKey, watches: readonly ResourceWatch[]): boolean {
    let deletedJob: JsonObject | undefined;
    let history: WatchedHistory | undefined;
    for (const watch of watches) {
      const state = watch.state();
      const edits = state.edits?.get(key);
      deletedJob ??= state.deletedJobs.get(key);
      history ??= edits && {
        resourceVersion: resourceVersionOf(state.objects.get(key) ?? {}),
        edits,
      };
    }
    return [
      setOrDelete(this.deletedJobs, key, deletedJob),
      setOrDelete(this.edits, key, reuseIfEqual(this.edits.get(key), history)),
    ].includes(true);
  }
}
