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
import { type GraphObject, namespaceId, type ObjectSet } from "../model/object-set.ts";
import { structureEdge } from "../structure/edges.ts";
import { toPlainReference } from "./argo-references.ts";
import type { AssociationIndex, ResolvedAssociation } from "./association-index.ts";
import {
  type Reference,
  type ReferenceFieldError,
  type ReferenceFormat,
  readReference,
} from "./reference.ts";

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
): { readonly edges: readonly Edge[]; readonly problems: readonly Problem[] } {
  const associations = associationIndex.get(kindKey(object.id));
  const errors: ReferenceFieldError[] = [];
  const edges = associations.flatMap((association) => {
    const context = { object, association, associations, set, errors };
    if (association.optional !== true) return readAssociation(context);
    return readAssociation({ ...context, errors: [] })
      .filter(({ target, externalKind }) => externalKind === "" && set.byKey.has(objectKey(target)))
      .map((edge) => ({ ...edge, isOptional: true }));
  });
  const ownKey = objectKey(object.id);
  const problems = errors.map(({ path, what, expected }) => ({
    where: object.where,
    what: `${ownKey}: ${path} ${what}`,
    expected,
  }));
  return {
    edges: edges.filter(({ target }) => objectKey(target) !== ownKey),
    // Two associations may report the same malformed field.
    problems: uniqueBy(problems, ({ what }) => what),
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
  /** Receives the errors of invalid references. */
  readonly errors: ReferenceFieldError[];
}

function readAssociation(context: Omit<ReferenceField, "value">): readonly Edge[] {
  const { object, association, set, errors } = context;
  const { selector: format } = association;
  // `source` is a reference to a Secret or ConfigMap, from `secrets.references`.
  if (format === "source") {
    return findFieldReferences(object, association)
      .filter(({ id }) => hasRequiredAnnotation(association, set.byKey.get(objectKey(id))?.body))
      .map(({ id }) => structureEdge(object.id, id));
  }
  const { values, typeMismatches } = findFieldValues(object.body, association.field);
  for (const { path, expected } of typeMismatches) {
    errors.push({ path, what: `is not ${expected}`, expected });
  }
  return values.flatMap((value) => {
    if (format === "labels" || format === "labelsInAllNamespaces") {
      return readLabels({ ...context, value });
    }
    if (format !== "AnalysisTemplateRef" && format !== "IstioVirtualService") {
      return edgesOf({ ...context, value }, format);
    }
    const plain = { ...value, value: toPlainReference(value.value, format) };
    const plainAssociation = { ...association, selector: "any" } as const;
    return edgesOf({ ...context, value: plain, association: plainAssociation }, "any");
  });
}

function edgesOf(field: ReferenceField, format: ReferenceFormat): readonly Edge[] {
  const reference = readReference(field.value, format, field.errors);
  if (reference === undefined) return [];
  if (reference.name === "") {
    if (reference.secretName === "") return [];
    const secret = secretOf(field, reference.secretName);
    return [{ ...edgeTo(field, secret), externalKind: field.association.target }];
  }
  const target = targetOf(field, reference);
  if (hasOtherAssociation(field, kindKey(target))) return [];
  // The Secret with the client certificate is in the dependent's namespace, and counts if it is in Git.
  const certificate = secretOf(field, reference.clientCertificateSecretName);
  return field.set.byKey.has(objectKey(certificate))
    ? [edgeTo(field, target), structureEdge(field.object.id, certificate)]
    : [edgeTo(field, target)];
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

/** Resolves a label selector, or a plain map of labels, against the objects in Git. */
function readLabels(field: ReferenceField): readonly Edge[] {
  const { association, object, set, value } = field;
  if (!isJsonObject(value.value)) {
    field.errors.push({ path: value.path, what: "is not a label selector", expected: "an object" });
    return [];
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
  return targets.map(({ id }) => edgeTo(field, id));
}

/** A Namespace's labels in Git, plus the name label that the API server adds to every Namespace. */
function namespaceLabels(name: string, set: ObjectSet): JsonObject {
  const namespace = set.byKey.get(objectKey(namespaceId(name)));
  const labelsInGit = objectAt(namespace?.body, "metadata", "labels");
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
