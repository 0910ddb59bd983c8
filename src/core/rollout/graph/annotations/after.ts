import type { ScopeOf, Warning } from "../../../manifests/manifest.ts";
import { CONTROL_KEYS } from "../../../model/base/control-keys.ts";
import { suggestionText, suggestKey } from "../../../model/base/spelling.ts";
import {
  kindKey,
  type ObjectId,
  objectKey,
  parseKind,
  parseObjectId,
} from "../../../model/object/object-id.ts";
import { type EdgeIds, type Gate, makeEdge, parseGate } from "../model/edge.ts";
import {
  type AnnotatedEdges,
  type GraphObject,
  type ObjectSet,
  selfReferenceWarning,
} from "../model/object-set.ts";
import { type AnnotationError, annotationProblem, readAnnotation } from "./annotation.ts";

interface AfterEdges extends AnnotatedEdges {
  /** One pair for each `@none` item. Edges from that dependent to that target are disabled. */
  readonly disabled: readonly EdgeIds[];
}

/**
 * Reads the edges of an object's `lockstep.dev/after`. A reference to the object itself is dropped
 * with a warning.
 */
export function findAfterEdges(object: GraphObject, set: ObjectSet): AfterEdges {
  const { text, problems } = readAnnotation(object, CONTROL_KEYS.after);
  if (text === undefined) return { edges: [], disabled: [], problems, warnings: [] };
  const { items, errors } = parseAfter({
    object: object.id,
    value: text,
    scopeOf: set.scopeOf,
    suggestId: (input) => suggestId(input, set),
  });
  const ownKey = objectKey(object.id);
  const dependent = object.id;
  const itemsWithoutSelf = items.filter(({ target }) => objectKey(target) !== ownKey);
  const kindChecks = itemsWithoutSelf.map(({ target }) => checkTargetKind(object, target, set));
  return {
    edges: itemsWithoutSelf.flatMap(({ target, gate }) =>
      gate.kind === "none" ? [] : [makeEdge({ dependent, target, gate, origin: ORIGIN })],
    ),
    disabled: itemsWithoutSelf
      .filter(({ gate }) => gate.kind === "none")
      .map(({ target }) => ({ dependent, target })),
    problems: [
      ...errors.map((error) => annotationProblem(object, CONTROL_KEYS.after, error)),
      ...kindChecks.flatMap((each) => each.problems),
    ],
    warnings: [
      ...(itemsWithoutSelf.length < items.length
        ? [selfReferenceWarning(object, CONTROL_KEYS.after)]
        : []),
      ...kindChecks.flatMap((each) => each.warnings),
    ],
  };
}

/** Looks for a mistake in the kind of a target of `lockstep.dev/after`. */
export function checkTargetKind(
  object: GraphObject,
  target: ObjectId,
  set: ObjectSet,
): Omit<AnnotatedEdges, "edges"> {
  return {
    problems: [...findMissingGroup(target, set), ...findWrongCase(target, set)].map((error) =>
      annotationProblem(object, CONTROL_KEYS.after, error),
    ),
    warnings: findMistypedKind(object, target, set),
  };
}

/** Suggests the closest id in Git, with or without its namespace. */
function suggestId(input: string, { byKey, objects }: ObjectSet): string | undefined {
  const idsWithoutNamespace = objects.map(({ id }) => `${kindKey(id)}/${id.name}`);
  return suggestKey(input, [...byKey.keys(), ...idsWithoutNamespace]);
}

/**
 * Warns if Git has no object of the target's kind, but has the same name under a similar kind. With
 * such a typo the dependent would wait forever.
 */
function findMistypedKind(
  { id, where }: GraphObject,
  target: ObjectId,
  set: ObjectSet,
): readonly Warning[] {
  if (set.isPartial || set.byKind.has(kindKey(target))) return [];
  const kinds = [...set.byKind.keys()].filter((kind) =>
    set.byKey.has(objectKey({ ...target, ...parseKind(kind) })),
  );
  const suggestion = suggestKey(kindKey(target), kinds);
  if (suggestion === undefined) return [];
  const idString = objectKey({ ...target, ...parseKind(suggestion) });
  const what = `${objectKey(id)}: ${CONTROL_KEYS.after} refers to ${objectKey(target)}, which is not in Git; did you mean ${idString}?`;
  return [{ where, what }];
}

const ORIGIN = `annotation:${CONTROL_KEYS.after}`;

/**
 * Detects a lower-case kind such as `kibana`. kubectl accepts that for `Kibana`, but an object id
 * does not.
 */
function findWrongCase(target: ObjectId, set: ObjectSet): readonly AnnotationError[] {
  const targetKind = kindKey(target);
  if (/^[A-Z]/.test(targetKind) || set.byKind.has(targetKind)) return [];
  const suggestion = [...set.byKind.keys()].find(
    (kind) => kind.toLowerCase() === targetKind.toLowerCase(),
  );
  return suggestion === undefined
    ? []
    : [{ what: `refers to the unknown kind ${targetKind}`, expected: suggestion }];
}

/**
 * Detects `Deployment/shop/db`, which names the core group, when Git has that object in another
 * group.
 */
