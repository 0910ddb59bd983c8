import { kindKey } from "../object/object-id.ts";
import { findAfterEdges } from "./annotations/after.ts";
import { type Association, resolveCatalogue } from "./associations/catalogue.ts";
import { findAssociationEdges } from "./associations/edges.ts";
import { type GraphObject } from "./model/graph-object.ts";
import { indexObjects } from "./model/object-set.ts";

/** The kinds that `lockstep.dev/after` and associations name, sorted. If Git has no such object, only the cluster knows the scope. */
export function findTargetKinds(
  objects: readonly Pick<GraphObject, "id" | "body">[],
  associations: readonly Association[],
): readonly string[] {
  const catalogue = resolveCatalogue(associations);
  const empty = indexObjects([]);
  const edges = objects.flatMap(({ id, body }) => {
    const object = { id, body, where: "" };
    return [
      ...findAfterEdges(object, empty).edges,
      ...findAssociationEdges(object, catalogue, empty).edges,
    ];
  });
  return [...new Set(edges.map(({ target }) => kindKey(target)))].toSorted();
}
