import { escapePathComponent } from "fast-json-patch";
import { hasTrait } from "../../catalogue/profiles/traits.ts";
import { matchesSegment } from "../../drift/ownership/fields/pattern.ts";
import { describeAllowRule } from "../../drift/ownership/rules/allow-rules.ts";
import { selectsObject } from "../../drift/unmanaged/ignore-scope.ts";
import { describeIgnoreRule } from "../../drift/unmanaged/unmanaged-path.ts";
import type { Warning } from "../../manifests/manifest.ts";
import { listText } from "../../model/base/text.ts";
import { isJsonList, isJsonObject, type Json } from "../../model/object/json.ts";
import { type ObjectKey } from "../../model/object/object-id.ts";
import { escapedSegments } from "../../model/object/pointer.ts";
import type { PlanContext } from "../context/plan-context.ts";
import type { StackRules } from "../model/snapshot.ts";

/** Maps with arbitrary keys. A rule for a key that is not set yet is not a mistake. */
const FREE_FORM_MAPS: readonly string[] = [
  "annotations",
  "binaryData",
  "data",
  "labels",
  "matchLabels",
  "nodeSelector",
  "stringData",
];

/** An ignore or allow rule, for one path. */
interface PathRule {
  /** Names the rule in a warning. */
  readonly where: string;
  readonly kinds: readonly string[];
  readonly names: readonly string[];
  /** A pattern in the syntax of `matchesPattern`. */
  readonly path: string;
  readonly untilMs?: number | undefined;
}

/**
 * One object's result for each rule: whether it has the rule's path, in Git or in the cluster.
 * `undefined` if the rule does not select the object.
 */
type Matches = readonly (boolean | undefined)[];

/**
 * Warns about `ignore` and `ownership.allow` rules that match no object or no path, in Git or in
 * the cluster. They are probably misspelt. There is no warning while any file, kind or object of
 * the stack cannot be read.
 */
export function findUnmatchedRules(context: PlanContext): readonly Warning[] {
  const { rules, desired, nowMs, listForbidden, unparsed, memos } = context.snapshot;
  const pathRules = memos.call(listRules, rules);
  if (pathRules.length === 0 || listForbidden.size > 0 || unparsed.length > 0) return [];
  if (desired.manifests.length === 0 || context.select(selectUnread).size > 0) return [];
  return memos
    .call(listWarningsPerRule, context.select(selectMatches), pathRules)
    .filter((_, index) => nowMs < (pathRules[index]?.untilMs ?? Infinity))
    .flat();
}

function listRules(rules: StackRules): readonly PathRule[] {
  return [
    // Leave out JSON pointer rules, and all ignore rules if the stack coexists with Argo CD.
    // Repositories written for Flux or Argo CD give the same rules to many stacks, and few of those
    // stacks need them.
    ...rules.ignore
      .filter(
        ({ isPointer }) => isPointer !== true && !hasTrait(rules.tools?.names, "sharesIgnoreRules"),
      )
      .map((rule) => ({ ...rule, where: describeIgnoreRule(rule) })),
    ...rules.allow.flatMap((rule) => {
      const where = describeAllowRule(rule);
      return rule.paths.map((path) => ({ kinds: rule.kinds, names: [], path, where }));
    }),
  ].filter(({ path }) => !path.split("/").some((segment) => FREE_FORM_MAPS.includes(segment)));
}

function selectUnread(key: ObjectKey, { states, snapshot }: PlanContext): true | undefined {
  const kind = snapshot.observations.get(key)?.kind;
  return states.has(key) && kind !== "present" && kind !== "absent" ? true : undefined;
}

function selectMatches(key: ObjectKey, { states, snapshot }: PlanContext): Matches | undefined {
  const item = states.get(key);
  if (item === undefined) return undefined;
  const matches = snapshot.memos.call(listRules, snapshot.rules).map((rule) => {
    if (!selectsObject(rule, item.manifest, snapshot.memos)) return undefined;
    const segments = escapedSegments(rule.path);
    return (
      hasMatchingPath(item.manifest.body, segments) || hasMatchingPath(item.live ?? null, segments)
    );
  });
  return matches.some((each) => each !== undefined) ? matches : undefined;
}

function listWarningsPerRule(
  objects: ReadonlyMap<ObjectKey, Matches>,
  rules: readonly PathRule[],
): readonly (readonly Warning[])[] {
  return rules.map(({ where, path }, index): readonly Warning[] => {
    const selectedObjects = [...objects].filter(([, matches]) => matches[index] !== undefined);
    const first = selectedObjects[0]?.[0];
    if (first === undefined) {
      return [{ where, what: "has no effect: no object in the stack matches its kinds and names" }];
    }
    if (selectedObjects.some(([, matches]) => matches[index] === true)) return [];
    const objectsText = listText([first], 1, selectedObjects.length);
    const what = `has no effect now: neither Git nor the cluster has ${path} on ${objectsText}`;
    return [{ where, what }];
  });
}

/**
 * Whether the value has a path that matches the pattern. In a list, any item matches the segment.
 */
function hasMatchingPath(value: Json, [segment, ...remainingSegments]: readonly string[]): boolean {
  if (segment === undefined) return true;
  if (isJsonList(value)) {
    return remainingSegments.length === 0
      ? value.length > 0
      : value.some((item) => hasMatchingPath(item, remainingSegments));
  }
  if (!isJsonObject(value)) return false;
  return Object.keys(value).some(
    (key) =>
      matchesSegment(segment, escapePathComponent(key)) &&
      hasMatchingPath(value[key] ?? null, remainingSegments),
  );
}
