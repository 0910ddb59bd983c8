import {
  isJsonEqual,
  type Json,
  type JsonObject,
  objectAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import { apiVersionOf } from "../../../../src/core/model/object/object-id.ts";
import { badRequest, type StatusError, unknownFormat } from "../../base/status-error.ts";
import { type Catalogue, type ClusterContext, typeMetaOf } from "../../kinds/model/resource.ts";
import { decodeObject } from "../../schema/decoding/object-decoder.ts";
import type { Schema } from "../../schema/schema.ts";
import type { ObjectCall } from "../call/object-call.ts";
import { readOptions, type WriteOptions } from "../call/options.ts";
import {
  missingKind,
  strictErrors,
  typeMetaDecodeError,
  typeMetaError,
  typeMismatchError,
  wrongKind,
} from "./body-errors.ts";
import { type BodyType } from "./body-type.ts";
import {
  nonObjectType,
  objectOf,
  type ParsedBody,
  parseJsonBody,
  parseYamlBody,
} from "./parsed-body.ts";

interface DecodeOptions {
  readonly type: BodyType;
  readonly validation: WriteOptions["fieldValidation"];
  readonly catalogue: Catalogue;
}

/** A decoded object, with apiVersion and kind, and without unknown fields. */
interface DecodedBody {
  readonly object: JsonObject;
  readonly warnings: readonly string[];
}

/** The most bytes of a body that an error message shows. */
const SHOWN_MAX = 30;

/**
 * Decodes the body of a create or update.
 *
 * @throws {StatusError} 400 if it is not an object of the type, 415 for an unsupported content
 * type.
 */
function decodeObjectBody(call: ObjectCall, decodeOptions: DecodeOptions): DecodedBody {
  const { type, validation } = decodeOptions;
  const parsed = parsedBody(call);
  if (!parsed.ok) throw unrecognized(call, { type, why: parsed.wrong });
  const mistyped = typeMetaDecodeError(parsed.value);
  if (mistyped !== undefined) throw unrecognized(call, { type, why: mistyped });
  const written = type.isCustom
    ? customObject(parsed.value, { call, type })
    : builtInObject(parsed.value, decodeOptions);
  const { object, unknownFields, wrong: error } = decodeFields(written, type.schema);
  if (error !== undefined) throw cannotBeHandled(type, { written, why: error });
  const { duplicates, repeats } = parsed;
  const text = call.contentType === "application/yaml" ? "" : call.body;
  const strict = strictErrors({ text, unknownFields, duplicates, isCustom: type.isCustom });
  if (validation === "Strict" && strict.length + repeats.length > 0) {
    const reason = [...yamlErrors(repeats), ...strict].join(", ");
    throw cannotBeHandled(type, { written, why: `strict decoding error: ${reason}` });
  }
  return { object, warnings: validation === "Warn" ? [...repeats, ...strict] : [] };
}

/**
 * Like `decodeObject`, but keeps an empty managedFields list, which requests a reset of ownership.
 *
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#clearing-managedfields
 */
export function decodeFields(written: JsonObject, schema: Schema): ReturnType<typeof decodeObject> {
  const decoded = decodeObject(written, schema);
  const isReset = isJsonEqual(valueAt(written, "metadata", "managedFields"), []);
  if (!isReset || decoded.wrong !== undefined) return decoded;
  const metadata = { ...objectAt(decoded.object, "metadata"), managedFields: [] };
  return { ...decoded, object: { ...decoded.object, metadata } };
}

/** Repeated keys as the YAML decoder lists them in one error. */
function yamlErrors(repeats: readonly string[]): readonly string[] {
  if (repeats.length === 0) return [];
  return [`yaml: unmarshal errors:\n${repeats.map((each) => `  ${each}`).join("\n")}`];
}

/** Parses a JSON or YAML body. @throws {StatusError} 415. */
export function parsedBody({ contentType, body }: ObjectCall): ParsedBody {
  switch (contentType) {
    case "":
    case "application/json": {
      const parsed = parseJsonBody(body);
      return parsed.ok ? parsed : { ok: false, wrong: typeMetaError(parsed.wrong) };
    }
    case "application/yaml":
      return parseYamlBody(body);
    default:
      throw unknownFormat([
        "application/json",
        "application/yaml",
        "application/vnd.kubernetes.protobuf",
      ]);
  }
}

function unrecognized(
  { body }: ObjectCall,
  { type, why: reason }: { type: BodyType; why: string },
): StatusError {
  return badRequest(
    `the object provided is unrecognized (must be of type ${type.kind}): ${reason} (${excerpt(body)})`,
  );
}

/** The start of a body: as text if it looks like JSON, otherwise in hexadecimal. */
function excerpt(body: string): string {
  if (body === "") return "<empty>";
  const bytes = Buffer.from(body);
  const more = bytes.length > SHOWN_MAX ? " ..." : "";
  const shown = bytes.subarray(0, SHOWN_MAX);
  return (body.startsWith("{") ? shown.toString() : shown.toString("hex")) + more;
}

/** A missing apiVersion or kind defaults to that of the request's path. */
function builtInObject(value: Json, { type, catalogue }: DecodeOptions): JsonObject {
  const { kind: _kind, apiVersion: _version, ...rest } = objectOf(value);
  const kind = writtenText(value, "kind") ?? type.kind;
  const apiVersion = writtenText(value, "apiVersion") ?? apiVersionOf(type);
  const written = { kind, apiVersion, ...rest };
  const reason = typeMismatchError(written, { type, catalogue });
  if (reason !== undefined) throw cannotBeHandled(type, { written, why: reason });
  return written;
}

/** A custom object must declare its own apiVersion and kind. */
function customObject(
  value: Json,
  { call, type }: { call: ObjectCall; type: BodyType },
): JsonObject {
  const kind = writtenText(value, "kind");
  const apiVersion = writtenText(value, "apiVersion") ?? "";
  if (kind === undefined) throw unrecognized(call, { type, why: missingKind(call.body) });
  const expected = apiVersionOf(type);
  if (apiVersion !== expected) {
    throw badRequest(
      `the API version in the data (${apiVersion}) does not match the expected API version (${expected})`,
    );
  }
  const object = objectOf(value);
  if (kind !== type.kind) throw wrongKind(object, { type, kind });
  return object;
}

/** A string field, or `undefined` if it is missing or empty. */
function writtenText(value: Json, field: string): string | undefined {
  const text = textAt(value, field);
  return text === "" ? undefined : text;
}

function cannotBeHandled(
  type: BodyType,
  { written, why: reason }: { written: JsonObject; why: string },
): StatusError {
  const [version = ""] = (textAt(written, "apiVersion") ?? "").split("/").slice(-1);
  return badRequest(
    `${textAt(written, "kind") ?? ""} in version "${version}" cannot be handled as a ${type.kind}: ${reason}`,
  );
}

interface Expected {
  readonly apiVersion: string;
  readonly kind: string;
  readonly validation: WriteOptions["fieldValidation"];
}

/**
 * Parses the body of a server-side apply.
 *
 * @throws {StatusError} 400 if it is not an object of the kind, or has managedFields.
 */
export function readApplied(
  call: ObjectCall,
  { apiVersion, kind, validation }: Expected,
): { config: JsonObject; warnings: readonly string[] } {
  const parsed = parseYamlBody(call.body);
  if (!parsed.ok) {
    throw badRequest(`error decoding YAML: error converting YAML to JSON: ${parsed.wrong}`);
  }
  const { repeats } = parsed;
  if (validation === "Strict" && repeats.length > 0) {
    const [reason = ""] = yamlErrors(repeats);
    throw badRequest(`error strict decoding YAML: error converting YAML to JSON: ${reason}`);
  }
  const shape = nonObjectType(parsed.value);
  if (shape !== undefined) {
    throw badRequest(
      `error decoding YAML: error unmarshaling JSON: while decoding JSON: json: cannot unmarshal ${shape} into Go value of type map[string]interface {}`,
    );
  }
  const object = objectOf(parsed.value);
  checkType(object, { apiVersion, kind });
  const metadata = objectAt(object, "metadata") ?? {};
  if ((metadata["managedFields"] ?? null) !== null) {
    throw badRequest("metadata.managedFields must be nil");
  }
  return { config: object, warnings: validation === "Warn" ? repeats : [] };
}

function checkType(object: JsonObject, expected: { apiVersion: string; kind: string }): void {
  const { kind, apiVersion } = typeMetaOf(object);
  if (kind === expected.kind && apiVersion === expected.apiVersion) return;
  const groupVersion = apiVersion.includes("/") ? apiVersion : `/${apiVersion}`;
  throw badRequest(`invalid object type: ${groupVersion}, Kind=${kind}`);
}

/** The options and the decoded body of a create or an update. @throws {StatusError} */
export function readWrite(
  call: ObjectCall,
  type: BodyType,
  context: ClusterContext,
): DecodedBody & { readonly options: WriteOptions } {
  const options = readOptions(call, call.verb === "create" ? "CreateOptions" : "UpdateOptions");
  const decodeOptions = { type, validation: options.fieldValidation, catalogue: context.catalogue };
  return { ...decodeObjectBody(call, decodeOptions), options };
}
