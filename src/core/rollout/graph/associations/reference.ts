import type { FieldValue } from "../../../model/object/field-values.ts";
import { isJsonObject, type JsonObject, textAt } from "../../../model/object/json.ts";
import type { ArgoReferenceFormat } from "./argo-references.ts";
import type { ReferenceFormatName } from "./association-index.ts";

/** The fields of one reference. An unset field is the empty string. */
export interface Reference {
  readonly name: string;
  /** The target's namespace. Empty means the dependent's. */
  readonly namespace: string;
  readonly serviceName: string;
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

/** The formats that name one target. `any` is a plain name, or an object with any of `FIELDS`. */
export type ReferenceFormat = Exclude<
  ReferenceFormatName,
  "labels" | "labelsInAllNamespaces" | "source" | ArgoReferenceFormat
>;

const FIELDS = [
  "name",
  "namespace",
  "serviceName",
  "secretName",
  "clientCertificateSecretName",
] as const satisfies readonly (keyof Reference)[];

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
 * @param errors Receives the errors. If there are any, the result is `undefined`.
 */
export function readReference(
  { path, value }: FieldValue,
  format: ReferenceFormat,
  errors: ReferenceFieldError[],
): Reference | undefined {
  if (format === "any" && typeof value === "string") return fieldsOf({ name: value });
  if (!isJsonObject(value)) {
    const expected = format === "any" ? "a name or an object with a name" : "an object with a name";
    errors.push({ path, what: "is not a reference", expected });
    return undefined;
  }
  const reference = fieldsOf(value);
  const earlierCount = errors.length;
  function reject(field: string, what: string, expected: string): void {
    errors.push({ path: `${path}.${field}`, what, expected });
  }
  for (const field of FIELDS) {
    if (typeof (value[field] ?? "") !== "string") reject(field, "is not a string", "a string");
  }
  const allowed = FIELDS.slice(0, ALLOWED_FIELD_COUNTS[format]);
  for (const field of FIELDS.slice(allowed.length)) {
    if (reference[field] === "") continue;
    reject(field, "is not a field of this reference", `one of ${allowed.join(", ")}`);
  }
  for (const [field, what, expected] of listContradictions(reference)) {
    if (reference[field] !== "") reject(field, what, expected);
  }
  return errors.length > earlierCount ? undefined : reference;
}

function fieldsOf(value: JsonObject): Reference {
  return {
    name: textAt(value, "name") ?? "",
    namespace: textAt(value, "namespace") ?? "",
    serviceName: textAt(value, "serviceName") ?? "",
    secretName: textAt(value, "secretName") ?? "",
    clientCertificateSecretName: textAt(value, "clientCertificateSecretName") ?? "",
  };
}

/** A field that must be unset, with its error if it is not. */
type Contradiction = readonly [field: keyof Reference, what: string, expected: string];

function* listContradictions({ name, secretName }: Reference): Generator<Contradiction> {
  const [withSecret, withoutName] = ["is set together with secretName", "is set without name"];
  if (name !== "") {
    const expected = "either name (a target in this cluster) or secretName (one outside it)";
    yield ["secretName", "is set together with name", expected];
  }
  if (secretName !== "") {
    const expected = "secretName alone: the Secret is in the namespace of the object itself";
    yield ["namespace", withSecret, expected];
    yield ["serviceName", withSecret, "secretName alone: the Secret holds the address"];
  } else if (name === "") {
    yield ["serviceName", withoutName, "the name of the target, in whose namespace the Service is"];
    yield ["namespace", withoutName, "the name of the target, or no namespace"];
  }
  if (name === "") {
    const expected = "the name of the target that asks for the certificate";
    yield ["clientCertificateSecretName", withoutName, expected];
  }
}
