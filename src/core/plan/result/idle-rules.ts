import { escapePathComponent } from "fast-json-patch";
import type { Lint } from "../../manifest/manifest.ts";
import { isJsonList, isJsonObject, type Json } from "../../object/json.ts";
import { kindKey, type ObjectId, type ObjectKey } from "../../object/object-id.ts";
import { escapedSegments } from "../../object/pointer.ts";
import { matchesSegment } from "../../ownership/fields/pattern.ts";
import { nameAllowRule } from "../../ownership/rules/allow-rules.ts";
import { nameIgnoreRule } from "../../released/released-path.ts";
import type { World } from "../context/world.ts";
import type { StackRules } from "../model/look.ts";

/** Maps of free keys: that nobody has written one yet is no fault of a rule. */
const FREE_MAPS: readonly string[] = [
  "annotations",
  "binaryData",
  "data",
  "labels",
  "matchLabels",
  "nodeSelector",
  "stringData",
];

/** What a rule of the configuration says about objects of the stack. */
interface Rule {
  readonly where: string;
  readonly kinds: readonly string[];
  readonly names: readonly string[];
  /** Patterns of `matchesPattern`. */
  readonly path: string;
  readonly untilMs?: number | undefined;
}

/** For each rule, whether the object has its path in Git or in the cluster; `undefined` if the rule is for other objects. */
type Matches = readonly (boolean | undefined)[];

/**
 * Rules of `ignore` and `ownership.allow` with a path that nothing of the stack has, in Git or in the cluster: most likely it is
 * written otherwise. Nothing is said while an object or a kind of the stack could not be seen.
 */
export function findIdleRules(world: World): readonly Lint[] {
  const { rules, desired, nowMs, unlistable, unparsed, memos } = world.look;
  const written = memos.call(listRules, rules);
  if (written.length === 0 || unlistable.size > 0 || unparsed.length > 0) return [];
  if (desired.manifests.length === 0 || world.select(selectUncertain).size > 0) return [];
  return memos
    .call(lintRules, world.select(selectMatches), written)
    .filter((_, index) => nowMs < (written[index]?.untilMs ?? Infinity))
    .flat();
}

function listRules(rules: StackRules): readonly Rule[] {
  return [
    ...rules.ignore.map((rule) => ({ ...rule, where: nameIgnoreRule(rule) })),
    ...rules.allow.flatMap((rule) =>
      rule.paths.map((path) => ({
        kinds: rule.kinds,
        names: [],
        path,
        where: nameAllowRule(rule),
      })),
    ),
  ].filter(({ path }) => !path.split("/").some((segment) => FREE_MAPS.includes(segment)));
}

function selectUncertain(key: ObjectKey, { cases, look }: World): true | undefined {
  const kind = look.sightings.get(key)?.kind;
  return cases.has(key) && kind !== "present" && kind !== "absent" ? true : undefined;
}

function selectMatches(key: ObjectKey, { cases, look }: World): Matches | undefined {
  const item = cases.get(key);
  if (item === undefined) return undefined;
  const matches = look.memos.call(listRules, look.rules).map((rule) => {
    if (!isFor(rule, item.manifest.id)) return undefined;
    const wanted = escapedSegments(rule.path);
    return hasPlace(item.manifest.body, wanted) || hasPlace(item.live ?? null, wanted);
  });
  return matches.some((each) => each !== undefined) ? matches : undefined;
}

function lintRules(
  objects: ReadonlyMap<ObjectKey, Matches>,
  rules: readonly Rule[],
): readonly (readonly Lint[])[] {
  return rules.map(({ where, path }, index): readonly Lint[] => {
    const concerned = [...objects].filter(([, matches]) => matches[index] !== undefined);
    const first = concerned[0]?.[0];
    if (first === undefined) {
      return [{ where, what: "has no effect: no object in the stack matches its kinds and names" }];
    }
    if (concerned.some(([, matches]) => matches[index] === true)) return [];
    const of = concerned.length === 1 ? first : `${first} and ${concerned.length - 1} more`;
    return [{ where, what: `has no effect now: neither Git nor the cluster has ${path} on ${of}` }];
  });
}

function isFor({ kinds, names }: Rule, id: ObjectId): boolean {
  return (
    (kinds.length === 0 || kinds.includes(kindKey(id))) &&
    (names.length === 0 || names.some((name) => matchesSegment(name, id.name)))
  );
}

/** Whether a body has a place that the pattern names. Which item of a list it names is not judged. */
function hasPlace(here: Json, [segment, ...rest]: readonly string[]): boolean {
  if (segment === undefined) return true;
  if (isJsonList(here)) {
    return rest.length === 0 ? here.length > 0 : here.some((item) => hasPlace(item, rest));
  }
  if (!isJsonObject(here)) return false;
  return Object.keys(here).some(
    (key) => matchesSegment(segment, escapePathComponent(key)) && hasPlace(here[key] ?? null, rest),
  );
}
