import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
} from "../../../../src/core/model/object/json.ts";
import { badRequest, StatusError } from "../../base/status-error.ts";
import { strictErrors } from "../body/body-errors.ts";
import { nonObjectType, parseJsonBody } from "../body/parsed-body.ts";
import type { ObjectCall } from "../call/object-call.ts";
import { PatchDocument, PatchFailure } from "./patch-document.ts";

const OPERATIONS_MAX = 10_000;
const OPERATION_FIELDS: ReadonlySet<string> = new Set(["op", "path", "from", "value"]);

/**
 * Applies the JSON patch in a request's body.
 *
 * @throws {StatusError} 400 if it is malformed, 413 if it is too long, 422 if it does not apply.
 */
export function runJsonPatch(
  live: JsonObject,
  { body }: ObjectCall,
): { object: JsonObject; strictDecodingErrors: readonly string[] } {
  const parsed = parseJsonBody(body);
  if (!parsed.ok) throw badRequest(`error decoding patch: ${parsed.error}`);
  const operations = operationsOf(parsed.value);
  if (operations.length > OPERATIONS_MAX) {
    throw new StatusError(413, {
      reason: "RequestEntityTooLarge",
      message: `Request entity too large: The allowed maximum operations in a JSON patch is ${String(OPERATIONS_MAX)}, got ${String(operations.length)}`,
    });
  }
  const patched = applyOperations(live, operations);
  if (!isJsonObject(patched)) throw inapplicablePatchError();
  return { object: patched, strictDecodingErrors: strictDecodingErrorsOf(parsed, body) };
}

function applyOperations(live: JsonObject, operations: readonly PatchOperation[]): Json {
  try {
    return applyJsonPatch(live, operations);
  } catch (error) {
    if (error instanceof PatchFailure) throw inapplicablePatchError();
    throw error;
  }
}

function inapplicablePatchError(): StatusError {
  return new StatusError(422, {
    reason: "Invalid",
    message: "the server rejected our request due to an error in our request",
    details: {},
  });
}

function operationsOf(value: Json): readonly PatchOperation[] {
  if (value === null) return [];
  if (!isJsonList(value)) {
    throw unmarshalError(
      nonObjectType(value) ?? "object",
      "Go value of type []handlers.jsonPatchOp",
    );
  }
  return value.map(operationOf);
}

/** Reports unknown and duplicate fields in the operations. */
function strictDecodingErrorsOf(
  { value, duplicates }: { value: Json; duplicates: ReadonlyMap<string, number> },
  body: string,
): readonly string[] {
  const unknownFields = (isJsonList(value) ? value : []).flatMap((operation, index) =>
    Object.keys(isJsonObject(operation) ? operation : {})
      .filter((field) => !OPERATION_FIELDS.has(field))
      .map((field) => `[${String(index)}].${field}`),
  );
  const errors = strictErrors({ body, unknownFields, duplicates, isCustom: false });
  return errors.map((error) => `json patch ${error}`);
}

function operationOf(raw: Json): PatchOperation {
  if (raw !== null && !isJsonObject(raw)) {
    throw unmarshalError(nonObjectType(raw) ?? "object", "Go value of type handlers.jsonPatchOp");
  }
  return {
    op: stringFieldOf(raw, "op") ?? "",
    path: stringFieldOf(raw, "path"),
    from: stringFieldOf(raw, "from"),
    value: raw?.["value"],
  };
}

function stringFieldOf(raw: JsonObject | null, field: string): string | undefined {
  const value = raw?.[field] ?? undefined;
  if (value === undefined || typeof value === "string") return value;
  const jsonType = nonObjectType(value) ?? "object";
  throw unmarshalError(jsonType, `Go struct field jsonPatchOp.${field} of type string`);
}

function unmarshalError(jsonType: string, goTarget: string): StatusError {
  return badRequest(`error decoding patch: json: cannot unmarshal ${jsonType} into ${goTarget}`);
}

/** One operation of a JSON patch. Its fields may be missing. */
export interface PatchOperation {
  readonly op: string;
  readonly path: string | undefined;
  readonly from: string | undefined;
  /** `undefined` if omitted. `add` and `replace` then use null, and `test` fails. */
  readonly value: Json | undefined;
}

/** The maximum number of segments in a path. */
const SEGMENTS_MAX = 1_000;

/**
 * Applies a JSON patch like the real server's library, which is more lenient than the RFC:
 * `replace` adds a missing key, `copy` of a missing key gives null, negative indices count from the
 * end, and a path need not start with `/`.
 *
 * @throws {PatchFailure} if an operation fails, or the patch exceeds the work limit.
 * @see https://www.rfc-editor.org/rfc/rfc6902
 */
export function applyJsonPatch(document: Json, operations: readonly PatchOperation[]): Json {
  const patched = new PatchDocument(document);
  for (const operation of operations) {
    const apply = OPERATIONS.get(operation.op);
    if (apply === undefined) throw new PatchFailure();
    apply(patched, operation);
  }
  return patched.value;
}

type OperationHandler = (document: PatchDocument, operation: PatchOperation) => void;

const OPERATIONS: ReadonlyMap<string, OperationHandler> = new Map<string, OperationHandler>([
  [
    "add",
    (document, { path, value = null }) => {
      document.add(parsePointer(path), value);
    },
  ],
  [
    "remove",
    (document, { path }) => {
      document.remove(parsePointer(path));
    },
  ],
  ["replace", applyReplace],
  ["move", applyMove],
  [
    "copy",
    (document, { from, path }) => {
      document.add(parsePointer(path), document.readForCopy(parsePointer(from)));
    },
  ],
  ["test", applyTest],
]);

/** Applies `replace`, the only operation that can target the root. */
function applyReplace(document: PatchDocument, { path, value = null }: PatchOperation): void {
  if (path === "") document.replaceRoot(value);
  else document.replace(parsePointer(path), value);
}

function applyMove(document: PatchDocument, { from, path }: PatchOperation): void {
  const source = parsePointer(from);
  const moved = document.find(source);
  if (moved === undefined) throw new PatchFailure();
  document.remove(source);
  document.add(parsePointer(path), moved);
}

function applyTest(document: PatchDocument, { path, value }: PatchOperation): void {
  if (value === undefined || !document.equalsAt(parsePointer(path), value)) {
    throw new PatchFailure();
  }
}

/** The segments of a JSON pointer. Text before the first slash is dropped. The root is rejected. */
function parsePointer(pointer: string | undefined): readonly string[] {
  const parts = (pointer ?? "").split("/").map(unescapeSegment);
  const segments = parts.slice(1);
  if (segments.length === 0 || segments.length > SEGMENTS_MAX) throw new PatchFailure();
  return segments;
}

function unescapeSegment(segment: string): string {
  return segment.replaceAll("~1", "/").replaceAll("~0", "~");
}
