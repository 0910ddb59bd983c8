import { dequal } from "dequal";
import type { ScopeOf } from "../../../manifests/manifest.ts";
import { CONTROL_KEYS } from "../../../model/base/control-keys.ts";
import { suggestionText, suggestKey } from "../../../model/base/spelling.ts";
import {
  kindKey,
  type ObjectId,
  type ObjectKey,
  objectKey,
  parseKind,
  parseObjectId,
} from "../../../model/object/object-id.ts";
import { type Edge, type EdgeIds, type Gate, makeEdge, parseGate } from "../model/edge.ts";
import { type AnnotationError, Findings } from "../model/findings.ts";
import type { GraphObject, ObjectSet } from "../model/object-set.ts";
import { readAnnotation, SELF_REFERENCE } from "./annotation.ts";

export interface AfterEdges {
  readonly edges: readonly Edge[];
  /** One pair for each `@none` item. Edges from that dependent to that target are disabled. */
  readonly disabled: readonly EdgeIds[];
}

/**
 * Reads the edges of an object's `lockstep.dev/after`. A reference to the object itself is dropped
 * with a warning.
 */
export function findAfterEdges(
  object: GraphObject,
  set: ObjectSet,
  findings = new Findings(),
): AfterEdges {
  const value = readAnnotation(object, CONTROL_KEYS.after, findings);
  if (value === undefined) return { edges: [], disabled: [] };
  const dependent = object.id;
  const { items, errors } = parseAfter({
    object: dependent,
    value,
    scopeOf: set.scopeOf,
    suggestId: (input) => suggestId(input, set),
  });
  for (const error of errors) findings.reject(object, CONTROL_KEYS.after, error);
  const others = items.filter(({ target }) => objectKey(target) !== objectKey(dependent));
  if (others.length < items.length) {
    findings.warn(object, `${CONTROL_KEYS.after} ${SELF_REFERENCE}`);
  }
  for (const { target } of others) checkTargetKind(object, target, set, findings);
  return {
    edges: others.flatMap(({ target, gate }) =>
      gate.kind === "none" ? [] : [makeEdge({ dependent, target, gate, origin: ORIGIN })],
    ),
    disabled: others.flatMap(({ target, gate }) =>
      gate.kind === "none" ? { dependent, target } : [],
    ),
  };
}

/** Looks for a mistake in the kind of a target of `lockstep.dev/after`. */
export function checkTargetKind(
  object: GraphObject,
  target: ObjectId,
  set: ObjectSet,
  findings: Findings,
): void {
  const [key, kind] = [objectKey(target), kindKey(target)];
  const withGroup = findKeyWithGroup(target, set);
  if (withGroup !== undefined) {
    const what = `refers to ${key} without its API group`;
    findings.reject(object, CONTROL_KEYS.after, { what, expected: withGroup });
  }
  if (set.byKind.has(kind)) return;
  const kinds = [...set.byKind.keys()];
  // kubectl accepts a lower-case kind such as `kibana` for `Kibana`, but an object id does not.
  const expected = kinds.find((each) => each.toLowerCase() === kind.toLowerCase());
  if (expected !== undefined && !/^[A-Z]/.test(kind)) {
    const what = `refers to the unknown kind ${kind}`;
    findings.reject(object, CONTROL_KEYS.after, { what, expected });
  }
  // Git may have the same name under a similar kind. With such a typo the dependent would wait forever.
  const suggestion = suggestKey(
    kind,
    kinds.filter((each) => set.byKey.has(keyWithKind(target, each))),
  );
  if (suggestion !== undefined && !set.isPartial) {
    const hint = `did you mean ${keyWithKind(target, suggestion)}?`;
    findings.warn(object, `${CONTROL_KEYS.after} refers to ${key}, which is not in Git; ${hint}`);
  }
}

function keyWithKind(id: ObjectId, kind: string): ObjectKey {
  return objectKey({ ...id, ...parseKind(kind) });
}

/** Suggests the closest id in Git, with or without its namespace. */
function suggestId(input: string, { byKey, objects }: ObjectSet): string | undefined {
  const idsWithoutNamespace = objects.map(({ id }) => `${kindKey(id)}/${id.name}`);
  return suggestKey(input, [...byKey.keys(), ...idsWithoutNamespace]);
}

const ORIGIN = `annotation:${CONTROL_KEYS.after}`;

/**
 * Detects `Deployment/shop/db`, which names the core group, when Git has that object in another
 * group.
 */
function findKeyWithGroup(target: ObjectId, set: ObjectSet): ObjectKey | undefined {
  if (set.isPartial || target.group !== "" || set.byKey.has(objectKey(target))) return undefined;
  return [...set.byKind.keys()]
    .filter((kind) => kind.startsWith(`${target.kind}.`))
    .map((kind) => keyWithKind(target, kind))
    .find((key) => set.byKey.has(key));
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
    else if (!dequal(earlierItem.gate, item.gate)) {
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
  const suffix = separatorIndex < 0 ? "rolled-out" : text.slice(separatorIndex + 1).trim();
  const gate = suffix === "none" ? ({ kind: "none" } as const) : parseGate(suffix);
  if (gate === undefined) {
    const suggestion = suggestionText(suggestKey(suffix, GATES));
    const what = `has the item "${text}", whose suffix is neither a gate nor a semver range${suggestion}`;
    return { what, expected: EXPECTED_SYNTAX };
  }
  const target = resolveNamespace(id, input);
  return "expected" in target ? target : { target, gate };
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