function findMissingGroup(target: ObjectId, set: ObjectSet): readonly AnnotationError[] {
  if (set.isPartial || target.group !== "" || set.byKey.has(objectKey(target))) return [];
  const suggestion = [...set.byKind.keys()]
    .filter((kind) => kind.startsWith(`${target.kind}.`))
    .map((kind) => objectKey({ ...target, group: kind.slice(target.kind.length + 1) }))
    .find((key) => set.byKey.has(key));
  if (suggestion === undefined) return [];
  return [{ what: `refers to ${objectKey(target)} without its API group`, expected: suggestion }];
}

/** One item of `lockstep.dev/after`. The gate `none` disables other edges to the target. */
interface AfterItem {
  readonly target: ObjectId;
  readonly gate: Gate | { readonly kind: "none" };
}

/** The annotation's value, and the context for resolving its ids. */
interface AfterAnnotation {
  readonly object: ObjectId;
  readonly value: string;
  readonly scopeOf: ScopeOf;
  /** Suggests a correction for an invalid id. */
  readonly suggestId?: (text: string) => string | undefined;
}

const GATES: readonly string[] = ["exists", "ready", "rolled-out", "lockstep", "none"];

const EXPECTED_SYNTAX =
  "Kind[.group]/[namespace/]name, optionally followed by @exists, @ready, @rolled-out, @lockstep, @none or @<semver range>; items are separated by commas";

/**
 * Parses `lockstep.dev/after`: `Deployment.apps/shop/db, StatefulSet.apps/mq@>=3.13 <5`. Duplicates
 * count once.
 *
 * @returns The valid items in order, and an error for each invalid item and each target listed with
 * two gates.
 */
export function parseAfter(input: AfterAnnotation): {
  readonly items: readonly AfterItem[];
  readonly errors: readonly AnnotationError[];
} {
  const items = new Map<string, AfterItem>();
  const errors: AnnotationError[] = [];
  for (const text of input.value.split(",").map((part) => part.trim())) {
    const item = parseItem(text, input);
    if ("expected" in item) {
      errors.push(item);
      continue;
    }
    const key = objectKey(item.target);
    const earlierItem = items.get(key);
    if (earlierItem === undefined) items.set(key, item);
    else if (!isSameGate(earlierItem, item)) {
      errors.push({ what: `lists ${key} with two gates`, expected: "one gate for each target" });
    }
  }
  return { items: [...items.values()], errors };
}

function parseItem(text: string, input: AfterAnnotation): AfterItem | AnnotationError {
  if (text === "") return { what: "has an empty item", expected: EXPECTED_SYNTAX };
  const separatorIndex = text.lastIndexOf("@");
  const idString = separatorIndex < 0 ? text : text.slice(0, separatorIndex);
  const id = parseObjectId(idString);
  if (id === undefined || !hasValidName(id)) {
    const suggestion = suggestionText(input.suggestId?.(idString.trim()));
    return {
      what: `has the item "${text}", which does not start with an object ID${suggestion}`,
      expected: EXPECTED_SYNTAX,
    };
  }
  const gate =
    separatorIndex < 0
      ? ({ kind: "rolled-out" } as const)
      : parseSuffix(text.slice(separatorIndex + 1));
  if (gate === undefined) {
    const suggestion = suggestionText(suggestKey(text.slice(separatorIndex + 1).trim(), GATES));
    const what = `has the item "${text}", whose suffix is neither a gate nor a semver range${suggestion}`;
    return { what, expected: EXPECTED_SYNTAX };
  }
  const target = resolveNamespace(id, input);
  return "expected" in target ? target : { target, gate };
}

function parseSuffix(text: string): AfterItem["gate"] | undefined {
  return text.trim() === "none" ? { kind: "none" } : parseGate(text);
}

/**
 * Whether an id's namespace and name are valid. RBAC names may be any path segment (`system:node`,
 * `anna@example.org`). Other names must be DNS names, which catches a second `@` or a missing
 * comma.
 *
 * @see https://kubernetes.io/docs/concepts/overview/working-with-objects/names/
 */
function hasValidName({ group, namespace, name }: ObjectId): boolean {
  return (
    (namespace === "" || DNS_NAME.test(namespace)) &&
    (group === "rbac.authorization.k8s.io" || DNS_NAME.test(name))
  );
}

const DNS_NAME = /^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$/;

function resolveNamespace(
  id: ObjectId,
  { object, scopeOf }: AfterAnnotation,
): ObjectId | AnnotationError {
  const scope = scopeOf(id);
  if (id.namespace !== "") {
    if (scope !== "cluster") return id;
    return {
      what: `gives ${kindKey(id)}/${id.name} the namespace ${id.namespace}, but the kind is cluster-scoped`,
      expected: `${kindKey(id)}/${id.name}`,
    };
  }
  if (scope === "cluster") return id;
  if (scope === "namespaced" && object.namespace === "") {
    return {
      what: `gives no namespace for ${kindKey(id)}/${id.name}, and the object itself has none`,
      expected: `${kindKey(id)}/<namespace>/${id.name}`,
    };
  }
  return { ...id, namespace: object.namespace };
}

function isSameGate(a: AfterItem, b: AfterItem): boolean {
  if (a.gate.kind !== "range" || b.gate.kind !== "range") return a.gate.kind === b.gate.kind;
  return a.gate.range === b.gate.range;
}
