import { uniqueBy } from "../../../model/base/collections.ts";
import { invariant } from "../../../model/base/invariant.ts";
import type { Problem } from "../../../model/base/problem.ts";
import { type FieldValue, findFieldValues } from "../../../model/object/field-values.ts";
import { isJsonObject, type JsonObject, objectAt, textAt } from "../../../model/object/json.ts";
import { isSelected, selectByLabels } from "../../../model/object/label-index.ts";
import {
  groupOf,
  kindKey,
  type ObjectId,
  objectKey,
  parseKind,
} from "../../../model/object/object-id.ts";
import { findFieldReferences, hasRequiredAnnotation } from "../../references/field-references.ts";
import { type Edge, makeEdge, parseGate } from "../model/edge.ts";
import type { FoundEdges, GraphObject, ObjectSet } from "../model/object-set.ts";
import { toPlainReference } from "./argo-references.ts";
import type {
  AssociationIndex,
  ReferenceFormatName,
  ResolvedAssociation,
} from "./association-index.ts";
import { type Reference, type ReferenceFieldError, readReference } from "./reference.ts";

/**
 * Reads the edges of an object's reference fields, and the errors of invalid references.
 *
 * @param object A manifest or a live object. Live objects are read because their references hold a target's
 * downgrade.
 * @param set The objects in Git. Label selectors and client certificates resolve only against these.
 * @returns One edge for each reference except self-references. A target may be missing or unmanaged.
 */
export function findAssociationEdges(
  object: GraphObject,
  associationIndex: AssociationIndex,
  set: ObjectSet,
): FoundEdges {
  const entries = associationIndex.get(kindKey(object.id));
  const found = entries.map((entry): FoundInField => {
    const result = readEntry({ object, entry, entries, set });
    if (entry.optional !== true) return result;
    const edges = result.edges.filter(
      ({ target, externalKind }) => externalKind === "" && set.byKey.has(objectKey(target)),
    );
    return { edges: edges.map((edge) => ({ ...edge, isOptional: true })), errors: [] };
  });
  const ownKey = objectKey(object.id);
  // Two associations may report the same malformed field.
  const errors = uniqueBy(
    found.flatMap((each) => each.errors),
    ({ path, what }) => `${path} ${what}`,
  );
  return {
    edges: found.flatMap(({ edges }) => edges).filter(({ target }) => objectKey(target) !== ownKey),
    problems: errors.map((error) => problemOf(object, error)),
  };
}

/** One value of a reference field, with its object and the association (`entry`) that describes it. */
interface Field {
  readonly object: GraphObject;
  readonly entry: ResolvedAssociation;
  /** All associations of the kind. */
  readonly entries: readonly ResolvedAssociation[];
  readonly value: FieldValue;
  readonly set: ObjectSet;
}

interface FoundInField {
  readonly edges: readonly Edge[];
  readonly errors: readonly ReferenceFieldError[];
}

function readEntry(context: Omit<Field, "value">): FoundInField {
  const { object, entry, set } = context;
  const { selector } = entry;
  // `source` is a reference to a Secret or ConfigMap, from `secrets.references`.
  if (selector === "source") {
    const edges = findFieldReferences(object, entry)
      .filter(({ id }) => hasRequiredAnnotation(entry, set.byKey.get(objectKey(id))?.body))
      .map(({ id }) =>
        makeEdge({
          dependent: object.id,
          target: id,
          gate: { kind: "exists" },
          origin: `structure:${id.kind}`,
        }),
      );
    return { edges, errors: [] };
  }
  const { values, typeMismatches } = findFieldValues(object.body, entry.field);
  const typeErrors = typeMismatches.map(({ path, expected }) => ({
    path,
    what: `is not ${expected}`,
    expected,
  }));
  const result = values.map((value) => readField({ ...context, value }, selector));
  return {
    edges: result.flatMap(({ edges }) => edges),
    errors: [...typeErrors, ...result.flatMap(({ errors }) => errors)],
  };
}

function readField(field: Field, selector: Exclude<ReferenceFormatName, "source">): FoundInField {
  if (selector === "labels" || selector === "labelsInAllNamespaces") return readLabels(field);
  if (selector === "AnalysisTemplateRef" || selector === "IstioVirtualService") {
    const value = { ...field.value, value: toPlainReference(field.value.value, selector) };
    return readField({ ...field, value, entry: { ...field.entry, selector: "any" } }, "any");
  }
  const result = readReference(field.value, selector);
  return result.ok
    ? { edges: edgesOf(field, result.reference), errors: [] }
    : { edges: [], errors: result.errors };
}

