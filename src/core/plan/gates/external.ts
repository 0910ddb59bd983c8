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

/** The cached result of a target outside the cluster, with the query that refreshes it. */
export interface ExternalLookup extends Queried<ExternalResult | undefined> {
  readonly target: ExternalTarget;
}

/**
 * Looks up the external target of an edge. The edge points at the Secret that says how to reach the target.
 * The target is queried if there is no result, or if the Secret has changed since. An unreadable Secret does
 * not prevent the query, because a Secret that cannot be watched may still be readable by name.
 *
 * @returns `undefined` if the edge has no external target, or its Secret does not exist.
 */
export function findExternal(context: PlanContext, edge: Edge): ExternalLookup | undefined {
  const target = targetOf(edge);
  const observation = context.snapshot.observations.get(objectKey(edge.target));
  if (target === undefined || observation === undefined) return undefined;
  if (observation.kind === "absent" || observation.kind === "not-served") return undefined;
  const status = context.snapshot.external.get(externalKey(target));
  const needsQuery = status === undefined || isOutdated(status, observation);
  return {
    target,
    value: status?.result,
    queries: needsQuery ? [{ type: "external", ...target }] : [],
  };
}

/** Records that the plan depends on these targets, so that the agent polls them, and requests their queries. */
export function requestExternals(context: PlanContext, lookups: readonly ExternalLookup[]): void {
  for (const { target, queries } of lookups) {
    context.externalTargets.set(externalKey(target), target);
    requestQueries(context, queries);
  }
}

/** Queries for the external targets of these edges whose results come from the cache. */
export function findFreshExternalQueries(
  context: PlanContext,
  edges: readonly Edge[],
): readonly Query[] {
  return edges
    .flatMap((edge) => targetOf(edge) ?? [])
    .filter((target) => context.snapshot.external.get(externalKey(target))?.freshness === "cache")
    .map((target) => ({ type: "external", ...target }));
}

/** An edge's `externalKind` is the kind of a target outside the cluster, or empty. */
function targetOf({ target, externalKind }: Edge): ExternalTarget | undefined {
  if (externalKind === "") return undefined;
  return { ref: { id: target, apiVersion: "v1" }, kind: externalKind };
}

function isOutdated(status: ExternalStatus, secret: Observation): boolean {
  if (status.freshness === "fresh" || secret.kind !== "present") return false;
  return status.secretVersion !== resourceVersionOf(secret.object);
}
