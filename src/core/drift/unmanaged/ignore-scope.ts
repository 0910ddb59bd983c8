import { Memos } from "../../model/base/memoize.ts";
import { Regex } from "../../model/base/regex.ts";
import {
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  objectAt,
  textAt,
  valueAt,
} from "../../model/object/json.ts";
import { parseLabelSelector } from "../../model/object/label-selector.ts";
import { kindKey, type ObjectId } from "../../model/object/object-id.ts";
import { escapedSegments, pointerSegments } from "../../model/object/pointer.ts";
import { namedItem } from "../ownership/fields/atomic-values.ts";
import { elementOf } from "../ownership/fields/diff.ts";
import type { MergeShape } from "../ownership/fields/merge-shape.ts";
import { formatPath, type PathElement } from "../ownership/fields/path.ts";
import { matchesSegment } from "../ownership/fields/pattern.ts";
import type { IgnoreRule } from "./unmanaged-path.ts";

/**
 * Whether an ignore rule selects this manifest. As in Flux, selectors match the labels and
 * annotations in Git, not the live ones.
 * @param memos Caches the compiled patterns, because compiling costs far more than matching.
 */
export function selectsObject(
  {
    kinds,
    names,
    namespaces = [],
    target,
  }: Pick<IgnoreRule, "kinds" | "names" | "namespaces" | "target">,
  { id, body }: { readonly id: ObjectId; readonly body: JsonObject },
  memos: Memos = new Memos(),
): boolean {
  return (
    (kinds.length === 0 || kinds.includes(kindKey(id))) &&
    matchesAny(names, id.name) &&
    matchesAny(namespaces, id.namespace) &&
    (target === undefined || matchesTarget(target, id, body, memos))
  );
}

/**
 * Whether Git has changed a value that a `driftOnly` rule without a manager covers, and that change is
 * still to be applied.
 */
export function coversGitChange(
  { driftOnly, path, isPointer, manager }: IgnoreRule,
  {
    body,
    appliedBody,
  }: { readonly body: JsonObject; readonly appliedBody?: JsonObject | undefined },
): boolean {
  if (driftOnly !== true || appliedBody === undefined || manager !== undefined) return false;
  const [before = null, after = null] = [appliedBody, body].map((object) =>
    isPointer === true ? valueAtPointer(object, path) : pickMatches(object, escapedSegments(path)),
  );
  return !isJsonEqual(before, after);
}

function valueAtPointer(object: Json, pointer: string): Json | undefined {
  return pointerSegments(pointer).reduce<Json | undefined>(
    (value, segment) => (isJsonList(value) ? value[Number(segment)] : valueAt(value, segment)),
    object,
  );
}

/** The parts of a value that a pattern matches, by path segment. Named list items may be in any order. */
function pickMatches(value: Json, [segment, ...rest]: readonly string[]): Json | undefined {
  if (segment === undefined) return value;
  const matches = listChildren(value).flatMap(([name, child]) => {
    // Only a name identifies an item here, so a selector with other keys matches every item.
    const selectsAll = isJsonList(value) && !segment.startsWith("[name=");
    const picked =
      selectsAll || matchesSegment(segment, name) ? pickMatches(child, rest) : undefined;
    return picked === undefined ? [] : [[name, picked] as const];
  });
  return matches.length === 0 ? undefined : Object.fromEntries(matches);
}

/** The fields of a map or the items of a list, each with its path segment. */
function listChildren(value: Json): readonly (readonly [string, Json])[] {
  if (isJsonList(value)) {
    return value.map((item, index) => {
      const name = textAt(item, "name");
      return [name === undefined ? String(index) : formatPath([namedItem(name)]).slice(1), item];
    });
  }
  return Object.entries(isJsonObject(value) ? value : {}).map(([name, child]) => [
    formatPath([{ kind: "field", name }]).slice(1),
    child,
  ]);
}

function matchesAny(patterns: readonly string[], value: string): boolean {
  return patterns.length === 0 || patterns.some((each) => matchesSegment(each, value));
}

/** The fields of an ignore rule's `target` that are regular expressions. */
export const TARGET_REGEX_FIELDS = ["kind", "name", "namespace", "group", "version"] as const;

type Target = NonNullable<IgnoreRule["target"]>;
type FieldRegexes = readonly (readonly [(typeof TARGET_REGEX_FIELDS)[number], Regex])[];

function compileRegexes(target: Target): FieldRegexes {
  return TARGET_REGEX_FIELDS.flatMap((field): FieldRegexes => {
    const source = target[field] ?? "";
    return source === "" ? [] : [[field, new Regex(source)]];
  });
}

/** @see https://github.com/fluxcd/pkg/blob/main/ssa/jsondiff/selector.go */
function matchesTarget(target: Target, id: ObjectId, body: JsonObject, memos: Memos): boolean {
  const values = { ...id, version: textAt(body, "apiVersion")?.split("/").at(-1) ?? "" };
  function matchesSelector(selector: string | undefined, field: string): boolean {
    return parseLabelSelector(selector ?? "")?.(objectAt(body, "metadata", field)) === true;
  }
  return (
    memos.call(compileRegexes, target).every(([field, regex]) => regex.testWhole(values[field])) &&
    matchesSelector(target.labelSelector, "labels") &&
    matchesSelector(target.annotationSelector, "annotations")
  );
}

/**
 * Converts an ignore rule's JSON pointer into paths as `formatPath` writes them, with list items
 * addressed by key instead of index. The object's identity and status are never ignored, so pointers to
 * them give no path.
 * @param objects The versions of the object in which to look up a list index. The first version
 * with an item at that index is used.
 */
export function resolvePointer(
  pointer: string,
  objects: readonly Json[],
  shape: MergeShape | undefined,
): readonly string[] {
  if (pointer === "/metadata") return ["/metadata/labels", "/metadata/annotations"];
  if (/^\/(?:apiVersion|kind|status|metadata\/name(?:space)?)(?:\/|$)/.test(pointer)) return [];
  return [formatPath(elementsOf(pointerSegments(pointer), objects, shape))];
}

function elementsOf(
  [segment, ...remainingSegments]: readonly string[],
  values: readonly Json[],
  shape: MergeShape | undefined,
): readonly PathElement[] {
  if (segment === undefined) return [];
  const items = /^\d+$/.test(segment)
    ? values.filter(isJsonList).map((list) => list[Number(segment)])
    : [];
  const item = items.find((each) => each !== undefined);
  const field: PathElement = { kind: "field", name: segment };
  if (item === undefined) {
    const childValues = values.map((each) => valueAt(each, segment) ?? null);
    return [field, ...elementsOf(remainingSegments, childValues, shape?.fields.get(segment))];
  }
  const name = textAt(item, "name");
  const byName: PathElement =
    name === undefined ? field : { kind: "key", keys: new Map([["name", name]]) };
  const element = (shape && elementOf(item, shape)) ?? byName;
  return [
    element,
    ...elementsOf(
      remainingSegments,
      items.map((each) => each ?? null),
      shape?.item,
    ),
  ];
}
