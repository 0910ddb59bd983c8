import { type JsonObject, numberAt, textAt } from "../../../src/core/model/object/json.ts";
import type { KubeClient, ObjectAddress } from "../cluster/kube-client.ts";

/** The status that ECK (Elastic's operator) reports for one object. */
export interface ElasticStatus {
  readonly version?: string;
  readonly health?: "green" | "yellow" | "red";
  /** Of the kinds that have a version, only Elasticsearch has a phase. */
  readonly phase?: string;
  /** The pods of its Deployment, old and new. Elasticsearch has no such count. */
  readonly count?: number;
  readonly availableNodes?: number;
  readonly observedGeneration?: number;
}

/**
 * The status that ECK reports for an object during a rollout, or after it if `isDone`. A kind that
 * runs a Deployment stays green, because its old pods serve until the new ones are ready. The only
 * sign of its rollout is one extra pod in `count`.
 */
export function elasticProgress(object: JsonObject, isDone: boolean): ElasticStatus {
  const observedGeneration = numberAt(object, "metadata", "generation") ?? 0;
  const version = isDone ? textAt(object, "spec", "version") : undefined;
  const common = { observedGeneration, ...(version !== undefined && { version }) };
  if (object["kind"] === "Elasticsearch") {
    return isDone
      ? { ...common, health: "green", phase: "Ready" }
      : { ...common, health: "yellow", phase: "ApplyingChanges" };
  }
  const count = numberAt(object, "spec", "count") ?? 1;
  if (isDone) return { ...common, health: "green", count, availableNodes: count };
  // An object without a reported version is new, so it has no old pods that serve.
  return textAt(object, "status", "version") === undefined
    ? { ...common, health: "red", count }
    : { ...common, health: "green", count: count + 1, availableNodes: count };
}

/** Writes the status fields through `/status`, as the field manager `elastic-operator`. */
export async function setElasticStatus(
  client: KubeClient,
  target: ObjectAddress,
  status: ElasticStatus,
): Promise<JsonObject> {
  const fields = Object.fromEntries(Object.entries(status));
  return client.patch(
    target,
    { merge: { status: fields } },
    { fieldManager: "elastic-operator", subresource: "status" },
  );
}
