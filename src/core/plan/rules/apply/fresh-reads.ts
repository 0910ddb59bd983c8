import { textAt } from "../../../model/object/json.ts";
import { type ObjectId, type ObjectRef, objectKey } from "../../../model/object/object-id.ts";
import type { EdgeEndpoint } from "../../../rollout/edge-endpoint.ts";
import type { ResolvedEdge } from "../../../rollout/gates/resolved-edge.ts";
import { declaredVersion } from "../../../rollout/graph/declared-version.ts";
import type { Edge } from "../../../rollout/graph/model/edge.ts";
import { findFreshQueries } from "../../context/endpoints.ts";
import { type PlanContext } from "../../context/plan-context.ts";
import type { ObjectState } from "../../desired/object-state.ts";
import type { GatedWrite } from "../../gates/edges.ts";
import { findFreshExternalQueries } from "../../gates/external.ts";
import { needs, PASS } from "../rule.ts";
import type { ApplyCheck, GateSubject } from "./subject.ts";

/**
 * Requests a fresh read of each object that an open gate depends on. The cache can close a gate,
 * but only a fresh read opens one.
 */
export function checkFreshReads({ item, write, edges, context }: GateSubject): ApplyCheck {
  if (!needsFreshReads(item, write, context)) return PASS;
  const { targets, dependents } = edges;
  const externalEdges = targets.flatMap(({ edge, external }) =>
    external === undefined ? [] : [edge],
  );
  return needs([
    ...findFreshQueries(context, findRefsToRead(item, context, [...targets, ...dependents])),
    ...findFreshExternalQueries(context, externalEdges),
  ]);
}

/** A revert that keeps the live version is exempt, because it cannot cause version skew. */
function needsFreshReads(item: ObjectState, write: GatedWrite, context: PlanContext): boolean {
  if (write.kind === "change" || item.live === undefined) return true;
  const paths = context.snapshot.rules.versionPaths;
  return declaredVersion(write.body, paths) !== declaredVersion(item.live, paths);
}

/**
 * The objects whose status the gates depend on: the other ends of the edges, and the object itself
 * if versions are compared. An object that this pass also writes is read only if the versions of
 * its running pods count.
 */
function findRefsToRead(
  item: ObjectState,
  context: PlanContext,
  resolvedEdges: readonly ResolvedEdge[],
): readonly ObjectRef[] {
  // `sent`: this pass writes the object.
  const otherEnds = resolvedEdges
    .filter(
      ({ edge, endpoint }) => endpoint.change !== "sent" || comparesPodVersions(edge, endpoint),
    )
    .map(({ endpoint }) => refOf(context, endpoint.id));
  const comparesVersions = resolvedEdges.some(({ edge }) => edge.gate.kind === "lockstep");
  return comparesVersions ? [...otherEnds, item.ref] : otherEnds;
}

function comparesPodVersions({ gate }: Edge, { rollout }: EdgeEndpoint): boolean {
  return rollout !== undefined && (gate.kind === "lockstep" || gate.kind === "range");
}

function refOf(context: PlanContext, id: ObjectId): ObjectRef {
  const item = context.states.get(objectKey(id));
  if (item !== undefined) return item.ref;
  const object = context.snapshot.rollouts.get(objectKey(id))?.object;
  return { id, apiVersion: textAt(object, "apiVersion") ?? "v1" };
}
