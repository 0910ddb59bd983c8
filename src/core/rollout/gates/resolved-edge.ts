import type { JsonObject } from "../../model/object/json.ts";
import type { EdgeEndpoint } from "../edge-endpoint.ts";
import type { Edge } from "../graph/model/edge.ts";
import type { ExternalResult } from "../versions/external.ts";

/**
 * An edge with the state of its other endpoint: the target when a dependent is checked, and the
 * dependent when a target is checked.
 */
export interface ResolvedEdge {
  readonly edge: Edge;
  readonly endpoint: EdgeEndpoint;
  /**
   * The result of polling a target outside the cluster. `undefined` if it has not been polled yet.
   */
  readonly external?: ExternalResult | undefined;
}

/** A planned write of one object, with everything that `checkSkew` needs. */
export interface SkewWrite {
  /**
   * `change` applies a change from Git. `revert` writes the last applied state again: a revert, a
   * restart or a restore.
   */
  readonly kind: "change" | "revert";
  /** The object that is written. */
  readonly self: EdgeEndpoint;
  /** The body to be written. */
  readonly body: JsonObject;
  /**
   * The object is deleted now and created in a later pass. For its targets it counts as a new
   * object, and for its dependents as a downgrade.
   */
  readonly isRecreate?: boolean;
  /** The edges to the object's targets. Only non-informational `lockstep` edges are checked. */
  readonly targets: readonly ResolvedEdge[];
  /**
   * The edges from the object's dependents, in Git or live, including orphans and other stacks' objects. They
   * are filtered like `targets`.
   */
  readonly dependents: readonly ResolvedEdge[];
}
