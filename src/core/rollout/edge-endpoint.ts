import type { Memos } from "../model/base/memoize.ts";
import type { JsonObject } from "../model/object/json.ts";
import type { ObjectId } from "../model/object/object-id.ts";
import type { RolloutStatus } from "./rollout-status.ts";
import type { Verdict } from "./verdict.ts";

/** The dependent or target of an edge, as seen by the current pass. */
export interface EdgeEndpoint {
  readonly id: ObjectId;
  /** Caches health and versions. Every edge to an object needs them, and sync waves create many edges. */
  readonly memos: Memos;
  readonly observation: "present" | "absent" | "unreadable" | "not-served";
  /** The missing permission, if that is why the object is unreadable. */
  readonly missingPermission?: string;
  /** The live object and its pods. Set exactly when the object is `present`. */
  readonly rollout: RolloutStatus | undefined;
  /**
   * The desired object from Git. `undefined` if this stack does not manage it or never updates it,
   * in which case its live spec is used.
   */
  readonly desired: JsonObject | undefined;
  /**
   * What Lockstep last applied, which a manual edit does not change. `undefined` if the live spec
   * stands for it, and `lost` if that manifest is unavailable and someone else has set the version.
   */
  readonly applied?: JsonObject | "lost" | undefined;
  /**
   * The state of Lockstep's change to the object.
   *
   * - `none`: there is nothing to apply.
   * - `pending`: a change from Git or a restart is due, and its write is not planned yet.
   * - `sent`: this pass has planned a write, so the rollout status predates that write.
   */
  readonly change: "none" | "pending" | "sent";
  /**
   * The body of a write that this pass has already planned. Version gates treat its version as one
   * that the object already runs.
   */
  readonly planned?: JsonObject | undefined;
  /** This pass deletes the object, and a later pass creates it again. */
  readonly isBeingRecreated?: boolean | undefined;
  /**
   * The object has nothing left to run, and need not exist: a Job that completed and was deleted, a
   * Job that a rollback skips, or a hook of any kind that is done or not due.
   */
  readonly hasNothingToRun?: boolean | undefined;
  /** The object is left out of its stack's health, so only a declared order waits for its readiness. */
  readonly isHealthIgnored?: boolean | undefined;
  /** Later sync waves and hooks wait only until the object is applied. */
  readonly skipsHealthCheck?: boolean | undefined;
  /** Why a hook has not completed its current run. This overrides its live status. */
  readonly hookVerdict?: Verdict | undefined;
  /**
   * Set while the object's operator has not yet reacted to a recent change. Its dependents then wait even if
   * it looks ready.
   */
  readonly operatorLag?: Verdict | undefined;
  /** Why the object does not count as ready although it may look so at this moment. */
  readonly instability?: Verdict | undefined;
  /**
   * If true, a failure that the object reports does not count as a stall yet, because it is recent
   * and the operator may still retry.
   */
  readonly mayRecover?: boolean | undefined;
  /** The object was deleted or replaced since Lockstep last applied it. */
  readonly isRecreated: boolean;
  /** Something that Lockstep applied was changed or removed, and is not reverted yet. */
  readonly isDrifted: boolean;
  /**
   * The object goes back after a dependent, in a downgrade, a revert or a rollback. To avoid a deadlock,
   * its dependents then do not wait for its write. That includes its other dependents, because
   * three objects can deadlock when a status reports only the lowest version.
   */
  readonly isDowngradeHeld?: boolean | undefined;
  /**
   * The error message, if the object's write was rejected, or if it or an object connected to it in the graph
   * failed validation.
   */
  readonly error: string | undefined;
  /** `error` comes from validating Git's manifests, not from the API server. */
  readonly isRejectedInGit?: boolean | undefined;
  /** The stall message, if the object missed its progress deadline or failed permanently. */
  readonly stall: string | undefined;
}
