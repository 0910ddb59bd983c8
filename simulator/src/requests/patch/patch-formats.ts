import {
  isJsonObject,
  type Json,
  type JsonObject,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { apiVersionOf } from "../../../../src/core/model/object/object-id.ts";
import { invalid, invalidObject } from "../../base/field-error.ts";
import { badRequest, type StatusError } from "../../base/status-error.ts";
import { type ClusterContext, typeMetaOf } from "../../kinds/model/resource.ts";
import { formatGoValue } from "../../schema/scalars/go-format.ts";
import { strategicMerge } from "../../schema/strategic-merge/strategic-merge.ts";
import {
  duplicateErrors,
  missingKindMessage,
  typeMismatchError,
  wrongKindError,
} from "../body/body-errors.ts";
import { type BodyType } from "../body/body-type.ts";
import { decodeFields } from "../body/object-body.ts";
import { nonObjectType, objectOrEmpty, parseJsonBody } from "../body/parsed-body.ts";
import type { ObjectCall } from "../call/object-call.ts";
import type { WriteOptions } from "../call/options.ts";
import {
  JSON_PATCH,
  MERGE_PATCH,
  patchTypesOf,
  STRATEGIC_PATCH,
  unsupportedPatchType,
} from "../call/patch-types.ts";
import { runJsonPatch } from "./json-patch.ts";

interface PatchContext {
  readonly call: ObjectCall;
  readonly context: ClusterContext;
  readonly type: BodyType;
  readonly validation: WriteOptions["fieldValidation"];
}

/** The result of a patch, before it is decoded against its type. */
interface PatchResult {
  readonly object: JsonObject;
  /** Builds the error for a result that does not match its type. */
  readonly toError: (reason: string) => StatusError;
  /** Strict decoding errors of the patch itself, such as duplicate keys. */
  readonly strictDecodingErrors: readonly string[];
}

type PatchHandler = (
  live: JsonObject,
  patchContext: Pick<PatchContext, "call" | "type">,
) => PatchResult;

const PATCH_HANDLERS: ReadonlyMap<string, PatchHandler> = new Map<string, PatchHandler>([
  [JSON_PATCH, runJsonPatchFormat],
  [MERGE_PATCH, runMergePatch],
  [STRATEGIC_PATCH, runStrategicPatch],
]);

/**
 * Applies a JSON, merge or strategic merge patch to the live object, and returns the result.
 *
 * @throws {StatusError} 415 for another content type, 400 for a malformed patch, 422 if the result
 * does not match its type.
 */
export function runPatch(
  live: JsonObject,
  patchContext: PatchContext,
): { next: JsonObject; warnings: readonly string[] } {
  const { call, context, type, validation } = patchContext;
  const {
    object: patched,
    strictDecodingErrors,
    toError,
  } = patchHandlerOf(patchContext)(live, patchContext);
  const object = type.isCustom ? patched : withTypeMeta(patched, type);
  const typeError = type.isCustom
    ? missingKindError(object, live)
    : typeMismatchError(object, { type, servedResources: context.servedResources });
  const decoded = decodeFields(object, type.schema);
  const reason =
    typeError ??
    (call.contentType === STRATEGIC_PATCH ? decoded.patchDecodeError : decoded.decodeError);
  if (reason !== undefined) throw toError(reason);
  const unknownFieldMessages = decoded.unknownFields.map((field) => `unknown field "${field}"`);
  const strictMessages = [...strictDecodingErrors, ...unknownFieldMessages];
  if (validation === "Strict" && strictMessages.length > 0) {
    throw toError(`strict decoding error: ${strictMessages.join(", ")}`);
  }
  if (type.isCustom) checkTypeMetaUnchanged(object, type);
  return { next: decoded.object, warnings: validation === "Warn" ? strictMessages : [] };
}

function patchHandlerOf({ call }: PatchContext): PatchHandler {
  const { contentType, resource } = call;
  const handler = PATCH_HANDLERS.get(contentType);
  if (handler === undefined || !patchTypesOf(resource).includes(contentType)) {
    throw unsupportedPatchType(resource);
  }
  return handler;
}

function runJsonPatchFormat(live: JsonObject, { call }: Pick<PatchContext, "call">): PatchResult {
  const { object: changed, strictDecodingErrors } = runJsonPatch(live, call);
  // Sort the keys as the real server does, because their order decides which decoding error is reported
  // first.
  const object = sortKeysOfChangedObjects(changed, live);
  return { object, strictDecodingErrors, toError: (reason) => invalidResultError(object, reason) };
}

function runMergePatch(live: JsonObject, { call }: Pick<PatchContext, "call">): PatchResult {
  const parsed = parseJsonBody(call.body);
  if (!parsed.ok) throw badRequest(`error decoding patch: ${parsed.error}`);
  const jsonType = nonObjectType(parsed.value);
  if (jsonType !== undefined) throw badRequest(`error decoding patch: ${notMapMessage(jsonType)}`);
  if (parsed.value === null) throw badRequest("Invalid JSON Patch");
  const object = sortKeysOfChangedObjects(objectOrEmpty(mergePatch(live, parsed.value)), live);
  const strictDecodingErrors = duplicateErrors(parsed.duplicates);
  return { object, strictDecodingErrors, toError: (reason) => invalidResultError(object, reason) };
}

function runStrategicPatch(
  live: JsonObject,
  { call, type }: Pick<PatchContext, "call" | "type">,
): PatchResult {
  const parsed = parseJsonBody(call.body);
  if (!parsed.ok) throw badRequest(parsed.error);
  const jsonType = nonObjectType(parsed.value);
  if (jsonType !== undefined) throw badRequest(notMapMessage(jsonType));
  const patch = objectOrEmpty(parsed.value);
  // A patch cannot change apiVersion or kind.
  const { kind, apiVersion } = typeMetaOf(live);
  const object = { ...strategicMerge(live, patch, type.schema), kind, apiVersion };
  return {
    object,
    strictDecodingErrors: duplicateErrors(parsed.duplicates),
    toError: (reason) => invalidPatchError(formatGoValue(patch), reason),
  };
}

function notMapMessage(jsonType: string): string {
  return `json: cannot unmarshal ${jsonType} into Go value of type map[string]interface {}`;
}

function missingKindError(object: JsonObject, live: JsonObject): string | undefined {
  if (typeMetaOf(object).kind !== "") return undefined;
  return missingKindMessage(JSON.stringify(sortKeysOfChangedObjects(object, live)));
}

/** @throws {StatusError} 422 if the patch changed a custom object's apiVersion or kind. */
function checkTypeMetaUnchanged(object: JsonObject, type: BodyType): void {
  const { kind, apiVersion } = typeMetaOf(object);
  if (kind !== type.kind) throw wrongKindError(object, { type, kind });
  const expected = apiVersionOf(type);
  if (apiVersion === expected) return;
  const [, group = ""] = apiVersion.split("/").toReversed();
  throw invalidObject({ group, kind, name: textAt(object, "metadata", "name") ?? "" }, [
    invalid("apiVersion", apiVersion, `must be ${expected}`),
  ]);
}

/** Restores the apiVersion and kind of a built-in object if the patch removed them. */
function withTypeMeta(object: JsonObject, type: BodyType): JsonObject {
  const { kind, apiVersion } = typeMetaOf(object);
  if (kind !== "" && apiVersion !== "") return object;
  return {
    ...object,
    kind: kind === "" ? type.kind : kind,
    apiVersion: apiVersion === "" ? apiVersionOf(type) : apiVersion,
  };
}

/** The 422 error that quotes the patched object. */
function invalidResultError(object: JsonObject, reason: string): StatusError {
  return invalidPatchError(JSON.stringify(object), reason);
}

function invalidPatchError(value: string, reason: string): StatusError {
  return invalidObject({ group: "", kind: "", name: "" }, [invalid("patch", value, reason)]);
}

/**
 * Sorts the keys of each object that the patch changed, as the real server's patch libraries do.
 */
function sortKeysOfChangedObjects(value: JsonObject, live: JsonObject | undefined): JsonObject {
  if (value === live) return value;
  const entries = Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(
    entries.map(([key, child]): [string, Json] => [
      key,
      isJsonObject(child) ? sortKeysOfChangedObjects(child, objectAt(live, key)) : child,
    ]),
  );
}

/**
 * Applies a JSON merge patch: objects are merged by key, null removes a key, and any other value
 * replaces it.
 * @see https://www.rfc-editor.org/rfc/rfc7386
 */
export function mergePatch(target: Json | undefined, patch: Json): Json {
  if (!isJsonObject(patch)) return patch;
  const members = new Map(isJsonObject(target) ? Object.entries(target) : []);
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) members.delete(key);
    else members.set(key, mergePatch(members.get(key), value));
  }
  // `fromEntries` creates an own property for every key, even `__proto__`.
  return Object.fromEntries(members);
}
