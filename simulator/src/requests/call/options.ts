import { utf8Size } from "../../../../src/core/model/base/encoding.ts";
import {
  type FieldError,
  forbidden,
  invalid,
  invalidObject,
  notSupported,
  required,
  tooManyBytes,
} from "../../base/field-error.ts";
import { goQuote } from "../../base/go-quote.ts";
import { badRequest } from "../../base/status-error.ts";
import type { ClusterContext } from "../../kinds/model/resource.ts";
import type { ObjectCall } from "./object-call.ts";
import { APPLY_PATCH } from "./patch-types.ts";

export interface WriteOptions {
  readonly isDryRun: boolean;
  readonly manager: string;
  readonly fieldValidation: "Ignore" | "Warn" | "Strict";
  readonly force: boolean;
}

type OptionsKind = "CreateOptions" | "UpdateOptions" | "PatchOptions";

/** The maximum length of a field manager's name, in bytes. */
const MANAGER_BYTES_MAX = 128;
const FIELD_VALIDATION_VALUES = ["", "Ignore", "Strict", "Warn"];
const APPLY_TYPES: ReadonlySet<string> = new Set([APPLY_PATCH, "application/apply-patch+cbor"]);

/**
 * Parses the query of a create, update or patch.
 *
 * @throws {StatusError} 422, listing each invalid option.
 * @see https://kubernetes.io/docs/reference/using-api/api-concepts/#field-validation
 */
export function parseWriteOptions(call: ObjectCall, kind: OptionsKind): WriteOptions {
  const { query } = call;
  const errors = [
    ...(kind === "PatchOptions" ? patchOptionErrors(call) : []),
    ...fieldManagerErrors(query.get("fieldManager") ?? ""),
    ...dryRunErrors(query.getAll("dryRun")),
    ...fieldValidationErrors(query.get("fieldValidation") ?? ""),
  ];
  if (errors.length > 0) throw invalidObject({ group: "meta.k8s.io", kind, name: "" }, errors);
  return {
    isDryRun: query.has("dryRun"),
    manager: managerOf(call),
    fieldValidation: validationOf(query.get("fieldValidation")),
    force: parseBooleanParameter(query.get("force")),
  };
}

/** Validates the `dryRun` option of a create, update, patch or delete. */
export function dryRunErrors(values: readonly string[]): readonly FieldError[] {
  if (values.every((value) => value === "All")) return [];
  return [notSupported("dryRun", values, ["All"])];
}

function patchOptionErrors({ query, contentType }: ObjectCall): readonly FieldError[] {
  if (!APPLY_TYPES.has(contentType)) {
    return query.has("force")
      ? [forbidden("force", "may not be specified for non-apply patch")]
      : [];
  }
  if ((query.get("fieldManager") ?? "") !== "") return [];
  return [required("fieldManager", "is required for apply patch")];
}

function fieldManagerErrors(manager: string): readonly FieldError[] {
  if (utf8Size(manager) > MANAGER_BYTES_MAX) {
    return [tooManyBytes("fieldManager", MANAGER_BYTES_MAX)];
  }
  let position = 0;
  for (const character of manager) {
    if (!isPrintable(character)) return [unprintableError(manager, { character, position })];
    position += utf8Size(character);
  }
  return [];
}

function unprintableError(
  manager: string,
  { character, position }: { character: string; position: number },
): FieldError {
  const code = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, "0");
  const detail = `invalid character U+${code} (at position ${String(position)})`;
  return invalid("fieldManager", manager, detail);
}

function isPrintable(character: string): boolean {
  return character === " " || !/[\p{C}\p{Z}]/u.test(character);
}

function fieldValidationErrors(value: string): readonly FieldError[] {
  if (FIELD_VALIDATION_VALUES.includes(value)) return [];
  return [notSupported("fieldValidation", value, FIELD_VALIDATION_VALUES)];
}

function validationOf(value: string | null): WriteOptions["fieldValidation"] {
  return value === "Ignore" || value === "Strict" ? value : "Warn";
}

function managerOf({ query, userAgent }: ObjectCall): string {
  const explicitName = query.get("fieldManager") ?? "";
  if (explicitName !== "") return explicitName;
  const clientName = userAgent.split("/", 1)[0] ?? "";
  return Array.from(clientName).filter(isPrintable).join("").slice(0, MANAGER_BYTES_MAX);
}

/** Parses a boolean query parameter. It is false only if it is absent, `0` or `false`. */
export function parseBooleanParameter(value: string | null): boolean {
  return value !== null && value !== "0" && value.toLowerCase() !== "false";
}

/** Parses an integer query parameter. @throws {StatusError} 400. */
export function parseInteger(text: string): number {
  if (/^[-+]?[0-9]+$/.test(text)) return Number(text);
  throw badRequest(`strconv.ParseInt: parsing ${goQuote(text)}: invalid syntax`);
}

export interface WriteRequest {
  readonly call: ObjectCall;
  readonly context: ClusterContext;
  readonly options: WriteOptions;
}
