import {
  type Json,
  type JsonObject,
  listAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import { badRequest, groupKind } from "../../base/status-error.ts";

/** One term of a field selector. */
interface FieldRequirement {
  /** The path of the field, such as `spec.nodeName`. */
  readonly label: string;
  readonly read: ReadField;
  /** True for `=` and `==`, false for `!=`. */
  readonly isEqual: boolean;
  readonly value: string;
}

/** Requirements that must all be met. */
type FieldSelector = readonly FieldRequirement[];

/** The operators, longest first so that `==` is not read as `=`. */
const OPERATORS = ["!=", "==", "="];

/**
 * Parses the `fieldSelector` query parameter for a kind. An empty one selects everything.
 * @throws {StatusError} 400 with the API server's message.
 * @see https://kubernetes.io/docs/concepts/overview/working-with-objects/field-selectors/
 */
export function parseFieldSelector(text: string, kind: SelectableKind): FieldSelector {
  const terms = splitTerms(text).filter((term) => term !== "");
  const requirements = terms.map((term) => parseTerm(term, text));
  const { fields, describeUnsupported } = fieldLabelsOf(kind);
  return requirements.map((requirement) => {
    const read = fields.get(requirement.label);
    if (read === undefined) throw badRequest(describeUnsupported(requirement.label));
    return { ...requirement, read };
  });
}

export function matchesFields(selector: FieldSelector, object: JsonObject): boolean {
  return selector.every(({ read, isEqual, value }) => (read(object) === value) === isEqual);
}

/** Splits at unescaped commas. */
function splitTerms(text: string): readonly string[] {
  return text.match(/(?:\\[^]|[^,\\]|\\$)+/g) ?? [];
}

function parseTerm(term: string, text: string): Omit<FieldRequirement, "read"> {
  for (let offset = 0; offset < term.length; offset += term[offset] === "\\" ? 2 : 1) {
    const operator = OPERATORS.find((each) => term.startsWith(each, offset));
    if (operator === undefined) continue;
    const value = unescape(term.slice(offset + operator.length));
    return { label: term.slice(0, offset), isEqual: operator !== "!=", value };
  }
  throw badRequest(`invalid selector: '${text}'; can't understand '${term}'`);
}

function unescape(value: string): string {
  return value.replaceAll(/\\[^]?|[,=]/gu, (match) => {
    if (["\\\\", "\\,", "\\="].includes(match)) return match.slice(1);
    const error = match.startsWith("\\")
      ? `invalid escape sequence: ${match}`
      : `unescaped character in value: ${String(match.codePointAt(0))}`;
    throw badRequest(`invalid field selector: ${error}`);
  });
}

/** Reads the value of a selectable field as a string. */
type ReadField = (object: JsonObject) => string;

/**
 * The selectable fields of a kind, and the error message for any other field. Kubernetes calls a
 * field's path its "label".
 */
interface FieldLabels {
  readonly fields: ReadonlyMap<string, ReadField>;
  readonly describeUnsupported: (label: string) => string;
}

/** The kind that a selector applies to. */
export interface SelectableKind {
  /** Empty for the core group. */
  readonly group: string;
  readonly kind: string;
  readonly isNamespaced: boolean;
  readonly isCustom: boolean;
  /** JSON paths of a CRD's `selectableFields`, such as `.spec.color`. */
  readonly selectableFields?: readonly string[];
}

const METADATA_FIELDS: Readonly<Record<string, ReadField>> = {
  "metadata.name": stringField("metadata", "name"),
  "metadata.namespace": stringField("metadata", "namespace"),
};

const NAME_ONLY: Readonly<Record<string, ReadField>> = {
  "metadata.name": stringField("metadata", "name"),
};

const POD_FIELDS: Readonly<Record<string, ReadField>> = {
  ...METADATA_FIELDS,
  "spec.nodeName": stringField("spec", "nodeName"),
  "spec.restartPolicy": stringField("spec", "restartPolicy"),
  "spec.schedulerName": stringField("spec", "schedulerName"),
  "spec.serviceAccountName": stringField("spec", "serviceAccountName"),
  "spec.hostNetwork": booleanField("spec", "hostNetwork"),
  "status.phase": stringField("status", "phase"),
  "status.podIP": podIp,
  // The real server accepts this field in selectors, but always compares it as an empty string.
  "status.podIPs": () => "",
  "status.nominatedNodeName": stringField("status", "nominatedNodeName"),
};

const CORE_EVENT_FIELDS: Readonly<Record<string, ReadField>> = {
  ...METADATA_FIELDS,
  ...referenceFields("involvedObject"),
  reason: stringField("reason"),
  source: eventSource,
  type: stringField("type"),
  reportingComponent: stringField("reportingComponent"),
};

const EVENTS_API_FIELDS: Readonly<Record<string, ReadField>> = {
  ...METADATA_FIELDS,
  ...referenceFields("regarding"),
  reason: stringField("reason"),
  type: stringField("type"),
  reportingController: stringField("reportingController"),
};

/** The kinds with extra selectable fields, by `Kind` or `Kind.group`. */
const FIELDS_BY_KIND: ReadonlyMap<string, Readonly<Record<string, ReadField>>> = new Map([
  ["Pod", POD_FIELDS],
  ["Event", CORE_EVENT_FIELDS],
  ["Event.events.k8s.io", EVENTS_API_FIELDS],
  ["Secret", { ...METADATA_FIELDS, type: stringField("type") }],
  [
    "Service",
    {
      ...METADATA_FIELDS,
      "spec.clusterIP": stringField("spec", "clusterIP"),
      "spec.type": stringField("spec", "type"),
    },
  ],
  ["Namespace", { ...NAME_ONLY, "status.phase": stringField("status", "phase") }],
  ["Node", { ...NAME_ONLY, "spec.unschedulable": booleanField("spec", "unschedulable") }],
  [
    "ReplicationController",
    { ...METADATA_FIELDS, "status.replicas": integerField("status", "replicas") },
  ],
  ["Job.batch", { ...METADATA_FIELDS, "status.successful": integerField("status", "succeeded") }],
]);

/**
 * Which fields of a kind can be selected.
 * @see https://kubernetes.io/docs/concepts/overview/working-with-objects/field-selectors/#list-of-supported-fields
 */
function fieldLabelsOf(kind: SelectableKind): FieldLabels {
  if (kind.isCustom) return customKindFieldLabels(kind);
  const name = groupKind(kind);
  const kindFields = FIELDS_BY_KIND.get(name);
  if (kindFields === undefined) {
    return { fields: toFieldMap(METADATA_FIELDS), describeUnsupported: unsupportedMetadataLabel };
  }
  return {
    fields: toFieldMap(kindFields),
    describeUnsupported: name === "Job.batch" ? unsupportedJobLabel : unsupportedLabel,
  };
}

function customKindFieldLabels({
  isNamespaced,
  selectableFields = [],
}: SelectableKind): FieldLabels {
  const kindFields = selectableFields.map((path): [string, ReadField] => {
    const label = path.replace(/^\./, "");
    return [label, scalarField(...label.split("."))];
  });
  return {
    fields: new Map([...toFieldMap(isNamespaced ? METADATA_FIELDS : NAME_ONLY), ...kindFields]),
    describeUnsupported: unsupportedLabel,
  };
}

function toFieldMap(fields: Readonly<Record<string, ReadField>>): ReadonlyMap<string, ReadField> {
  return new Map(Object.entries(fields));
}

function unsupportedLabel(label: string): string {
  return `field label not supported: ${label}`;
}

function unsupportedJobLabel(label: string): string {
  return `field label ${JSON.stringify(label)} not supported for Job`;
}

function unsupportedMetadataLabel(label: string): string {
  return `${JSON.stringify(label)} is not a known field selector: only "metadata.name", "metadata.namespace"`;
}

function stringField(...path: readonly string[]): ReadField {
  return (object) => textAt(object, ...path) ?? "";
}

function booleanField(...path: readonly string[]): ReadField {
  return (object) => (valueAt(object, ...path) === true ? "true" : "false");
}

function integerField(...path: readonly string[]): ReadField {
  return (object) => formatScalar(valueAt(object, ...path) ?? 0);
}

function scalarField(...path: readonly string[]): ReadField {
  return (object) => formatScalar(valueAt(object, ...path));
}

function formatScalar(value: Json | undefined): string {
  if (typeof value === "string") return value;
  return typeof value === "number" || typeof value === "boolean" ? String(value) : "";
}

function podIp(object: JsonObject): string {
  const [first] = listAt(object, "status", "podIPs");
  return textAt(first, "ip") ?? textAt(object, "status", "podIP") ?? "";
}

function eventSource(object: JsonObject): string {
  const component = textAt(object, "source", "component") ?? "";
  return component === "" ? (textAt(object, "reportingComponent") ?? "") : component;
}

function referenceFields(field: string): Record<string, ReadField> {
  const parts = ["kind", "namespace", "name", "uid", "apiVersion", "resourceVersion", "fieldPath"];
  return Object.fromEntries(parts.map((part) => [`${field}.${part}`, stringField(field, part)]));
}
