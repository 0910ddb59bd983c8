import { compareText } from "../model/base/text.ts";
import { isJsonList, type JsonObject } from "../model/object/json.ts";
import type { Drift } from "./drift.ts";
import { elementOf } from "./ownership/fields/diff.ts";
import { shapeOf } from "./ownership/fields/merge-shape.ts";
import { type FieldPath, formatPath, parsePath } from "./ownership/fields/path.ts";
import { valueIn } from "./ownership/fields/resolution.ts";

// The order of drifts. When drift is adopted into Git, added list items are inserted before their
// `nextItem`, in the order of their drifts. If that differed from the live order, merging the pull
// request would restart pods, and could break an environment variable that refers to an earlier one.

/**
 * The path by which a drift is sorted. All items added to one keyed list get the same path, which
 * ends in U+FFFF so that they sort after the list's other drifts.
 */
function sortingPathOf(drift: Pick<Drift, "class" | "path">): string {
  const itemPath = addedItemPath(drift);
  return itemPath === undefined ? drift.path : `${formatPath(itemPath.slice(0, -1))}/\uffff`;
}

/**
 * Orders one object's drifts by path, class and manager. Added list items keep their live order.
 */
export function compareDrifts(a: Drift, b: Drift, live: JsonObject): number {
  return (
    compareText(sortingPathOf(a), sortingPathOf(b)) ||
    findLiveIndex(a, live) - findLiveIndex(b, live) ||
    compareText(a.class, b.class) ||
    compareText(a.manager, b.manager) ||
    compareText(a.operation, b.operation)
  );
}

/** The index of an added list item in the live list, or -1 for any other drift. */
function findLiveIndex(drift: Drift, live: JsonObject): number {
  const itemPath = addedItemPath(drift);
  const list = itemPath && valueIn(live, itemPath.slice(0, -1));
  return itemPath && isJsonList(list) ? list.indexOf(valueIn(live, itemPath) ?? null) : -1;
}

/** Gives an added list item its place among the items that Git has. */
export function withNextItem(drift: Drift, live: JsonObject, git: JsonObject = {}): Drift {
  const path = addedItemPath(drift) ?? [];
  const [listPath, element] = [path.slice(0, -1), path.at(-1)];
  const list = valueIn(live, listPath);
  if (element?.kind !== "key" || !isJsonList(list)) return drift;
  const shape = { ...shapeOf([]), keyNames: [...element.keys.keys()] };
  const next = list
    .slice(findLiveIndex(drift, live) + 1)
    .flatMap((item) => elementOf(item, shape) ?? [])
    .find((each) => valueIn(git, [...listPath, each]) !== undefined);
  return next === undefined ? drift : { ...drift, nextItem: formatPath([...listPath, next]) };
}

function addedItemPath(drift: Pick<Drift, "class" | "path">): FieldPath | undefined {
  const path = drift.class === "added" ? parsePath(drift.path) : undefined;
  return path?.at(-1)?.kind === "key" ? path : undefined;
}
