import { uniqueBy } from "../../../model/base/collections.ts";
import { invariant } from "../../../model/base/invariant.ts";
import type { Problem } from "../../../model/base/problem.ts";
import { type FieldValue, findFieldValues } from "../../../model/object/field-values.ts";
import { isJsonObject, type JsonObject, objectAt, textAt } from "../../../model/object/json.ts";
import { matchesLabelSelector, selectByLabels } from "../../../model/object/label-index.ts";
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
 * Self-references are dropped.
 *
 * @param object A manifest or a live object. A live object's references matter because they can
 * block the downgrade of a target.
 * @param set The objects in Git. Label selectors, client certificates and optional associations
 * resolve only against these. Other targets may be missing or unmanaged.
 */
export function findAssociationEdges(
  object: GraphObject,
  associationIndex: AssociationIndex,
  set: ObjectSet,
): FoundEdges {
  const associations = associationIndex.get(kindKey(object.id));
  const results = associations.map((association): EdgesAndErrors => {
    const result = readAssociation({ object, association, associations, set });
    if (association.optional !== true) return result;
    const edges = result.edges.filter(
      ({ target, externalKind }) => externalKind === "" && set.byKey.has(objectKey(target)),
    );
    return { edges: edges.map((edge) => ({ ...edge, isOptional: true })), errors: [] };
  });
  const ownKey = objectKey(object.id);
  // Two associations may report the same malformed field.
  const errors = uniqueBy(
    results.flatMap((each) => each.errors),
    ({ path, what }) => `${path} ${what}`,
  );
  return {
    edges: results
      .flatMap(({ edges }) => edges)
      .filter(({ target }) => objectKey(target) !== ownKey),
    problems: errors.map((error) => problemOf(object, error)),
  };
}

/** One value of a reference field, with its object and the association that describes it. */
interface ReferenceField {
  readonly object: GraphObject;
  readonly association: ResolvedAssociation;
  /** All associations of the kind. */
  readonly associations: readonly ResolvedAssociation[];
  readonly value: FieldValue;
  readonly set: ObjectSet;
}

interface EdgesAndErrors {
  readonly edges: readonly Edge[];
  readonly errors: readonly ReferenceFieldError[];
}

