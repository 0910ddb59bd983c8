import {
  isJsonEqual,
  type Json,
  type JsonObject,
  objectAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import { apiVersionOf } from "../../../../src/core/model/object/object-id.ts";
import { badRequest, type StatusError, unsupportedMediaType } from "../../base/status-error.ts";
import {
  type ClusterContext,
  type ServedResources,
  typeMetaOf,
} from "../../kinds/model/resource.ts";
import { decodeObject } from "../../schema/decoding/object-decoder.ts";
import type { Schema } from "../../schema/schema.ts";
import type { ObjectCall } from "../call/object-call.ts";
import { parseWriteOptions, type WriteOptions } from "../call/options.ts";
import {
  missingKindMessage,
  strictErrors,
  typeMetaDecodeError,
  typeMetaError,
  typeMismatchError,
  wrongKindError,
} from "./body-errors.ts";
import { type BodyType } from "./body-type.ts";
import {
  nonObjectType,
  objectOrEmpty,
  type ParsedBody,
  parseJsonBody,
  parseYamlBody,
} from "./parsed-body.ts";

interface DecodeOptions {
  readonly type: BodyType;
  readonly validation: WriteOptions["fieldValidation"];
  readonly servedResources: ServedResources;
}

/** A decoded object, with apiVersion and kind, and without unknown fields. */
interface DecodedBody {
  readonly object: JsonObject;
  readonly warnings: readonly string[];
}

/** The most bytes of a body that an error message shows. */
const EXCERPT_BYTES_MAX = 30;

/**
 * Decodes the body of a create or update.
 *
 * @throws {StatusError} 400 if it is not an object of the type, 415 for an unsupported content
 * type.
 */
function decodeObjectBody(call: ObjectCall, decodeOptions: DecodeOptions): DecodedBody {
  const { type, validation } = decodeOptions;
  const parsed = parseBody(call);
  if (!parsed.ok) throw unrecognizedError(call, { type, reason: parsed.error });
  const typeError = typeMetaDecodeError(parsed.value);
  if (typeError !== undefined) throw unrecognizedError(call, { type, reason: typeError });
  const sentObject = type.isCustom
    ? customObject(parsed.value, { call, type })
    : builtInObject(parsed.value, decodeOptions);
  const { object, unknownFields, decodeError: error } = decodeFields(sentObject, type.schema);
  if (error !== undefined) throw cannotBeHandledError(type, { sentObject, reason: error });
  const { duplicates, duplicateKeyErrors } = parsed;
  const body = call.contentType === "application/yaml" ? "" : call.body;
  const strictMessages = strictErrors({ body, unknownFields, duplicates, isCustom: type.isCustom });
  if (validation === "Strict" && strictMessages.length + duplicateKeyErrors.length > 0) {
    const reason = [...yamlErrors(duplicateKeyErrors), ...strictMessages].join(", ");
    throw cannotBeHandledError(type, {
      sentObject,
      reason: `strict decoding error: ${reason}`,
    });
  }
  return {
    object,
    warnings: validation === "Warn" ? [...duplicateKeyErrors, ...strictMessages] : [],
  };
}

/**
 * Like `decodeObject`, but keeps an empty managedFields list, which requests a reset of ownership.
 *
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#clearing-managedfields
 */
export function decodeFields(
  sentObject: JsonObject,
  schema: Schema,
): ReturnType<typeof decodeObject> {
  const decoded = decodeObject(sentObject, schema);
  const clearsManagedFields = isJsonEqual(valueAt(sentObject, "metadata", "managedFields"), []);
  if (!clearsManagedFields || decoded.decodeError !== undefined) return decoded;
  const metadata = { ...objectAt(decoded.object, "metadata"), managedFields: [] };
  return { ...decoded, object: { ...decoded.object, metadata } };
}

/** Combines the messages about repeated keys into the one error that Go's YAML decoder reports. */
function yamlErrors(duplicateKeyMessages: readonly string[]): readonly string[] {
  if (duplicateKeyMessages.length === 0) return [];
  return [`yaml: unmarshal errors:\n${duplicateKeyMessages.map((each) => `  ${each}`).join("\n")}`];
}

/** Parses a JSON or YAML body. @throws {StatusError} 415. */
export function parseBody({ contentType, body }: ObjectCall): ParsedBody {
  switch (contentType) {
    case "":
    case "application/json": {
      const parsed = parseJsonBody(body);
      return parsed.ok ? parsed : { ok: false, error: typeMetaError(parsed.error) };
    }
    case "application/yaml":
      return parseYamlBody(body);
    default:
      throw unsupportedMediaType([
        "application/json",
        "application/yaml",
        "application/vnd.kubernetes.protobuf",
      ]);
  }
}

function unrecognizedError(
  { body }: ObjectCall,
  { type, reason }: { type: BodyType; reason: string },
): StatusError {
  return badRequest(
    `the object provided is unrecognized (must be of type ${type.kind}): ${reason} (${excerpt(body)})`,
  );
}

/** The start of a body: as text if it looks like JSON, otherwise in hexadecimal. */
function excerpt(body: string): string {
  if (body === "") return "<empty>";
  const bytes = Buffer.from(body);
  const ellipsis = bytes.length > EXCERPT_BYTES_MAX ? " ..." : "";
  const prefix = bytes.subarray(0, EXCERPT_BYTES_MAX);
  return (body.startsWith("{") ? prefix.toString() : prefix.toString("hex")) + ellipsis;
}

/**
 * Checks the type of a built-in object. A missing apiVersion or kind comes from the request path.
 */
function builtInObject(value: Json, { type, servedResources }: DecodeOptions): JsonObject {
  const { kind: _kind, apiVersion: _version, ...otherFields } = objectOrEmpty(value);
  const kind = nonEmptyStringAt(value, "kind") ?? type.kind;
  const apiVersion = nonEmptyStringAt(value, "apiVersion") ?? apiVersionOf(type);
  const sentObject = { kind, apiVersion, ...otherFields };
  const reason = typeMismatchError(sentObject, { type, servedResources });
  if (reason !== undefined) throw cannotBeHandledError(type, { sentObject, reason });
  return sentObject;
}

/** Checks the type of a custom object, which must declare its own apiVersion and kind. */
function customObject(
  value: Json,
  { call, type }: { call: ObjectCall; type: BodyType },
): JsonObject {
  const kind = nonEmptyStringAt(value, "kind");
  const apiVersion = nonEmptyStringAt(value, "apiVersion") ?? "";
  if (kind === undefined) {
    throw unrecognizedError(call, { type, reason: missingKindMessage(call.body) });
  }
  const expected = apiVersionOf(type);
  if (apiVersion !== expected) {
    throw badRequest(
      `the API version in the data (${apiVersion}) does not match the expected API version (${expected})`,
    );
  }
  const object = objectOrEmpty(value);
  if (kind !== type.kind) throw wrongKindError(object, { type, kind });
  return object;
}

/** A string field, or `undefined` if it is missing or empty. */
function nonEmptyStringAt(value: Json, field: string): string | undefined {
  const text = textAt(value, field);
  return text === "" ? undefined : text;
}

function cannotBeHandledError(
  type: BodyType,
  { sentObject, reason }: { sentObject: JsonObject; reason: string },
): StatusError {
  const [version = ""] = (textAt(sentObject, "apiVersion") ?? "").split("/").slice(-1);
  return badRequest(
    `${textAt(sentObject, "kind") ?? ""} in version "${version}" cannot be handled as a ${type.kind}: ${reason}`,
  );
}

interface ApplyBodyOptions {
  readonly apiVersion: string;
  readonly kind: string;
  readonly validation: WriteOptions["fieldValidation"];
}

/**
 * Parses the body of a server-side apply.
 *
 * @throws {StatusError} 400 if it is not an object of the kind, or has managedFields.
 */
export function parseApplyBody(
  call: ObjectCall,
  { apiVersion, kind, validation }: ApplyBodyOptions,
): { config: JsonObject; warnings: readonly string[] } {
  const parsed = parseYamlBody(call.body);
  if (!parsed.ok) {
    throw badRequest(`error decoding YAML: error converting YAML to JSON: ${parsed.error}`);
  }
  const { duplicateKeyErrors } = parsed;
  if (validation === "Strict" && duplicateKeyErrors.length > 0) {
    const [reason = ""] = yamlErrors(duplicateKeyErrors);
    throw badRequest(`error strict decoding YAML: error converting YAML to JSON: ${reason}`);
  }
  const jsonType = nonObjectType(parsed.value);
  if (jsonType !== undefined) {
    throw badRequest(
      `error decoding YAML: error unmarshaling JSON: while decoding JSON: json: cannot unmarshal ${jsonType} into Go value of type map[string]interface {}`,
    );
  }
  const object = objectOrEmpty(parsed.value);
  checkType(object, { apiVersion, kind });
  const metadata = objectAt(object, "metadata") ?? {};
  if ((metadata["managedFields"] ?? null) !== null) {
    throw badRequest("metadata.managedFields must be nil");
  }
  return { config: object, warnings: validation === "Warn" ? duplicateKeyErrors : [] };
}

function checkType(object: JsonObject, expected: { apiVersion: string; kind: string }): void {
  const { kind, apiVersion } = typeMetaOf(object);
  if (kind === expected.kind && apiVersion === expected.apiVersion) return;
  const groupVersion = apiVersion.includes("/") ? apiVersion : `/${apiVersion}`;
  throw badRequest(`invalid object type: ${groupVersion}, Kind=${kind}`);
}

/** The options and the decoded body of a create or an update. @throws {StatusError} */
export function decodeWriteRequest(
  call: ObjectCall,
  type: BodyType,
  context: ClusterContext,
): DecodedBody & { readonly options: WriteOptions } {
  const options = parseWriteOptions(
    call,
    call.verb === "create" ? "CreateOptions" : "UpdateOptions",
  );
  const decodeOptions = {
    type,
    validation: options.fieldValidation,
    servedResources: context.servedResources,
  };
  return { ...decodeObjectBody(call, decodeOptions), options };
}
