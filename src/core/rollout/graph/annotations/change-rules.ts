import type { Warning } from "../../../manifests/manifest.ts";
import { groupBy } from "../../../model/base/group-by.ts";
import { objectAt, textAt } from "../../../model/object/json.ts";
import { objectKey } from "../../../model/object/object-id.ts";
import { type Edge, makeEdge } from "../model/edge.ts";
import type { GraphObject, ObjectProblem, ObjectSet, ObjectSetEdges } from "../model/object-set.ts";
import { type AnnotationError, annotationProblem, readAnnotation } from "./annotation.ts";

const GROUP_KEY = "kapp.k14s.io/change-group";
const RULE_KEY = "kapp.k14s.io/change-rule";

/**
 * The maximum number of edges that change rules may create. A rule adds one for each member of its
 * group, so the number can be quadratic.
 */
const EDGES_MAX = 100_000;

/**
 * Reads the edges of `kapp.k14s.io/change-group` and `change-rule`. Both keys may have a
 * `.<suffix>`. A rule about upserts becomes a `rolled-out` edge. Rules about deletes are validated
 * but add no edge, because Lockstep deletes in reverse order anyway.
 *
 * @see https://carvel.dev/kapp/docs/latest/apply-ordering/
 */
export function findChangeRuleEdges(set: ObjectSet): ObjectSetEdges {
  const groups = findAnnotations(set, GROUP_KEY);
  const rules = findAnnotations(set, RULE_KEY);
  const membersByGroup = groupBy(groups.annotations, ({ object, text }) =>
    expandPlaceholders(text, object),
  );
  const edges: Edge[] = [];
  const warnings: Warning[] = [];
  const problems = [
    ...groups.problems,
    ...groups.annotations.flatMap(checkGroup),
    ...rules.problems,
  ];
  for (const annotation of rules.annotations) {
    const rule = parseRule(annotation);
    if ("expected" in rule) problems.push(problemOf(annotation, rule));
    else if (rule.order !== "none") {
      const members = (membersByGroup.get(rule.group) ?? []).filter((each) =>
        isOtherObject(each, annotation),
      );
      if (members.length === 0) warnings.push(emptyGroupWarning(annotation, rule.group));
      if (edges.length + members.length > EDGES_MAX) {
        problems.push(problemOf(annotation, TOO_MANY_EDGES));
      } else {
        edges.push(...members.map((member) => edgeBetween(annotation, rule.order, member.object)));
      }
    }
  }
  return { edges, problems, warnings };
}

interface Annotation {
  readonly object: GraphObject;
  readonly key: string;
  readonly text: string;
}

interface Annotations {
  readonly annotations: readonly Annotation[];
  readonly problems: readonly ObjectProblem[];
}

/** Finds the annotations with this name, with or without a suffix, sorted by object and key. */
function findAnnotations(set: ObjectSet, name: string): Annotations {
  const annotations = set.objects.flatMap((object) =>
    Object.keys(objectAt(object.body, "metadata", "annotations") ?? {})
      .filter((key) => key === name || key.startsWith(`${name}.`))
      .toSorted()
      .map((key) => ({ object, key, ...readAnnotation(object, key) })),
  );
  return {
    annotations: annotations.flatMap(({ object, key, text }) =>
      text === undefined ? [] : [{ object, key, text }],
    ),
    problems: annotations.flatMap(({ object, problems }) =>
      problems.map((problem) => ({ object, problem })),
    ),
  };
}

const GROUP_NAME = /^[A-Za-z0-9]([A-Za-z0-9._/-]*[A-Za-z0-9])?$/;

function checkGroup(annotation: Annotation): readonly ObjectProblem[] {
  if (GROUP_NAME.test(expandPlaceholders(annotation.text, annotation.object))) return [];
  const expected = "letters, digits, `.`, `_`, `-` and `/`";
  return [problemOf(annotation, { what: `has the value "${annotation.text}"`, expected })];
}

interface Rule {
  /** `none` for a rule that involves deleting, which adds no edge. */
  readonly order: "before" | "after" | "none";
  readonly group: string;
}

const RULE = /^(upsert|delete) (before|after) (upserting|deleting) (\S+)$/;

function parseRule({ text, object }: Annotation): Rule | AnnotationError {
  const [, action, order, memberAction, rawGroup = ""] = RULE.exec(text) ?? [];
  const group = expandPlaceholders(rawGroup, object);
  if (!GROUP_NAME.test(group)) {
    const expected = "<upsert|delete> <before|after> <upserting|deleting> <group>";
    return { what: `has the value "${text}"`, expected };
  }
  if (action !== "upsert" || memberAction !== "upserting") return { order: "none", group };
  return { order: order === "before" ? "before" : "after", group };
}

/** Replaces kapp's placeholders, such as `{name}`, with the object's values. */
function expandPlaceholders(text: string, { id, body }: GraphObject): string {
  return text
    .replaceAll("{api-group}", id.group)
    .replaceAll("{kind}", id.kind)
    .replaceAll("{name}", id.name)
    .replaceAll("{namespace}", id.namespace)
    .replaceAll("{crd-kind}", textAt(body, "spec", "names", "kind") ?? "")
    .replaceAll("{crd-group}", textAt(body, "spec", "group") ?? "");
}

function edgeBetween({ object, key }: Annotation, order: Rule["order"], member: GraphObject): Edge {
  const [dependent, target] = order === "after" ? [object.id, member.id] : [member.id, object.id];
  const origin = `annotation:${key}`;
  return makeEdge({ dependent, target, gate: { kind: "rolled-out" }, origin });
}

function isOtherObject(member: Annotation, { object }: Annotation): boolean {
  return objectKey(member.object.id) !== objectKey(object.id);
}

const TOO_MANY_EDGES: AnnotationError = {
  what: `creates more than ${EDGES_MAX} dependencies in this stack`,
  expected: "smaller groups, or lockstep.dev/after on the objects that must wait",
};

function problemOf({ object, key }: Annotation, error: AnnotationError): ObjectProblem {
  return { object, problem: annotationProblem(object, key, error) };
}

function emptyGroupWarning({ object, key }: Annotation, group: string): Warning {
  const what = `${objectKey(object.id)}: ${key} refers to the group ${group}, which contains no other object`;
  return { where: object.where, what };
}