function readAssociation(context: Omit<ReferenceField, "value">): EdgesAndErrors {
  const { object, association, set } = context;
  const { selector: format } = association;
  // `source` is a reference to a Secret or ConfigMap, from `secrets.references`.
  if (format === "source") {
    const edges = findFieldReferences(object, association)
      .filter(({ id }) => hasRequiredAnnotation(association, set.byKey.get(objectKey(id))?.body))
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
  const { values, typeMismatches } = findFieldValues(object.body, association.field);
  const typeErrors = typeMismatches.map(({ path, expected }) => ({
    path,
    what: `is not ${expected}`,
    expected,
  }));
  const results = values.map((value) => readField({ ...context, value }, format));
  return {
    edges: results.flatMap(({ edges }) => edges),
    errors: [...typeErrors, ...results.flatMap(({ errors }) => errors)],
  };
}

function readField(
  field: ReferenceField,
  format: Exclude<ReferenceFormatName, "source">,
): EdgesAndErrors {
  if (format === "labels" || format === "labelsInAllNamespaces") return readLabels(field);
  if (format === "AnalysisTemplateRef" || format === "IstioVirtualService") {
    const value = { ...field.value, value: toPlainReference(field.value.value, format) };
    return readField(
      { ...field, value, association: { ...field.association, selector: "any" } },
      "any",
    );
  }
  const result = readReference(field.value, format);
  return result.ok
    ? { edges: edgesOf(field, result.reference), errors: [] }
    : { edges: [], errors: result.errors };
}

function edgesOf(field: ReferenceField, reference: Reference): readonly Edge[] {
  if (reference.name !== "") {
    const target = targetOf(field, reference);
    return hasOtherAssociation(field, kindKey(target))
      ? []
      : [edgeTo(field, target), ...certificateEdges(field, reference)];
  }
  if (reference.secretName === "") return [];
  const secret = secretOf(field, reference.secretName);
  return [{ ...edgeTo(field, secret), externalKind: field.association.target }];
}

/**
 * Whether another association of the same field handles this kind. A field may have one
 * association for each target kind.
 */
function hasOtherAssociation({ association, associations }: ReferenceField, kind: string): boolean {
  return (
    kind !== association.target &&
    associations.some(({ field, target }) => field === association.field && target === kind)
  );
}

/** The target's kind and group. Only a reference of the format `any` can override the default. */
function kindOf({
  association,
  associations,
  value: { value },
}: ReferenceField): Pick<ObjectId, "kind" | "group"> {
  const defaultKind = parseKind(association.target);
  if (association.selector !== "any") return defaultKind;
  const explicitKind = textAt(value, "kind") ?? "";
  const kind = explicitKind === "" ? defaultKind.kind : explicitKind;
  const apiVersion = textAt(value, "apiVersion") ?? "";
  if (apiVersion !== "") return { kind, group: groupOf(apiVersion) };
  const matchingAssociation = [association, ...associations].find(
    (each) => each.field === association.field && parseKind(each.target).kind === kind,
  );
  const { group } = parseKind((matchingAssociation ?? association).target);
  return { kind, group: textAt(value, "group") ?? textAt(value, "apiGroup") ?? group };
}

function targetOf(field: ReferenceField, { name, namespace }: Reference): ObjectId {
  const { object, set } = field;
  const kind = kindOf(field);
  if (set.scopeOf(kind) === "cluster") return { ...kind, namespace: "", name };
  return { ...kind, namespace: namespace === "" ? object.id.namespace : namespace, name };
}

function secretOf({ object }: ReferenceField, name: string): ObjectId {
  return { group: "", kind: "Secret", namespace: object.id.namespace, name };
}

/**
 * The edge to the Secret with the reference's client certificate, if it is in Git. The Secret is in
 * the dependent's namespace.
 */
function certificateEdges(field: ReferenceField, reference: Reference): readonly Edge[] {
  const target = secretOf(field, reference.clientCertificateSecretName);
  if (!field.set.byKey.has(objectKey(target))) return [];
  const dependent = field.object.id;
  return [makeEdge({ dependent, target, gate: { kind: "exists" }, origin: "structure:Secret" })];
}

/** Resolves a label selector, or a plain map of labels, against the objects in Git. */
function readLabels(field: ReferenceField): EdgesAndErrors {
  const { association, object, set, value } = field;
  if (!isJsonObject(value.value)) {
    const error = { path: value.path, what: "is not a label selector", expected: "an object" };
    return { edges: [], errors: [error] };
  }
  const [namespaceSelector] = findFieldValues(object.body, "spec.namespaceSelector").values;
  const isPlainLabelMap = Object.values(value.value).every((each) => typeof each === "string");
  const selector = isPlainLabelMap ? { matchLabels: value.value } : value.value;
  const isSameNamespaceOnly = association.selector === "labels" && object.id.namespace !== "";
  const targets = selectByLabels(set.labelIndexOf(association.target), selector).filter(({ id }) =>
    namespaceSelector === undefined
      ? !isSameNamespaceOnly || id.namespace === "" || id.namespace === object.id.namespace
      : matchesLabelSelector(namespaceLabels(id.namespace, set), namespaceSelector.value),
  );
  return { edges: targets.map(({ id }) => edgeTo(field, id)), errors: [] };
}

/** A Namespace's labels in Git, plus the name label that the API server adds to every Namespace. */
function namespaceLabels(name: string, set: ObjectSet): JsonObject {
  const id = { group: "", kind: "Namespace", namespace: "", name };
  const labelsInGit = objectAt(set.byKey.get(objectKey(id))?.body, "metadata", "labels");
  return { ...labelsInGit, "kubernetes.io/metadata.name": name };
}

function edgeTo({ object, association }: ReferenceField, target: ObjectId): Edge {
  const gate = parseGate(association.gate);
  invariant(
    gate,
    `association ${association.kind} ${association.field} has the unknown gate ${association.gate}`,
  );
  const { informational, compare, unknownVersion, trust } = association;
  return makeEdge(
    { dependent: object.id, target, gate, origin: `association:${association.field}` },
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
