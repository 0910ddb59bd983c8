import { declaredVersion } from "../../../graph/declared-version.ts";
import type { Edge } from "../../../graph/model/edge.ts";
import { textAt } from "../../../object/json.ts";
import { type ObjectId, type ObjectRef, objectKey } from "../../../object/object-id.ts";
import type { EdgeEnd } from "../../../rollout/gates/edge-end.ts";
import type { Party } from "../../../rollout/party.ts";
import { findFreshQueries, type World } from "../../context/world.ts";
import type { ObjectCase } from "../../desired/object-case.ts";
import type { GatedWrite } from "../../gates/edges.ts";
import { findFreshExternalQueries } from "../../gates/external.ts";
import { needs, PASS } from "../rule.ts";
import type { ApplyCheck, GateSubject } from "./subject.ts";

/** The cache can close a gate, but only a fresh read opens one. This asks for each read that an open gate still lacks. */
export function checkFreshReads({ item, write, edges, world }: GateSubject): ApplyCheck {
  if (!movesVersion(item, write, world)) return PASS;
  const { targets, dependents } = edges;
  const externalEdges = targets.flatMap(({ edge, external }) =>
    external === undefined ? [] : [edge],
  );
  return needs([
    ...findFreshQueries(world, refsOf(item, world, [...targets, ...dependents])),
    ...findFreshExternalQueries(world, externalEdges),
  ]);
}

/** A revert that leaves the version alone can neither raise a ceil nor lower a floor. */
function movesVersion(item: ObjectCase, write: GatedWrite, world: World): boolean {
  if (write.kind === "change" || item.live === undefined) return true;
  const paths = world.look.rules.versionPaths;
  return declaredVersion(write.body, paths) !== declaredVersion(item.live, paths);
}

/**
 * Everything whose reading the decision rests on: the other ends, and the object itself where versions are compared. What this
 * pass writes as well is read only where its pods count: they go on running what they ran.
 */
function refsOf(item: ObjectCase, world: World, ends: readonly EdgeEnd[]): readonly ObjectRef[] {
  const others = ends
    .filter(({ edge, party }) => party.change !== "sent" || countsItsPods(edge, party))
    .map(({ party }) => refOf(world, party.id));
  const isCompared = ends.some(({ edge }) => edge.gate.kind === "lockstep");
  return isCompared ? [...others, item.ref] : others;
}

function countsItsPods({ gate }: Edge, { reading }: Party): boolean {
  return reading !== undefined && (gate.kind === "lockstep" || gate.kind === "range");
}

function refOf(world: World, id: ObjectId): ObjectRef {
  const item = world.cases.get(objectKey(id));
  if (item !== undefined) return item.ref;
  const object = world.look.readings.get(objectKey(id))?.object;
  return { id, apiVersion: textAt(object, "apiVersion") ?? "v1" };
}
