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
  readonly label: string;
  readonly read: ReadField;
  readonly isEqual: boolean;
  readonly value: string;
}

/** Requirements that must all be met. */
type FieldSelector = readonly FieldRequirement[];

/** The operators, longest first so that `==` is not read as `=`. */
const SIGNS = ["!=", "==", "="];

/**
 * Parses the `fieldSelector` query parameter for a kind. An empty one selects everything.
 * @throws {StatusError} 400 with the API server's message.
 * @see https://kubernetes.io/docs/concepts/overview/working-with-objects/field-selectors/
 */
export function parseFieldSelector(text: string, owner: FieldOwner): FieldSelector {
  const terms = splitTerms(text).filter((term) => term !== "");
  const written = terms.map((term) => parseTerm(term, text));
  const { fields, describeUnsupported } = fieldLabelsOf(owner);
  return written.map((requirement) => {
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
  for (let at = 0; at < term.length; at += term[at] === "\\" ? 2 : 1) {
    const sign = SIGNS.find((each) => term.startsWith(each, at));
    if (sign === undefined) continue;
    const value = unescape(term.slice(at + sign.length));
    return { label: term.slice(0, at), isEqual: sign !== "!=", value };
  }
  throw badRequest(`invalid selector: '${text}'; can't understand '${term}'`);
}

function unescape(value: string): string {
  return value.replaceAll(/\\[^]?|[,=]/gu, (found) => {
    if (["\\\\", "\\,", "\\="].includes(found)) return found.slice(1);
    const error = found.startsWith("\\")
      ? `invalid escape sequence: ${found}`
      : `unescaped character in value: ${String(found.codePointAt(0))}`;
    throw badRequest(`invalid field selector: ${error}`);
  });
}

/** Reads the value of a selectable field as a string. */
type ReadField = (object: JsonObject) => string;

/** The selectable fields of a kind, and the error message for any other field. */
interface FieldLabels {
  readonly fields: ReadonlyMap<string, ReadField>;
  readonly describeUnsupported: (label: string) => string;
}

/** The kind that a selector applies to. */
export interface FieldOwner {
  /** Empty for the core group. */
  readonly group: string;
  readonly kind: string;
  readonly isNamespaced: boolean;
  readonly isCustom: boolean;
  /** JSON paths of a CRD's `selectableFields`, such as `.spec.color`. */
  readonly selectableFields?: readonly string[];
}

const METADATA: Readonly<Record<string, ReadField>> = {
  "metadata.name": textOf("metadata", "name"),
  "metadata.namespace": textOf("metadata", "namespace"),
};

const NAME_ONLY: Readonly<Record<string, ReadField>> = {
  "metadata.name": textOf("metadata", "name"),
};

const POD: Readonly<Record<string, ReadField>> = {
  ...METADATA,
  "spec.nodeName": textOf("spec", "nodeName"),
  "spec.restartPolicy": textOf("spec", "restartPolicy"),
  "spec.schedulerName": textOf("spec", "schedulerName"),
  "spec.serviceAccountName": textOf("spec", "serviceAccountName"),
  "spec.hostNetwork": truthOf("spec", "hostNetwork"),
  "status.phase": textOf("status", "phase"),
  "status.podIP": podAddress,
  // The real server accepts this field but never sets it.
  "status.podIPs": () => "",
  "status.nominatedNodeName": textOf("status", "nominatedNodeName"),
};

const EVENT: Readonly<Record<string, ReadField>> = {
  ...METADATA,
  ...referenceFields("involvedObject"),
  reason: textOf("reason"),
  source: eventSource,
  type: textOf("type"),
  reportingComponent: textOf("reportingComponent"),
};

const NEW_EVENT: Readonly<Record<string, ReadField>> = {
  ...METADATA,
  ...referenceFields("regarding"),
  reason: textOf("reason"),
  type: textOf("type"),
  reportingController: textOf("reportingController"),
};

/** The kinds with extra selectable fields, by `Kind` or `Kind.group`. */
const LABELS: ReadonlyMap<string, Readonly<Record<string, ReadField>>> = new Map([
  ["Pod", POD],
  ["Event", EVENT],
  ["Event.events.k8s.io", NEW_EVENT],
  ["Secret", { ...METADATA, type: textOf("type") }],
  [
    "Service",
    {
      ...METADATA,
      "spec.clusterIP": textOf("spec", "clusterIP"),
      "spec.type": textOf("spec", "type"),
    },
  ],
  ["Namespace", { ...NAME_ONLY, "status.phase": textOf("status", "phase") }],
  ["Node", { ...NAME_ONLY, "spec.unschedulable": truthOf("spec", "unschedulable") }],
  ["ReplicationController", { ...METADATA, "status.replicas": countOf("status", "replicas") }],
  ["Job.batch", { ...METADATA, "status.successful": countOf("status", "succeeded") }],
]);

/**
 * Which fields of a kind can be selected.
 * @see https://kubernetes.io/docs/concepts/overview/working-with-objects/field-selectors/#list-of-supported-fields
 */
function fieldLabelsOf(owner: FieldOwner): FieldLabels {
  if (owner.isCustom) return customLabels(owner);
  const name = groupKind(owner);
  const own = LABELS.get(name);
  if (own === undefined) {
    return { fields: mapOf(METADATA), describeUnsupported: unsupportedMetadataLabel };
  }
  return {
    fields: mapOf(own),
    describeUnsupported: name === "Job.batch" ? unsupportedJobLabel : unsupportedLabel,
  };
}

function customLabels({ isNamespaced, selectableFields = [] }: FieldOwner): FieldLabels {
  const own = selectableFields.map((path): [string, ReadField] => {
    const label = path.replace(/^\./, "");
    return [label, scalarOf(...label.split("."))];
  });
  return {
    fields: new Map([...mapOf(isNamespaced ? METADATA : NAME_ONLY), ...own]),
    describeUnsupported: unsupportedLabel,
  };
}

function mapOf(fields: Readonly<Record<string, ReadField>>): ReadonlyMap<string, ReadField> {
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

function textOf(...steps: readonly string[]): ReadField {
  return (object) => textAt(object, ...steps) ?? "";
}

function truthOf(...steps: readonly string[]): ReadField {
  return (object) => (valueAt(object, ...steps) === true ? "true" : "false");
}

function countOf(...steps: readonly string[]): ReadField {
  return (object) => scalarText(valueAt(object, ...steps) ?? 0);
}

function scalarOf(...steps: readonly string[]): ReadField {
  return (object) => scalarText(valueAt(object, ...steps));
}

function scalarText(value: Json | undefined): string {
  if (typeof value === "string") return value;
  return typeof value === "number" || typeof value === "boolean" ? String(value) : "";
}

function podAddress(object: JsonObject): string {
  const [first] = listAt(object, "status", "podIPs");
  return textAt(first, "ip") ?? textAt(object, "status", "podIP") ?? "";
}

function eventSource(object: JsonObject): string {
  const component = textAt(object, "source", "component") ?? "";
  return component === "" ? (textAt(object, "reportingComponent") ?? "") : component;
}

function referenceFields(field: string): Record<string, ReadField> {
  const parts = ["kind", "namespace", "name", "uid", "apiVersion", "resourceVersion", "fieldPath"];
  return Object.fromEntries(parts.map((part) => [`${field}.${part}`, textOf(field, part)]));
}
