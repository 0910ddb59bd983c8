import { isEntryTrue } from "../../catalogue/schema/entries.ts";
import { SECRET_PRODUCERS } from "../../catalogue/security/secret-producers.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { generationOf, idOf } from "../../model/object/live-object.ts";
import { kindKey, objectKey } from "../../model/object/object-id.ts";
import {
  mayPrecedeProducer,
  waitsForSecretContent,
} from "../../rollout/graph/associations/producer-edges.ts";
import type { Edge } from "../../rollout/graph/model/edge.ts";
import { findSyncedGeneration, findUnansweredChange } from "../../rollout/metadata-changes.ts";
import type { PlanContext } from "../context/plan-context.ts";

/** Fits the edges to producers of Secrets to the state of those producers. */
export function withProducerWaits(edges: readonly Edge[], context: PlanContext): readonly Edge[] {
  return edges
    .filter((edge) => !mayDeadlock(edge, context))
    .map((edge) => withSecretWait(edge, context));
}

/** A producer that cannot be created yet may be waiting for a store, issuer or webhook that the consumer runs. */
function mayDeadlock(edge: Edge, { decided, states }: PlanContext): boolean {
  if (!mayPrecedeProducer(edge)) return false;
  const key = objectKey(edge.target);
  return states.get(key)?.live === undefined && decided.get(key)?.step === undefined;
}

/**
 * Makes a consumer's change wait until the producer of its Secret is ready. A producer that has answered
 * its last change holds nothing, even if a later refresh fails because its store is down.
 */
function withSecretWait(edge: Edge, { states }: PlanContext): Edge {
  if (edge.gate.kind !== "exists" || !waitsForSecretContent(edge)) return edge;
  const { live, isPending } = states.get(objectKey(edge.target)) ?? {};
  const isWritten = live !== undefined && isPending === false && hasAnswered(live);
  return isWritten ? edge : { ...edge, gate: { kind: "ready" } };
}

function hasAnswered(live: JsonObject): boolean {
  if (isEntryTrue(SECRET_PRODUCERS.get(kindKey(idOf(live)))?.hasWritten, live)) return true;
  return (
    (findSyncedGeneration(live) ?? -1) >= (generationOf(live) ?? 0) &&
    findUnansweredChange(live) === undefined
  );
}
