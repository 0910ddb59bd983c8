import { Regex } from "../../model/base/regex.ts";
import {
  isJsonEqual,
  isJsonList,
  type Json,
  type JsonObject,
  objectAt,
  textAt,
  valueAt,
} from "../../model/object/json.ts";
import { parseLabelSelector } from "../../model/object/label-selector.ts";
import { kindKey, type ObjectId } from "../../model/object/object-id.ts";
import { pointerSegments } from "../../model/object/pointer.ts";
import { elementOf } from "../ownership/fields/diff.ts";
import type { MergeShape } from "../ownership/fields/merge-shape.ts";
import { formatPath, type PathElement } from "../ownership/fields/path.ts";
import { matchesSegment } from "../ownership/fields/pattern.ts";
import type { IgnoreRule } from "./unmanaged-path.ts";

/**
 * Whether an ignore rule selects this manifest. As in Flux, selectors match the labels and
 * annotations in Git, not the live ones.
 */
export function selectsObject(
  {
    kinds,
    names,
    namespaces = [],
    target,
  }: Pick<IgnoreRule, "kinds" | "names" | "namespaces" | "target">,
  { id, body }: { readonly id: ObjectId; readonly body: JsonObject },
): boolean {
  return (
    (kinds.length === 0 || kinds.includes(kindKey(id))) &&
    matchesAny(names, id.name) &&
    matchesAny(namespaces, id.namespace) &&
    (target === undefined || matchesTarget(target, id, body))
  );
}

/**
 * Whether a `driftOnly` ignore rule is suspended, because Git has changed the value at its path and
 * that change is still to be applied.
 */
export function isSuspendedByGitChange(
  { driftOnly, path }: IgnoreRule,
  {
    body,
    appliedBody,
  }: { readonly body: JsonObject; readonly appliedBody?: JsonObject | undefined },
): boolean {
  if (driftOnly !== true || appliedBody === undefined) return false;
  const [before = null, after = null] = [appliedBody, body].map((object) =>
    pointerSegments(path).reduce<Json | undefined>(
      (value, segment) => (isJsonList(value) ? value[Number(segment)] : valueAt(value, segment)),
      object,
    ),
  );
  return !isJsonEqual(before, after);
}

function matchesAny(patterns: readonly string[], value: string): boolean {
  return patterns.length === 0 || patterns.some((each) => matchesSegment(each, value));
}

/** The fields of an ignore rule's `target` that are regular expressions. */
export const TARGET_REGEX_FIELDS = ["kind", "name", "namespace", "group", "version"] as const;

type Target = NonNullable<IgnoreRule["target"]>;
type FieldRegexes = readonly (readonly [(typeof TARGET_REGEX_FIELDS)[number], Regex])[];

/** Compiling costs far more than matching, and each rule is matched against every object. */
const regexesByTarget = new WeakMap<Target, FieldRegexes>();

function regexesOf(target: Target): FieldRegexes {
  const regexes =
    regexesByTarget.get(target) ??
    TARGET_REGEX_FIELDS.flatMap((field): FieldRegexes => {
      const source = target[field] ?? "";
      return source === "" ? [] : [[field, new Regex(source)]];
    });
  regexesByTarget.set(target, regexes);
  return regexes;
}

/** @see https://github.com/fluxcd/pkg/blob/main/ssa/jsondiff/selector.go */
function matchesTarget(target: Target, id: ObjectId, body: JsonObject): boolean {
  const values = { ...id, version: textAt(body, "apiVersion")?.split("/").at(-1) ?? "" };
  function matchesSelector(selector: string | undefined, field: string): boolean {
    return parseLabelSelector(selector ?? "")?.(objectAt(body, "metadata", field)) === true;
  }
  return (
    regexesOf(target).every(([field, regex]) => regex.testWhole(values[field])) &&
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
