import type { FieldValue } from "../../../model/object/field-values.ts";
import { isJsonObject, type JsonObject, textAt, valueAt } from "../../../model/object/json.ts";
import type { ArgoSelector } from "./argo-references.ts";
import type { SelectorName } from "./association-index.ts";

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

type ReadReference =
  | { readonly ok: true; readonly reference: Reference }
  | { readonly ok: false; readonly errors: readonly ReferenceFieldError[] };

type Selector = Exclude<SelectorName, "labels" | "labelsInAllNamespaces" | "source" | ArgoSelector>;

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
 * How many of the leading `FIELDS` each selector type allows. The capitalized names are Go types of
 * Elastic's operator.
 */
const FIELD_COUNT: Readonly<Record<Selector, number>> = {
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
export function readReference(written: FieldValue, selector: Selector): ReadReference {
  if (selector === "any" && typeof written.value === "string") {
    return { ok: true, reference: fieldsOf({ name: written.value }) };
  }
  if (!isJsonObject(written.value)) {
    const expected =
      selector === "any" ? "a name or an object with a name" : "an object with a name";
    return { ok: false, errors: [{ path: written.path, what: "is not a reference", expected }] };
  }
  const reference = fieldsOf(written.value);
  const errors = [
    ...findWrongTypes(written),
    ...findUnknownFields(written, reference, selector),
    ...findContradictions(written, reference),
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

function findUnknownFields(
  { path }: FieldValue,
  reference: Fields,
  selector: Selector,
): readonly ReferenceFieldError[] {
  const expected = `one of ${FIELDS.slice(0, FIELD_COUNT[selector]).join(", ")}`;
  return FIELDS.slice(FIELD_COUNT[selector])
    .filter((field) => reference[field] !== "")
    .map((field) => ({
      path: `${path}.${field}`,
      what: "is not a field of this reference",
      expected,
    }));
}

interface Contradiction {
  readonly field: keyof Fields;
  readonly isBroken: (reference: Fields) => boolean;
  readonly what: string;
  readonly expected: string;
}

const CONTRADICTIONS: readonly Contradiction[] = [
  {
    field: "secretName",
    isBroken: ({ name, secretName }) => name !== "" && secretName !== "",
    what: "is set together with name",
    expected: "either name (a target in this cluster) or secretName (one outside it)",
  },
  {
    field: "namespace",
    isBroken: ({ namespace, secretName }) => namespace !== "" && secretName !== "",
    what: "is set together with secretName",
    expected: "secretName alone: the Secret is in the namespace of the object itself",
  },
  {
    field: "serviceName",
    isBroken: ({ serviceName, secretName }) => serviceName !== "" && secretName !== "",
    what: "is set together with secretName",
    expected: "secretName alone: the Secret holds the address",
  },
  {
    field: "serviceName",
    isBroken: (fields) => fields.serviceName !== "" && hasNoTarget(fields),
    what: "is set without name",
    expected: "the name of the target, in whose namespace the Service is",
  },
  {
    field: "namespace",
    isBroken: (fields) => fields.namespace !== "" && hasNoTarget(fields),
    what: "is set without name",
    expected: "the name of the target, or no namespace",
  },
  {
    field: "clientCertificateSecretName",
    isBroken: (fields) => fields.clientCertificateSecretName !== "" && fields.name === "",
    what: "is set without name",
    expected: "the name of the target that asks for the certificate",
  },
];

function findContradictions(
  { path }: FieldValue,
  reference: Fields,
): readonly ReferenceFieldError[] {
  return CONTRADICTIONS.filter(({ isBroken }) => isBroken(reference)).map(
    ({ field, what, expected }) => ({ path: `${path}.${field}`, what, expected }),
  );
}

function hasNoTarget({ name, secretName }: Fields): boolean {
  return name === "" && secretName === "";
}
