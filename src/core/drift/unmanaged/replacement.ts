import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  valueAt,
} from "../../model/object/json.ts";
import { isBuiltInKind } from "../../model/object/kind-family.ts";
import { escapedSegments } from "../../model/object/pointer.ts";
import { elementOf } from "../ownership/fields/diff.ts";
import type { MergeShape } from "../ownership/fields/merge-shape.ts";
import { type FieldPath, formatPath, type PathElement } from "../ownership/fields/path.ts";
import { matchesSegment } from "../ownership/fields/pattern.ts";
import { findUnmanaged, type UnmanagedPath } from "./unmanaged-path.ts";

/** A value that a body sets at an unmanaged path. */
export interface UnmanagedValue {
  readonly path: FieldPath;
  readonly value: Json;
  readonly unmanagedPath: UnmanagedPath;
}

export interface Replacement {
  readonly unmanaged: readonly UnmanagedPath[];
  /** The object's merge shape, which provides the keys of its list items. */
  readonly shape: MergeShape | undefined;
  /** Returns the replacement for an unmanaged value, or `undefined` to omit it. */
  readonly choose: (path: FieldPath) => Json | undefined;
}

/**
 * Replaces or omits each unmanaged value in a body. A map or list that becomes empty is omitted
 * too, unless `keepsEmptiedMap` applies. A list item that remains keeps its merge keys.
 */
export function replaceUnmanaged(
  body: JsonObject,
  { unmanaged, shape, choose }: Replacement,
): { readonly body: JsonObject; readonly unmanagedValues: readonly UnmanagedValue[] } {
  const partialMatches = unmanaged
    .filter(({ kind }) => kind !== "node-only")
    .map((unmanagedPath) => ({
      unmanagedPath,
      remainingSegments: escapedSegments(unmanagedPath.path),
    }));
  const unmanagedValues: UnmanagedValue[] = [];
  // If a custom resource omits an emptied map, the server may remove the whole map, including other
  // managers' fields.
  function keepsEmptiedMap(cursor: Cursor): boolean {
    const mayExistLive = shape === undefined || cursor.shape !== undefined;
    return (
      mayExistLive && !isBuiltInKind(body) && formatPath(cursor.path.slice(0, 1)) !== "/metadata"
    );
  }
  const walk: Walk = { unmanagedValues, choose, unmanaged, keepsEmptiedMap };
  const replaced = replaceFields(body, { path: [], partialMatches, shape, keys: NO_KEYS }, walk);
  return { body: replaced ?? {}, unmanagedValues };
}

interface Walk {
  readonly keepsEmptiedMap: (cursor: Cursor) => boolean;
  readonly unmanagedValues: UnmanagedValue[];
  readonly choose: Replacement["choose"];
  readonly unmanaged: readonly UnmanagedPath[];
}

/** An unmanaged path, with the segments that are still to be matched. */
interface PartialMatch {
  readonly unmanagedPath: UnmanagedPath;
  readonly remainingSegments: readonly string[];
}

interface Cursor {
  readonly path: FieldPath;
  readonly partialMatches: readonly PartialMatch[];
  readonly shape: MergeShape | undefined;
  /** The merge keys of the current list item. */
  readonly keys: ReadonlyMap<string, Json>;
}

const NO_KEYS: ReadonlyMap<string, Json> = new Map();

function replaceAt(value: Json, cursor: Cursor, walk: Walk): Json | undefined {
  if (cursor.partialMatches.length === 0) return value;
  const isFullMatch = cursor.partialMatches.some(
    ({ remainingSegments }) => remainingSegments.length === 0,
  );
  const unmanagedPath = isFullMatch
    ? findUnmanaged(walk.unmanaged, formatPath(cursor.path))
    : undefined;
  if (unmanagedPath !== undefined) {
    walk.unmanagedValues.push({ path: cursor.path, value, unmanagedPath });
    return walk.choose(cursor.path);
  }
  if (isJsonObject(value)) return replaceFields(value, cursor, walk);
  return isJsonList(value) ? replaceItems(value, cursor, walk) : value;
}

function replaceFields(value: JsonObject, cursor: Cursor, walk: Walk): JsonObject | undefined {
  const names = Object.keys(value);
  const keptFields = names.flatMap((name): readonly (readonly [string, Json])[] => {
    const fieldValue = valueAt(value, name) ?? null;
    const element: PathElement = { kind: "field", name };
    const next = cursor.keys.has(name) ? undefined : stepInto(cursor, element);
    const replacedValue = next === undefined ? fieldValue : replaceAt(fieldValue, next, walk);
    return replacedValue === undefined ? [] : [[name, replacedValue]];
  });
  const isEmptied = keptFields.length === 0 && names.length > 0;
  return isEmptied && !walk.keepsEmptiedMap(cursor) ? undefined : Object.fromEntries(keptFields);
}

function replaceItems(
  list: readonly Json[],
  cursor: Cursor,
  walk: Walk,
): readonly Json[] | undefined {
  const keptItems = list.flatMap((item) => {
    const element = itemElementOf(item, cursor);
    const replacedValue =
      element === undefined ? item : replaceAt(item, stepInto(cursor, element), walk);
    return replacedValue === undefined ? [] : [replacedValue];
  });
  return keptItems.length === 0 && list.length > 0 ? undefined : keptItems;
}

function stepInto(cursor: Cursor, element: PathElement): Cursor {
  const segment = formatPath([element]).slice(1);
  return {
    path: [...cursor.path, element],
    partialMatches: cursor.partialMatches.flatMap(({ unmanagedPath, remainingSegments }) => {
      const [first, ...others] = remainingSegments;
      const isMatch =
        first === segment ||
        (first !== undefined && unmanagedPath.kind !== "path" && matchesSegment(first, segment));
      return isMatch ? { unmanagedPath, remainingSegments: others } : [];
    }),
    shape: element.kind === "field" ? cursor.shape?.fields.get(element.name) : cursor.shape?.item,
    keys: element.kind === "key" ? element.keys : NO_KEYS,
  };
}

/**
 * The path element of a list item. It uses the server's merge keys if they are known, and otherwise
 * the keys in the unmanaged paths.
 */
function itemElementOf(item: Json, { shape, partialMatches }: Cursor): PathElement | undefined {
  const serverElement = shape === undefined ? undefined : elementOf(item, shape);
  if (serverElement !== undefined) return serverElement;
  const names = partialMatches.flatMap(({ unmanagedPath, remainingSegments }) =>
    unmanagedPath.kind === "copied" ? ["name"] : keyNamesIn(remainingSegments[0] ?? ""),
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