function edgesOf(field: Field, reference: Reference): readonly Edge[] {
  if (reference.name !== "") {
    const target = targetOf(field, reference);
    return hasOtherAssociation(field, kindKey(target))
      ? []
      : [edgeTo(field, target), ...certificateEdges(field, reference)];
  }
  if (reference.secretName === "") return [];
  const secret = secretOf(field, reference.secretName);
  return [{ ...edgeTo(field, secret), externalKind: field.entry.target }];
}

/**
 * Whether another association of the same field handles this kind. A field can have one for each
 * kind that it may name.
 */
function hasOtherAssociation({ entry, entries }: Field, kind: string): boolean {
  return (
    kind !== entry.target &&
    entries.some(({ field, target }) => field === entry.field && target === kind)
  );
}

/** The target's kind and group. A kind or group in the reference overrides the association's default. */
function kindOf({ entry, entries, value: { value } }: Field): Pick<ObjectId, "kind" | "group"> {
  const defaultKind = parseKind(entry.target);
  if (entry.selector !== "any") return defaultKind;
  const explicitKind = textAt(value, "kind") ?? "";
  const kind = explicitKind === "" ? defaultKind.kind : explicitKind;
  const apiVersion = textAt(value, "apiVersion") ?? "";
  if (apiVersion !== "") return { kind, group: groupOf(apiVersion) };
  const matchingEntry = [entry, ...entries].find(
    (each) => each.field === entry.field && parseKind(each.target).kind === kind,
  );
  const { group } = parseKind((matchingEntry ?? entry).target);
  return { kind, group: textAt(value, "group") ?? textAt(value, "apiGroup") ?? group };
}

function targetOf(field: Field, { name, namespace }: Reference): ObjectId {
  const { object, set } = field;
  const kind = kindOf(field);
  if (set.scopeOf(kind) === "cluster") return { ...kind, namespace: "", name };
  return { ...kind, namespace: namespace === "" ? object.id.namespace : namespace, name };
}

function secretOf({ object }: Field, name: string): ObjectId {
  return { group: "", kind: "Secret", namespace: object.id.namespace, name };
}

/**
 * The edge to the Secret with the reference's client certificate, if it is in Git. The Secret is in
 * the dependent's namespace.
 */
function certificateEdges(field: Field, reference: Reference): readonly Edge[] {
  const target = secretOf(field, reference.clientCertificateSecretName);
  if (!field.set.byKey.has(objectKey(target))) return [];
  const dependent = field.object.id;
  return [makeEdge({ dependent, target, gate: { kind: "exists" }, origin: "structure:Secret" })];
}

/** Resolves a label selector, or a plain map of labels, against the objects in Git. */
function readLabels(field: Field): FoundInField {
  const { entry, object, set, value } = field;
  if (!isJsonObject(value.value)) {
    const error = { path: value.path, what: "is not a label selector", expected: "an object" };
    return { edges: [], errors: [error] };
  }
  const [namespaceSelector] = findFieldValues(object.body, "spec.namespaceSelector").values;
  const isMap = Object.values(value.value).every((each) => typeof each === "string");
  const selector = isMap ? { matchLabels: value.value } : value.value;
  const isSameNamespaceOnly = entry.selector === "labels" && object.id.namespace !== "";
  const targets = selectByLabels(set.labelIndexOf(entry.target), selector).filter(({ id }) =>
    namespaceSelector === undefined
      ? !isSameNamespaceOnly || id.namespace === "" || id.namespace === object.id.namespace
      : isSelected(namespaceLabels(id.namespace, set), namespaceSelector.value),
  );
  return { edges: targets.map(({ id }) => edgeTo(field, id)), errors: [] };
}

/** The labels that Git gives a Namespace, and the one that the API server gives every Namespace. */
function namespaceLabels(name: string, set: ObjectSet): JsonObject {
  const id = { group: "", kind: "Namespace", namespace: "", name };
  const labelsInGit = objectAt(set.byKey.get(objectKey(id))?.body, "metadata", "labels");
  return { ...labelsInGit, "kubernetes.io/metadata.name": name };
}

function edgeTo({ object, entry }: Field, target: ObjectId): Edge {
  const gate = parseGate(entry.gate);
  invariant(gate, `association ${entry.kind} ${entry.field} has the unknown gate ${entry.gate}`);
  const { informational, compare, unknownVersion, trust } = entry;
  return makeEdge(
    { dependent: object.id, target, gate, origin: `association:${entry.field}` },
    { informational, compare, unknownVersion, trust },
  );
}

function problemOf(object: GraphObject, error: ReferenceFieldError): Problem {
  return {
    where: object.where,
    what: `${objectKey(object.id)}: ${error.path} ${error.what}`,
    expected: error.expected,
  };
}
