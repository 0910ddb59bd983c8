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
import { goText } from "../../schema/scalars/go-text.ts";
import { strategicMerge } from "../../schema/strategic-merge/strategic-merge.ts";
import { duplicateErrors, missingKind, typeMismatchError, wrongKind } from "../body/body-errors.ts";
import { type BodyType } from "../body/body-type.ts";
import { decodeFields } from "../body/object-body.ts";
import { nonObjectType, objectOf, parseJsonBody } from "../body/parsed-body.ts";
import type { ObjectCall } from "../call/object-call.ts";
import type { WriteOptions } from "../call/options.ts";
import {
  JSON_PATCH,
  MERGE_PATCH,
  patchTypesOf,
  STRATEGIC_PATCH,
  wrongPatchType,
} from "../call/patch-types.ts";
import { runJsonPatch } from "./json-patch.ts";

interface PatchContext {
  readonly call: ObjectCall;
  readonly context: ClusterContext;
  readonly type: BodyType;
  readonly validation: WriteOptions["fieldValidation"];
}

/** The result of a patch, before it is decoded against its type. */
interface Patched {
  readonly object: JsonObject;
  /** Builds the error for a result that does not match its type. */
  readonly refuse: (reason: string) => StatusError;
  /** Strict decoding errors of the patch itself, such as duplicate keys. */
  readonly leftovers: readonly string[];
}

type Patch = (live: JsonObject, patchContext: Pick<PatchContext, "call" | "type">) => Patched;

const PATCHES: ReadonlyMap<string, Patch> = new Map<string, Patch>([
  [JSON_PATCH, runJson],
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
    leftovers: strictFindings,
    refuse,
  } = patchOf(patchContext)(live, patchContext);
  const object = type.isCustom ? patched : withType(patched, type);
  const wrongType = type.isCustom
    ? kindError(object, live)
    : typeMismatchError(object, { type, catalogue: context.catalogue });
  const decoded = decodeFields(object, type.schema);
  const reason =
    wrongType ?? (call.contentType === STRATEGIC_PATCH ? decoded.patchDecodeError : decoded.wrong);
  if (reason !== undefined) throw refuse(reason);
  const unknown = decoded.unknownFields.map((field) => `unknown field "${field}"`);
  const strict = [...strictFindings, ...unknown];
  if (validation === "Strict" && strict.length > 0) {
    throw refuse(`strict decoding error: ${strict.join(", ")}`);
  }
  if (type.isCustom) checkType(object, type);
  return { next: decoded.object, warnings: validation === "Warn" ? strict : [] };
}

function patchOf({ call }: PatchContext): Patch {
  const { contentType, resource } = call;
  const patch = PATCHES.get(contentType);
  if (patch === undefined || !patchTypesOf(resource).includes(contentType)) {
    throw wrongPatchType(resource);
  }
  return patch;
}

function runJson(live: JsonObject, { call }: Pick<PatchContext, "call">): Patched {
  const { object: changed, leftovers: strictFindings } = runJsonPatch(live, call);
  // The key order determines which error is reported first.
  const object = sortedWhereTouched(changed, live);
  return { object, leftovers: strictFindings, refuse: (reason) => badResult(object, reason) };
}

function runMergePatch(live: JsonObject, { call }: Pick<PatchContext, "call">): Patched {
  const parsed = parseJsonBody(call.body);
  if (!parsed.ok) throw badRequest(`error decoding patch: ${parsed.wrong}`);
  const shape = nonObjectType(parsed.value);
  if (shape !== undefined) throw badRequest(`error decoding patch: ${notMap(shape)}`);
  if (parsed.value === null) throw badRequest("Invalid JSON Patch");
  const object = sortedWhereTouched(objectOf(mergePatch(live, parsed.value)), live);
  const strictFindings = duplicateErrors(parsed.duplicates);
  return { object, leftovers: strictFindings, refuse: (reason) => badResult(object, reason) };
}

function runStrategicPatch(
  live: JsonObject,
  { call, type }: Pick<PatchContext, "call" | "type">,
): Patched {
  const parsed = parseJsonBody(call.body);
  if (!parsed.ok) throw badRequest(parsed.wrong);
  const shape = nonObjectType(parsed.value);
  if (shape !== undefined) throw badRequest(notMap(shape));
  const patch = objectOf(parsed.value);
  // A patch cannot change apiVersion or kind.
  const { kind, apiVersion } = typeMetaOf(live);
  const object = { ...strategicMerge(live, patch, type.schema), kind, apiVersion };
  return {
    object,
    leftovers: duplicateErrors(parsed.duplicates),
    refuse: (reason) => badPatch(goText(patch), reason),
  };
}

function notMap(shape: string): string {
  return `json: cannot unmarshal ${shape} into Go value of type map[string]interface {}`;
}

function kindError(object: JsonObject, live: JsonObject): string | undefined {
  if (typeMetaOf(object).kind !== "") return undefined;
  return missingKind(JSON.stringify(sortedWhereTouched(object, live)));
}

/** A patch cannot change a custom object's apiVersion or kind. @throws {StatusError} 422. */
function checkType(object: JsonObject, type: BodyType): void {
  const { kind, apiVersion } = typeMetaOf(object);
  if (kind !== type.kind) throw wrongKind(object, { type, kind });
  const expected = apiVersionOf(type);
  if (apiVersion === expected) return;
  const [, group = ""] = apiVersion.split("/").toReversed();
  throw invalidObject({ group, kind, name: textAt(object, "metadata", "name") ?? "" }, [
    invalid("apiVersion", apiVersion, `must be ${expected}`),
  ]);
}

/** Restores the apiVersion and kind of a built-in object if the patch removed them. */
function withType(object: JsonObject, type: BodyType): JsonObject {
  const { kind, apiVersion } = typeMetaOf(object);
  if (kind !== "" && apiVersion !== "") return object;
  return {
    ...object,
    kind: kind === "" ? type.kind : kind,
    apiVersion: apiVersion === "" ? apiVersionOf(type) : apiVersion,
  };
}

/** The 422 error that quotes the patched object. */
function badResult(object: JsonObject, reason: string): StatusError {
  return badPatch(JSON.stringify(object), reason);
}

function badPatch(value: string, reason: string): StatusError {
  return invalidObject({ group: "", kind: "", name: "" }, [invalid("patch", value, reason)]);
}

/**
 * Sorts the keys of each object that the patch changed, as the real server's patch libraries do.
 */
function sortedWhereTouched(value: JsonObject, live: JsonObject | undefined): JsonObject {
  if (value === live) return value;
  const entries = Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(
    entries.map(([key, child]): [string, Json] => [
      key,
      isJsonObject(child) ? sortedWhereTouched(child, objectAt(live, key)) : child,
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
