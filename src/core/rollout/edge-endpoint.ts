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
   * The desired object from Git. `undefined` if this stack does not manage it, in which case its
   * live spec is used.
   */
  readonly desired: JsonObject | undefined;
  /**
   * The state of Lockstep's change to the object.
   *
   * - `none`: Git's version is already applied.
   * - `pending`: Git differs from the last applied state, and nothing was sent yet.
   * - `sent`: applied earlier in this pass, so its rollout status predates the write.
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
   * The object is a Job that completed with Git's current spec and was then deleted. It does not
   * have to exist.
   */
  readonly isFinishedJob?: boolean | undefined;
  /** Why a hook has not completed its current run. This overrides its live status. */
  readonly hookVerdict?: Verdict | undefined;
  /**
   * Set while the object's operator has not yet reacted to a recent change. Its dependents then wait even if
   * it looks ready.
   */
  readonly operatorLag?: Verdict | undefined;
  /**
   * If true, a failure that the object reports does not count as a stall yet, because it is recent
   * and the operator may still retry.
   */
  readonly mayRecover?: boolean | undefined;
  /** The object's uid has changed since Lockstep last applied it. */
  readonly isRecreated: boolean;
  /** The object's managed fields have drifted and are not reverted yet. */
  readonly isDrifted: boolean;
  /**
   * The object's downgrade is held because a dependent runs a higher version. Its other dependents then
   * do not wait for that write. If they did, three objects could deadlock when a status reports only the
   * lowest version.
   */
  readonly isDowngradeHeld?: boolean | undefined;
  /**
   * The error message, if the object's write was rejected, or if it or an object connected to it in the graph
   * failed validation.
   */
  readonly error: string | undefined;
  /** The rejection comes from validating Git's manifests, not from the API server. */
  readonly isRejectedInGit?: boolean | undefined;
  /** The stall message, if the object missed its progress deadline or failed permanently. */
  readonly stall: string | undefined;
}
