import { objectAt, textAt } from "../../../model/object/json.ts";
import { objectKey } from "../../../model/object/object-id.ts";
import type { Edge } from "../model/edge.ts";
import type { Findings } from "../model/findings.ts";
import type { GraphObject, ObjectSet } from "../model/object-set.ts";
import { annotationEdge, EDGES_MAX, readAnnotation, tooManyEdges } from "./annotation.ts";

const GROUP_KEY = "kapp.k14s.io/change-group";
const RULE_KEY = "kapp.k14s.io/change-rule";

/**
 * Reads the edges of `kapp.k14s.io/change-group` and `change-rule`. Both keys may have a
 * `.<suffix>`. A rule about upserts becomes a `rolled-out` edge. Rules about deletes are validated
 * but add no edge, because Lockstep deletes in reverse order anyway.
 *
 * @see https://carvel.dev/kapp/docs/latest/apply-ordering/
 */
export function findChangeRuleEdges(set: ObjectSet, findings: Findings): readonly Edge[] {
  const groups = findAnnotations(set, GROUP_KEY, findings);
  for (const { object, key, text } of groups) {
    if (GROUP_NAME.test(expandPlaceholders(text, object))) continue;
    const expected = "letters, digits, `.`, `_`, `-` and `/`";
    findings.reject(object, key, { what: `has the value "${text}"`, expected });
  }
  const membersByGroup = Map.groupBy(groups, ({ object, text }) =>
    expandPlaceholders(text, object),
  );
  const edges: Edge[] = [];
  for (const { object, key, text } of findAnnotations(set, RULE_KEY, findings)) {
    const [, action, order, memberAction, rawGroup = ""] = RULE.exec(text) ?? [];
    const group = expandPlaceholders(rawGroup, object);
    if (!GROUP_NAME.test(group)) {
      const expected = "<upsert|delete> <before|after> <upserting|deleting> <group>";
      findings.reject(object, key, { what: `has the value "${text}"`, expected });
    } else if (action === "upsert" && memberAction === "upserting") {
      const newEdges = (membersByGroup.get(group) ?? [])
        .map((member) => member.object.id)
        .filter((id) => objectKey(id) !== objectKey(object.id))
        .map((id) =>
          order === "after"
            ? annotationEdge(object.id, id, key)
            : annotationEdge(id, object.id, key),
        );
      if (newEdges.length === 0) {
        findings.warn(
          object,
          `${key} refers to the group ${group}, which contains no other object`,
        );
      }
      if (edges.length + newEdges.length <= EDGES_MAX) edges.push(...newEdges);
      else findings.reject(object, key, tooManyEdges("groups"));
    }
  }
  return edges;
}

interface Annotation {
  readonly object: GraphObject;
  readonly key: string;
  readonly text: string;
}

/** Finds the annotations with this name, with or without a suffix, sorted by object and key. */
function findAnnotations(set: ObjectSet, name: string, findings: Findings): readonly Annotation[] {
  return set.objects.flatMap((object) =>
    Object.keys(objectAt(object.body, "metadata", "annotations") ?? {})
      .filter((key) => key === name || key.startsWith(`${name}.`))
      .toSorted()
      .flatMap((key) => {
        const text = readAnnotation(object, key, findings);
        return text === undefined ? [] : { object, key, text };
      }),
  );
}

const GROUP_NAME = /^[A-Za-z0-9]([A-Za-z0-9._/-]*[A-Za-z0-9])?$/;

const RULE = /^(upsert|delete) (before|after) (upserting|deleting) (\S+)$/;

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
