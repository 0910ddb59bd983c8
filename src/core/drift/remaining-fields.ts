import type { JsonObject } from "../object/json.ts";
import type { ObjectId } from "../object/object-id.ts";
import { type FieldSet, hasPath, pathsOf } from "../ownership/fields/field-set.ts";
import { type FieldPath, formatPath } from "../ownership/fields/path.ts";
import { valueIn } from "../ownership/fields/resolution.ts";
import type { Move } from "../ownership/transfer.ts";
import { attribute } from "./attribution.ts";
import type { Drift } from "./drift.ts";

/** What Git drops and the cluster keeps, because managers that a rule allows own it as well (`findCoOwners`). */
export function describeStays(
  id: ObjectId,
  live: JsonObject,
  stays: readonly Move[],
): readonly Drift[] {
  return stays.flatMap(({ entry, paths }) =>
    topPaths(paths).map((path) => ({
      id,
      class: "coowned",
      path: formatPath(path),
      desired: undefined,
      live: valueIn(live, path),
      ...attribute([entry]),
    })),
  );
}

/** The members that lie in no other member: a list item, not each of its fields. */
function topPaths(set: FieldSet): readonly FieldPath[] {
  return pathsOf(set).filter(
    (path) => !path.slice(1).some((_, index) => hasPath(set, path.slice(0, index + 1))),
  );
}
