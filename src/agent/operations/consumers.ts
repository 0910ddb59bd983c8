import { type ObjectId, objectKey } from "../../core/model/object/object-id.ts";
import { modeOf } from "../../core/plan/model/mode.ts";
import { describeConsumers } from "../../core/report/consumers.ts";
import type { StackConsumers } from "../../core/report/documents/consumers.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { readOrUnreadable } from "../runtime/reads.ts";
import { type UnknownResult, unknownResultWithGitErrors, withDefaultNamespace } from "./blame.ts";

/** The consumers of a Secret or ConfigMap in one stack, or the reason why Git cannot be read. */
export type ConsumersResult =
  { readonly kind: "known"; readonly consumers: StackConsumers } | UnknownResult;

/**
 * Finds the stack's workloads that use a Secret or ConfigMap, and whether a change to it restarts
 * them. Fetches the source once.
 *
 * @param requestedId Without a namespace, the stack's namespace is used.
 * @throws {ClusterError}
 */
export async function findConsumers(
  stack: Reconciler,
  requestedId: ObjectId,
): Promise<ConsumersResult> {
  await stack.source.fetch();
  await stack.source.activate();
  const { desired } = stack.source;
  if (desired === undefined) return unknownResultWithGitErrors(stack);
  const { config, ports, rules } = stack.setup;
  const id = withDefaultNamespace(requestedId, stack.setup);
  const observation = await readOrUnreadable(ports.cluster, { id, apiVersion: "v1" });
  return {
    kind: "known",
    consumers: {
      name: config.name,
      id: objectKey(id),
      // Whether the Secret or ConfigMap exists.
      source: observation.kind === "not-served" ? "unreadable" : observation.kind,
      consumers: describeConsumers(id, desired.manifests, {
        agent: rules.manager,
        restarts: rules.restarts,
        associations: rules.associations,
        observation,
        modeOf: (manifest) => modeOf(manifest, rules).mode,
      }),
    },
  };
}
