import { resourceVersionOf } from "../../model/object/live-object.ts";
import { objectKey } from "../../model/object/object-id.ts";
import type { Observation } from "../../model/object/observation.ts";
import type { Edge } from "../../rollout/graph/model/edge.ts";
import {
  type ExternalResult,
  type ExternalStatus,
  type ExternalTarget,
  externalKey,
} from "../../rollout/versions/external.ts";
import { type PlanContext, type Queried, requestQueries } from "../context/plan-context.ts";
import type { Query } from "../model/plan.ts";

/** The last poll result for a target outside the cluster, with a query if it needs a new poll. */
export interface ExternalLookup extends Queried<ExternalResult | undefined> {
  readonly target: ExternalTarget;
}

/**
 * Looks up the external target of an edge. For such an edge, `edge.target` is the Secret with the
 * target's URL and credentials.
 *
 * A target that has not been polled gets a query. This holds even if the Secret is unreadable,
 * because a Secret that cannot be watched may still be readable by name. A changed Secret causes
 * another query once the last poll is too old to open a gate.
 *
 * @returns `undefined` if the edge has no external target, or if its Secret is absent or not in
 * the snapshot.
 */
export function findExternal(context: PlanContext, edge: Edge): ExternalLookup | undefined {
  const target = externalTargetOf(edge);
  const secret = context.snapshot.observations.get(objectKey(edge.target));
  if (target === undefined || secret === undefined) return undefined;
  if (secret.kind === "absent" || secret.kind === "not-served") return undefined;
  const status = context.snapshot.external.get(externalKey(target));
  const needsQuery = status === undefined || needsPollForChangedSecret(status, secret);
  return {
    target,
    value: status?.result,
    queries: needsQuery ? [{ type: "external", ...target }] : [],
  };
}

/** Adds these targets and their queries to the plan. The agent keeps polling such targets. */
export function requestExternals(context: PlanContext, lookups: readonly ExternalLookup[]): void {
  for (const { target, queries } of lookups) {
    context.externalTargets.set(externalKey(target), target);
    requestQueries(context, queries);
  }
}

/** Returns a query for each external target whose last poll is too old to open a gate. */
export function findFreshExternalQueries(
  context: PlanContext,
  edges: readonly Edge[],
): readonly Query[] {
  return edges
    .flatMap((edge) => externalTargetOf(edge) ?? [])
    .filter((target) => context.snapshot.external.get(externalKey(target))?.freshness === "cache")
    .map((target) => ({ type: "external", ...target }));
}

/** Returns `undefined` if the edge's target is in the cluster. */
function externalTargetOf({ target, externalKind }: Edge): ExternalTarget | undefined {
  if (externalKind === "") return undefined;
  return { ref: { id: target, apiVersion: "v1" }, kind: externalKind };
}

function needsPollForChangedSecret(status: ExternalStatus, secret: Observation): boolean {
  if (status.freshness === "fresh" || secret.kind !== "present") return false;
  return status.secretVersion !== resourceVersionOf(secret.object);
}
