import { findSyncedGeneration } from "../../catalogue/security/secret-producers.ts";
import { generationOf } from "../../model/object/live-object.ts";
import { objectKey } from "../../model/object/object-id.ts";
import { waitsForSecretContent } from "../../rollout/graph/associations/producer-edges.ts";
import type { Edge } from "../../rollout/graph/model/edge.ts";
import type { PlanContext } from "../context/plan-context.ts";

/**
 * Makes a consumer's change wait until the producer of its Secret is ready. A producer that has written
 * its current spec holds nothing, even if a later refresh fails because its store is down.
 */
export function withSecretWait(edge: Edge, { states }: PlanContext): Edge {
  if (edge.gate.kind !== "exists" || !waitsForSecretContent(edge)) return edge;
  const { live, isPending } = states.get(objectKey(edge.target)) ?? {};
  const isWritten =
    live !== undefined &&
    isPending === false &&
    (findSyncedGeneration(live) ?? -1) >= (generationOf(live) ?? 0);
  return isWritten ? edge : { ...edge, gate: { kind: "ready" } };
}
