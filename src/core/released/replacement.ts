import { isJsonList, isJsonObject, type Json, type JsonObject, valueAt } from "../object/json.ts";
import { isBuiltInKind } from "../object/kind-family.ts";
import { escapedSegments } from "../object/pointer.ts";
import { elementOf } from "../ownership/fields/diff.ts";
import type { MergeShape } from "../ownership/fields/merge-shape.ts";
import { type FieldPath, formatPath, type PathElement } from "../ownership/fields/path.ts";
import { matchesSegment } from "../ownership/fields/pattern.ts";
import { findRelease, type ReleasedPath } from "./released-path.ts";

/** A value that a body sets at an unmanaged path. */
export interface ReleasedPlace {
  readonly path: FieldPath;
  readonly value: Json;
  readonly by: ReleasedPath;
}

export interface Replacement {
  readonly released: readonly ReleasedPath[];
  /** The object's merge shape, which provides the keys of its list items. */
  readonly shape: MergeShape | undefined;
  /** Returns the replacement for an unmanaged value, or `undefined` to omit it. */
  readonly choose: (path: FieldPath) => Json | undefined;
}

/**
 * Replaces or omits each unmanaged value in a body. A map or list that becomes empty is omitted
 * too. A list item that remains keeps its merge keys.
 */
export function replaceReleased(
  body: JsonObject,
  { released, shape, choose }: Replacement,
): { readonly body: JsonObject; readonly places: readonly ReleasedPlace[] } {
  const trails = released
    .filter(({ kind }) => kind !== "member")
    .map((by) => ({ by, rest: escapedSegments(by.path) }));
  const places: ReleasedPlace[] = [];
  // Without a schema, the server removes a map that an apply omits together with other managers' fields in it.
  function keepsEmpty(spot: Spot): boolean {
    const isLive = shape === undefined || spot.shape !== undefined;
    return isLive && !isBuiltInKind(body) && formatPath(spot.path.slice(0, 1)) !== "/metadata";
  }
  const walk: Walk = { places, choose, released, keepsEmpty };
  const replaced = replaceFields(body, { path: [], trails, shape, keys: NO_KEYS }, walk);
  return { body: replaced ?? {}, places };
}

interface Walk {
  readonly keepsEmpty: (spot: Spot) => boolean;
  readonly places: ReleasedPlace[];
  readonly choose: Replacement["choose"];
  readonly released: readonly ReleasedPath[];
}

/** An unmanaged path, with the segments that are still to be matched. */
interface Trail {
  readonly by: ReleasedPath;
  readonly rest: readonly string[];
}

interface Spot {
  readonly path: FieldPath;
  readonly trails: readonly Trail[];
  readonly shape: MergeShape | undefined;
  /** The merge keys of the current list item. */
  readonly keys: ReadonlyMap<string, Json>;
}

const NO_KEYS: ReadonlyMap<string, Json> = new Map();

function replaceAt(value: Json, spot: Spot, walk: Walk): Json | undefined {
  if (spot.trails.length === 0) return value;
  const isHere = spot.trails.some(({ rest }) => rest.length === 0);
  const by = isHere ? findRelease(walk.released, formatPath(spot.path)) : undefined;
  if (by !== undefined) {
    walk.places.push({ path: spot.path, value, by });
    return walk.choose(spot.path);
  }
  if (isJsonObject(value)) return replaceFields(value, spot, walk);
  return isJsonList(value) ? replaceItems(value, spot, walk) : value;
}

function replaceFields(value: JsonObject, spot: Spot, walk: Walk): JsonObject | undefined {
  const names = Object.keys(value);
  const kept = names.flatMap((name): readonly (readonly [string, Json])[] => {
    const below = valueAt(value, name) ?? null;
    const element: PathElement = { kind: "field", name };
    const next = spot.keys.has(name) ? undefined : stepInto(spot, element);
    const changed = next === undefined ? below : replaceAt(below, next, walk);
    return changed === undefined ? [] : [[name, changed]];
  });
  const isEmptied = kept.length === 0 && names.length > 0;
  return isEmptied && !walk.keepsEmpty(spot) ? undefined : Object.fromEntries(kept);
}

function replaceItems(list: readonly Json[], spot: Spot, walk: Walk): readonly Json[] | undefined {
  const kept = list.flatMap((item) => {
    const element = nameItem(item, spot);
    const changed = element === undefined ? item : replaceAt(item, stepInto(spot, element), walk);
    return changed === undefined ? [] : [changed];
  });
  return kept.length === 0 && list.length > 0 ? undefined : kept;
}

function stepInto(spot: Spot, element: PathElement): Spot {
  const segment = formatPath([element]).slice(1);
  return {
    path: [...spot.path, element],
    trails: spot.trails.flatMap((trail) => follow(trail, segment)),
    shape: element.kind === "field" ? spot.shape?.fields.get(element.name) : spot.shape?.item,
    keys: element.kind === "key" ? element.keys : NO_KEYS,
  };
}

function follow({ by, rest }: Trail, segment: string): readonly Trail[] {
  const [first, ...others] = rest;
  if (first === undefined) return [];
  const isOnWay = by.kind === "place" ? first === segment : matchesSegment(first, segment);
  return isOnWay ? [{ by, rest: others }] : [];
}

/**
 * The path element of a list item. It uses the server's merge keys if they are known, and otherwise
 * the keys in the unmanaged paths.
 */
function nameItem(item: Json, { shape, trails }: Spot): PathElement | undefined {
  const known = shape === undefined ? undefined : elementOf(item, shape);
  if (known !== undefined) return known;
  const names = trails.flatMap(({ by, rest }) =>
    by.kind === "copied" ? ["name"] : keyNamesIn(rest[0] ?? ""),
  );
  const keys = new Map(
    names.flatMap((name): readonly (readonly [string, Json])[] => {
      const value = valueAt(item, name);
      return value === undefined ? [] : [[name, value]];
    }),
  );
  return keys.size === 0 ? undefined : { kind: "key", keys };
}

/** The key names in a segment, such as `name` in `[name=web]`. */
function keyNamesIn(segment: string): readonly string[] {
  if (!segment.startsWith("[")) return [];
  return [...segment.matchAll(/[[,]([A-Za-z]\w*)=/g)].map(([, name = ""]) => name);
}
