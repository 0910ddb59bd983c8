import {
  isJsonObject,
  type Json,
  type JsonObject,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { apiVersionOf } from "../../../../src/core/model/object/object-id.ts";
import { invalid, invalidObject } from "../../base/field-error.ts";
import type { StatusError } from "../../base/status-error.ts";
import { type ServedResources, typeMetaOf } from "../../kinds/model/resource.ts";
import { decodeObject } from "../../schema/decoding/object-decoder.ts";
import type { BodyType } from "./body-type.ts";
import { scanJson } from "./json-scan.ts";
import { nonObjectType, objectOrEmpty } from "./parsed-body.ts";

/** The Go type that the real server names when it cannot read apiVersion and kind. */
const GO_TYPE_META_STRUCT = String.raw`struct { APIVersion string "json:\"apiVersion,omitempty\""; Kind string "json:\"kind,omitempty\"" }`;

/** The error if apiVersion and kind cannot be read, or `undefined`. */
export function typeMetaDecodeError(value: Json): string | undefined {
  const jsonType = nonObjectType(value);
  if (jsonType !== undefined) {
    return typeMetaError(
      `json: cannot unmarshal ${jsonType} into Go value of type ${GO_TYPE_META_STRUCT}`,
    );
  }
  for (const field of ["apiVersion", "kind"]) {
    const sentValue = objectOrEmpty(value)[field];
    if (sentValue === undefined || sentValue === null || typeof sentValue === "string") continue;
    const actualType = isJsonObject(sentValue) ? "object" : (nonObjectType(sentValue) ?? "");
    return typeMetaError(
      `json: cannot unmarshal ${actualType} into Go struct field .${field} of type string`,
    );
  }
  const apiVersion = textAt(value, "apiVersion") ?? "";
  return apiVersion.split("/").length > 2
    ? `unexpected GroupVersion string: ${apiVersion}`
    : undefined;
}

/** The real server's message for invalid JSON whose kind is not known yet. */
export function typeMetaError(reason: string): string {
  return `couldn't get version/kind; json parse error: ${reason}`;
}

/** The error if an object declares another type than the expected built-in one, or `undefined`. */
export function typeMismatchError(
  sentValue: JsonObject,
  { type, servedResources }: { type: BodyType; servedResources: ServedResources },
): string | undefined {
  const { kind, apiVersion } = typeMetaOf(sentValue);
  if (kind === type.kind && apiVersion === apiVersionOf(type)) return undefined;
  const [version = "", group = ""] = apiVersion.split("/").toReversed();
  const unknownConversionMessage = `converting (${version}.${kind}) to (${internalName(type)}): unknown conversion`;
  if (isListKind({ group, version, kind }, servedResources)) return unknownConversionMessage;
  const resource = servedResources.ofKind({ group, version, kind });
  if (resource === undefined || resource.isCustom) {
    return `no kind "${kind}" is registered for version "${apiVersion}" in scheme "pkg/runtime/scheme.go:110"`;
  }
  // The real server first decodes the body as the type that it declares, so a decoding error takes
  // precedence over the mismatch.
  const { decodeError: error } = decodeObject(sentValue, resource.schema);
  return error ?? unknownConversionMessage;
}

/** Whether the kind is `List`, or the list kind of a built-in kind, such as `PodList`. */
function isListKind(
  { group, version, kind }: { group: string; version: string; kind: string },
  servedResources: ServedResources,
): boolean {
  if (kind === "List" && group === "" && version === "v1") return true;
  return servedResources
    .resources()
    .some(
      (each) =>
        !each.isCustom &&
        each.listKind === kind &&
        each.group === group &&
        each.version === version,
    );
}

/** The real server's message for a custom object without a kind. */
export function missingKindMessage(text: string): string {
  return `Object 'Kind' is missing in '${text}'`;
}

/** The error for a custom object whose `kind` is not the one that the request's path expects. */
export function wrongKindError(
  object: JsonObject,
  { type, kind }: { type: Pick<BodyType, "group" | "kind">; kind: string },
): StatusError {
  const name = textAt(object, "metadata", "name") ?? "";
  return invalidObject({ group: type.group, kind, name }, [
    invalid("kind", kind, `must be ${type.kind}`),
  ]);
}

/** The real server's internal type name, such as `apps.Deployment`. */
function internalName({ group, kind }: BodyType): string {
  const [goPackage = ""] = (group === "" ? "core" : group).split(".");
  return `${goPackage}.${kind}`;
}

/** The unknown and duplicate fields of a body. */
interface StrictViolations {
  /**
   * The text of a JSON body, used to sort the errors by position. Empty for a YAML body.
   */
  readonly body: string;
  readonly unknownFields: readonly string[];
  /** The path of each repeated key, with its offset in `body`. */
  readonly duplicates: ReadonlyMap<string, number>;
  /**
   * Whether the body is a custom resource. Its unknown fields are found only after decoding, so they are
   * reported after all duplicate fields.
   */
  readonly isCustom: boolean;
}

/**
 * The messages `unknown field …` and `duplicate field …`, in the order in which the real server finds
 * them.
 */
export function strictErrors(violations: StrictViolations): readonly string[] {
  const { unknownFields } = violations;
  const duplicates = violations.isCustom
    ? violations.duplicates
    : duplicatesInKnownFields(violations);
  const unknownMessages = unknownFields.map((field) => `unknown field "${field}"`);
  const duplicateMessages = duplicateErrors(duplicates);
  if (unknownMessages.length === 0) return duplicateMessages;
  if (violations.isCustom) return [...duplicateMessages, ...unknownMessages];
  return duplicateMessages.length + unknownMessages.length === 1 || violations.body === ""
    ? [...unknownMessages, ...duplicateMessages]
    : sortByPosition({ ...violations, duplicates });
}

/** The message `duplicate field …` for each repeated key. */
export function duplicateErrors(duplicates: ReadonlyMap<string, number>): readonly string[] {
  return [...duplicates.keys()].map((field) => `duplicate field "${field}"`);
}

/**
 * Drops duplicates inside unknown fields, into which the decoder for built-in kinds does not
 * descend.
 */
function duplicatesInKnownFields({
  unknownFields,
  duplicates,
}: StrictViolations): ReadonlyMap<string, number> {
  if (duplicates.size === 0) return duplicates;
  return new Map(
    [...duplicates].filter(
      ([path]) =>
        !unknownFields.some(
          (field) => path.startsWith(`${field}.`) || path.startsWith(`${field}[`),
        ),
    ),
  );
}

/** Sorts the errors by their position in the body. */
function sortByPosition({ body, unknownFields, duplicates }: StrictViolations): readonly string[] {
  const { offsets } = scanJson(body, { withOffsets: true });
  const errors = [
    ...unknownFields.map((field) => ({
      text: `unknown field "${field}"`,
      offset: offsets.get(field) ?? 0,
    })),
    ...[...duplicates].map(([field, offset]) => ({ text: `duplicate field "${field}"`, offset })),
  ];
  return errors.toSorted((a, b) => a.offset - b.offset).map((each) => each.text);
}
