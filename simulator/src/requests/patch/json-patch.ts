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
const FIELDS: ReadonlySet<string> = new Set(["op", "path", "from", "value"]);

/**
 * Applies the JSON patch in a request's body.
 *
 * @throws {StatusError} 400 if it is malformed, 413 if it is too long, 422 if it does not apply.
 */
export function runJsonPatch(
  live: JsonObject,
  { body }: ObjectCall,
): { object: JsonObject; leftovers: readonly string[] } {
  const parsed = parseJsonBody(body);
  if (!parsed.ok) throw badRequest(`error decoding patch: ${parsed.wrong}`);
  const operations = operationsOf(parsed.value);
  if (operations.length > OPERATIONS_MAX) {
    throw new StatusError(413, {
      reason: "RequestEntityTooLarge",
      message: `Request entity too large: The allowed maximum operations in a JSON patch is ${String(OPERATIONS_MAX)}, got ${String(operations.length)}`,
    });
  }
  const patched = patchedBy(live, operations);
  if (!isJsonObject(patched)) throw inapplicablePatchError();
  return { object: patched, leftovers: strictFindingsOf(parsed, body) };
}

function patchedBy(live: JsonObject, operations: readonly PatchOperation[]): Json {
  try {
    return jsonPatch(live, operations);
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
    throw mistyped(nonObjectType(value) ?? "object", "Go value of type []handlers.jsonPatchOp");
  }
  return value.map(operationOf);
}

/** Reports unknown and duplicate fields in the operations. */
function strictFindingsOf(
  { value, duplicates }: { value: Json; duplicates: ReadonlyMap<string, number> },
  text: string,
): readonly string[] {
  const unknownFields = (isJsonList(value) ? value : []).flatMap((operation, index) =>
    Object.keys(isJsonObject(operation) ? operation : {})
      .filter((field) => !FIELDS.has(field))
      .map((field) => `[${String(index)}].${field}`),
  );
  const errors = strictErrors({ text, unknownFields, duplicates, isCustom: false });
  return errors.map((error) => `json patch ${error}`);
}

function operationOf(written: Json): PatchOperation {
  if (written !== null && !isJsonObject(written)) {
    throw mistyped(nonObjectType(written) ?? "object", "Go value of type handlers.jsonPatchOp");
  }
  return {
    op: fieldOf(written, "op") ?? "",
    path: fieldOf(written, "path"),
    from: fieldOf(written, "from"),
    value: written?.["value"],
  };
}

function fieldOf(written: JsonObject | null, field: string): string | undefined {
  const value = written?.[field] ?? undefined;
  if (value === undefined || typeof value === "string") return value;
  const shape = nonObjectType(value) ?? "object";
  throw mistyped(shape, `Go struct field jsonPatchOp.${field} of type string`);
}

function mistyped(shape: string, where: string): StatusError {
  return badRequest(`error decoding patch: json: cannot unmarshal ${shape} into ${where}`);
}

/** One operation of a JSON patch. Its fields may be missing. */
export interface PatchOperation {
  readonly op: string;
  readonly path: string | undefined;
  readonly from: string | undefined;
  /** `undefined` when it is left out, which counts as null. */
  readonly value: Json | undefined;
}

/** The maximum number of segments in a path. */
const STEPS_MAX = 1_000;

/**
 * Applies a JSON patch like the real server's library, which is more lenient than the RFC:
 * `replace` adds a missing key, `copy` of a missing key gives null, negative indices count from the
 * end, and a path need not start with `/`.
 *
 * @throws {PatchFailure} if an operation fails, or the patch exceeds the work limit.
 * @see https://www.rfc-editor.org/rfc/rfc6902
 */
export function jsonPatch(document: Json, operations: readonly PatchOperation[]): Json {
  const patched = new PatchDocument(document);
  for (const operation of operations) {
    const apply = OPERATIONS.get(operation.op);
    if (apply === undefined) throw new PatchFailure();
    apply(patched, operation);
  }
  return patched.value;
}

type Apply = (document: PatchDocument, operation: PatchOperation) => void;

const OPERATIONS: ReadonlyMap<string, Apply> = new Map<string, Apply>([
  [
    "add",
    (document, { path, value = null }) => {
      document.add(stepsOf(path), value);
    },
  ],
  [
    "remove",
    (document, { path }) => {
      document.remove(stepsOf(path));
    },
  ],
  ["replace", applyReplace],
  ["move", applyMove],
  [
    "copy",
    (document, { from, path }) => {
      document.add(stepsOf(path), document.share(stepsOf(from)));
    },
  ],
  ["test", applyTest],
]);

/** Applies `replace`, the only operation that can target the root. */
function applyReplace(document: PatchDocument, { path, value = null }: PatchOperation): void {
  if (path === "") document.replaceRoot(value);
  else document.replace(stepsOf(path), value);
}

function applyMove(document: PatchDocument, { from, path }: PatchOperation): void {
  const source = stepsOf(from);
  const moved = document.find(source);
  if (moved === undefined) throw new PatchFailure();
  document.remove(source);
  document.add(stepsOf(path), moved);
}

function applyTest(document: PatchDocument, { path, value }: PatchOperation): void {
  if (value === undefined || !document.isAt(stepsOf(path), value)) throw new PatchFailure();
}

/** The segments of a JSON pointer. Text before the first slash is dropped. The root is rejected. */
function stepsOf(pointer: string | undefined): readonly string[] {
  const steps = (pointer ?? "").split("/").map(unescaped);
  const own = steps.slice(1);
  if (own.length === 0 || own.length > STEPS_MAX) throw new PatchFailure();
  return own;
}

function unescaped(step: string): string {
  return step.replaceAll("~1", "/").replaceAll("~0", "~");
}
