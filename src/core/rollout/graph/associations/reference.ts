import type { FieldValue } from "../../../model/object/field-values.ts";
import { isJsonObject, type JsonObject, textAt, valueAt } from "../../../model/object/json.ts";
import type { ArgoReferenceFormat } from "./argo-references.ts";
import type { ReferenceFormatName } from "./association-index.ts";

/** The fields of one reference. An unset field is the empty string. */
export interface Reference {
  readonly name: string;
  /** The target's namespace. Empty means the dependent's. */
  readonly namespace: string;
  /**
   * A Secret that describes a target outside the cluster. It cannot be set together with `name`.
   */
  readonly secretName: string;
  /** The Secret with the client certificate that the dependent presents to its target. */
  readonly clientCertificateSecretName: string;
}

export interface ReferenceFieldError {
  /** The path of the invalid field: `spec.elasticsearchRef.namespace`. */
  readonly path: string;
  readonly what: string;
  readonly expected: string;
}

type ReferenceResult =
  | { readonly ok: true; readonly reference: Reference }
  | { readonly ok: false; readonly errors: readonly ReferenceFieldError[] };

/** The formats that name one target. `any` is a plain name, or an object with any of `FIELDS`. */
type ReferenceFormat = Exclude<
  ReferenceFormatName,
  "labels" | "labelsInAllNamespaces" | "source" | ArgoReferenceFormat
>;

interface Fields extends Reference {
  readonly serviceName: string;
}

const FIELDS = [
  "name",
  "namespace",
  "serviceName",
  "secretName",
  "clientCertificateSecretName",
] as const satisfies readonly (keyof Fields)[];

/**
 * How many of the leading `FIELDS` each reference format allows. The capitalized names are Go
 * types of Elastic's operator.
 */
const ALLOWED_FIELD_COUNTS: Readonly<Record<ReferenceFormat, number>> = {
  name: 1,
  LocalObjectSelector: 3,
  ObjectSelector: 4,
  ElasticsearchSelector: 5,
  FleetServerSelector: 5,
  any: 5,
};

/**
 * Parses and validates one reference. The rules are those of the Elastic operator's admission
 * webhook.
 */
export function readReference(fieldValue: FieldValue, format: ReferenceFormat): ReferenceResult {
  if (format === "any" && typeof fieldValue.value === "string") {
    return { ok: true, reference: fieldsOf({ name: fieldValue.value }) };
  }
  if (!isJsonObject(fieldValue.value)) {
    const expected = format === "any" ? "a name or an object with a name" : "an object with a name";
    return { ok: false, errors: [{ path: fieldValue.path, what: "is not a reference", expected }] };
  }
  const reference = fieldsOf(fieldValue.value);
  const errors = [
    ...findWrongTypes(fieldValue),
    ...findDisallowedFields(fieldValue, reference, format),
    ...findContradictions(fieldValue, reference),
  ];
  return errors.length > 0 ? { ok: false, errors } : { ok: true, reference };
}

function fieldsOf(value: JsonObject): Fields {
  return {
    name: textAt(value, "name") ?? "",
    namespace: textAt(value, "namespace") ?? "",
    serviceName: textAt(value, "serviceName") ?? "",
    secretName: textAt(value, "secretName") ?? "",
    clientCertificateSecretName: textAt(value, "clientCertificateSecretName") ?? "",
  };
}

function findWrongTypes({ path, value }: FieldValue): readonly ReferenceFieldError[] {
  return FIELDS.filter((field) => typeof (valueAt(value, field) ?? "") !== "string").map(
    (field) => ({ path: `${path}.${field}`, what: "is not a string", expected: "a string" }),
  );
}

function findDisallowedFields(
  { path }: FieldValue,
  reference: Fields,
  format: ReferenceFormat,
): readonly ReferenceFieldError[] {
  const expected = `one of ${FIELDS.slice(0, ALLOWED_FIELD_COUNTS[format]).join(", ")}`;
  return FIELDS.slice(ALLOWED_FIELD_COUNTS[format])
    .filter((field) => reference[field] !== "")
    .map((field) => ({
      path: `${path}.${field}`,
      what: "is not a field of this reference",
      expected,
    }));
}

interface Contradiction {
  readonly field: keyof Fields;
  readonly isViolated: (reference: Fields) => boolean;
  readonly what: string;
  readonly expected: string;
}

const CONTRADICTIONS: readonly Contradiction[] = [
  {
    field: "secretName",
    isViolated: ({ name, secretName }) => name !== "" && secretName !== "",
    what: "is set together with name",
    expected: "either name (a target in this cluster) or secretName (one outside it)",
  },
  {
    field: "namespace",
    isViolated: ({ namespace, secretName }) => namespace !== "" && secretName !== "",
    what: "is set together with secretName",
    expected: "secretName alone: the Secret is in the namespace of the object itself",
  },
  {
    field: "serviceName",
    isViolated: ({ serviceName, secretName }) => serviceName !== "" && secretName !== "",
    what: "is set together with secretName",
    expected: "secretName alone: the Secret holds the address",
  },
  {
    field: "serviceName",
    isViolated: (fields) => fields.serviceName !== "" && hasNoTarget(fields),
    what: "is set without name",
    expected: "the name of the target, in whose namespace the Service is",
  },
  {
    field: "namespace",
    isViolated: (fields) => fields.namespace !== "" && hasNoTarget(fields),
    what: "is set without name",
    expected: "the name of the target, or no namespace",
  },
  {
    field: "clientCertificateSecretName",
    isViolated: (fields) => fields.clientCertificateSecretName !== "" && fields.name === "",
    what: "is set without name",
    expected: "the name of the target that asks for the certificate",
  },
];

function findContradictions(
  { path }: FieldValue,
  reference: Fields,
): readonly ReferenceFieldError[] {
  return CONTRADICTIONS.filter(({ isViolated }) => isViolated(reference)).map(
    ({ field, what, expected }) => ({ path: `${path}.${field}`, what, expected }),
  );
}

function hasNoTarget({ name, secretName }: Fields): boolean {
  return name === "" && secretName === "";
}
