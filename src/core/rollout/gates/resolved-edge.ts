import type { JsonObject } from "../../model/object/json.ts";
import type { EdgeEndpoint } from "../edge-endpoint.ts";
import type { Edge } from "../graph/model/edge.ts";
import type { ExternalResult } from "../versions/external.ts";

/**
 * An edge with the state of its far endpoint: the target when checking a dependent, and the other
 * way round.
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
  readonly self: EdgeEndpoint;
  /** The body to be written. */
  readonly body: JsonObject;
  /**
   * The object is deleted now and created in a later pass. That counts as a new object towards its
   * targets, and as a downgrade towards its dependents.
   */
  readonly isRecreate?: boolean;
  /** The edges that start at the object. Only gated `lockstep` ones count. */
  readonly targets: readonly ResolvedEdge[];
  /**
   * The edges that end at the object: those of Git and those of the live objects, orphans and other stacks' objects
   * included. Only gated `lockstep` ones count.
   */
  readonly dependents: readonly ResolvedEdge[];
}
