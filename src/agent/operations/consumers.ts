import type { StackConsumers } from "../../core/documents/consumers.ts";
import { type ObjectId, objectKey } from "../../core/object/object-id.ts";
import { modeOf } from "../../core/plan/model/mode.ts";
import { describeConsumers } from "../../core/restart/consumers.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { type UnknownAnswer, unknownAnswer } from "./blame.ts";

/** Who of one stack uses a Secret or ConfigMap; or why nobody knows what Git has. */
export type ConsumersAnswer =
  | { readonly kind: "known"; readonly answer: StackConsumers }
  | UnknownAnswer;

/**
 * Says which workloads of the stack use a Secret or ConfigMap, and what another content of it does. Reads the source once.
 *
 * @param asked Its namespace may be left out: then it is that of the stack.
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
