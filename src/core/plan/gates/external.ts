import type { Edge } from "../../graph/model/edge.ts";
import { resourceVersionOf } from "../../object/live-object.ts";
import { objectKey } from "../../object/object-id.ts";
import type { Sighting } from "../../object/sighting.ts";
import {
  type ExternalAnswer,
  type ExternalReading,
  type ExternalTarget,
  externalKey,
} from "../../rollout/versions/external.ts";
import { type Queried, requestQueries, type World } from "../context/world.ts";
import type { Question } from "../model/plan.ts";

/** The cached result of a target outside the cluster, with the query that refreshes it. */
export interface ExternalLookup extends Queried<ExternalAnswer | undefined> {
  readonly target: ExternalTarget;
}

/**
 * Looks up the external target of an edge. It is queried if there is no result, or if its Secret has changed since. A Secret that
 * cannot be watched may still be readable by name.
 *
 * @returns `undefined` if the edge has no external target, or its Secret does not exist.
 */
export function findExternal(world: World, edge: Edge): ExternalLookup | undefined {
  const target = targetOf(edge);
  const sighting = world.look.sightings.get(objectKey(edge.target));
  if (target === undefined || sighting === undefined) return undefined;
  if (sighting.kind === "absent" || sighting.kind === "not-served") return undefined;
  const reading = world.look.external.get(externalKey(target));
  const isMissing = reading === undefined || isOutdated(reading, sighting);
  return {
    target,
    value: reading?.answer,
    queries: isMissing ? [{ ask: "external", ...target }] : [],
  };
}

/** Records that the plan depends on these targets, so that the agent polls them, and requests their queries. */
export function requestExternals(world: World, lookups: readonly ExternalLookup[]): void {
  for (const { target, queries } of lookups) {
    world.outside.set(externalKey(target), target);
    requestQueries(world, queries);
  }
}

/** Queries for the external targets of these edges whose results come from the cache. */
export function findFreshExternalQueries(
  world: World,
  edges: readonly Edge[],
): readonly Question[] {
  return edges
    .flatMap((edge) => targetOf(edge) ?? [])
    .filter((target) => world.look.external.get(externalKey(target))?.source === "cache")
    .map((target) => ({ ask: "external", ...target }));
}

function targetOf({ target, external }: Edge): ExternalTarget | undefined {
  if (external === "") return undefined;
  return { ref: { id: target, apiVersion: "v1" }, kind: external };
}

function isOutdated(reading: ExternalReading, secret: Sighting): boolean {
  if (reading.source === "fresh" || secret.kind !== "present") return false;
  return reading.secretVersion !== resourceVersionOf(secret.object);
}
