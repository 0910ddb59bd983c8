import type { StackConsumers } from "../../core/documents/consumers.ts";
import { type ObjectId, objectKey } from "../../core/object/object-id.ts";
import { modeOf } from "../../core/plan/model/mode.ts";
import { describeConsumers } from "../../core/restart/consumers.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { type UnknownAnswer, unknownAnswer } from "./blame.ts";

/** The consumers of a Secret or ConfigMap in one stack, or the reason why Git cannot be read. */
export type ConsumersAnswer =
  | { readonly kind: "known"; readonly answer: StackConsumers }
  | UnknownAnswer;

/**
 * Finds the stack's workloads that use a Secret or ConfigMap, and whether a change to it restarts
 * them. Fetches the source once.
 *
 * @param requested Without a namespace, the stack's namespace is used.
 * @throws {ClusterError}
 */
export async function findConsumers(stack: Reconciler, asked: ObjectId): Promise<ConsumersAnswer> {
  await stack.source.fetch();
  await stack.source.activate();
  const { desired } = stack.source;
  if (desired === undefined) return unknownAnswer(stack);
  const { config, ports, rules } = stack.setup;
  const id = { ...asked, namespace: asked.namespace === "" ? config.namespace : asked.namespace };
  const sighting = await ports.cluster.read({ id, apiVersion: "v1" });
  return {
    kind: "known",
    answer: {
      name: config.name,
      id: objectKey(id),
      source: sighting.kind === "not-served" ? "unreadable" : sighting.kind,
      consumers: describeConsumers(id, desired.manifests, {
        agent: rules.manager,
        restarts: rules.restarts,
        associations: rules.associations,
        sighting,
        modeOf: (manifest) => modeOf(manifest, rules).mode,
      }),
    },
  };
}
