import type { ObjectKey } from "../../core/model/object/object-id.ts";
import type { Snapshot } from "../../core/plan/model/snapshot.ts";
import type { RevisionIndex } from "./revision-index.ts";

/**
 * The cluster as the watches show it. The maps are updated in place, by `ClusterCache.observe` and (for
 * `sources`) by `recordReferenceRead`.
 */
export interface ObservedState
  extends Pick<
    Snapshot,
    | "observations"
    | "rollouts"
    | "deletedJobs"
    | "edits"
    | "members"
    | "autoscalers"
    | "operatorResources"
    | "sources"
    | "listFailed"
    | "listForbidden"
  > {
  readonly index: RevisionIndex;
  /** The objects whose entries changed since the previous observation. */
  readonly changedKeys: ReadonlySet<ObjectKey>;
}
