import { utf8Size } from "../../../../src/core/base/encoding.ts";
import {
  type Fault,
  forbidden,
  invalid,
  invalidObject,
  notSupported,
  required,
  tooManyBytes,
} from "../../base/fault.ts";
import { quotedText } from "../../base/quoted-text.ts";
import { badRequest } from "../../base/status-error.ts";
import type { World } from "../../kinds/model/resource.ts";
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
const MANAGER_SIZE_MAX = 128;
const VALIDATIONS = ["", "Ignore", "Strict", "Warn"];
const APPLY_TYPES: ReadonlySet<string> = new Set([APPLY_PATCH, "application/apply-patch+cbor"]);

/**
 * Parses the query of a create, update or patch.
 *
 * @throws {StatusError} 422, listing each invalid option.
 * @see https://kubernetes.io/docs/reference/using-api/api-concepts/#field-validation
 */
export function readOptions(call: ObjectCall, kind: OptionsKind): WriteOptions {
  const { query } = call;
  const faults = [
    ...(kind === "PatchOptions" ? faultsOfPatch(call) : []),
    ...faultsOfManager(query.get("fieldManager") ?? ""),
    ...faultsOfDryRun(query.getAll("dryRun")),
    ...faultsOfValidation(query.get("fieldValidation") ?? ""),
  ];
  if (faults.length > 0) throw invalidObject({ group: "meta.k8s.io", kind, name: "" }, faults);
  return {
    isDryRun: query.has("dryRun"),
    manager: managerOf(call),
    fieldValidation: validationOf(query.get("fieldValidation")),
    force: isTrue(query.get("force")),
  };
}

/** Validates `dryRun`, which deletes also accept. */
export function faultsOfDryRun(values: readonly string[]): readonly Fault[] {
  if (values.every((value) => value === "All")) return [];
  return [notSupported("dryRun", values, ["All"])];
}

function faultsOfPatch({ query, contentType }: ObjectCall): readonly Fault[] {
  if (!APPLY_TYPES.has(contentType)) {
    return query.has("force")
      ? [forbidden("force", "may not be specified for non-apply patch")]
      : [];
  }
  if ((query.get("fieldManager") ?? "") !== "") return [];
  return [required("fieldManager", "is required for apply patch")];
}

function faultsOfManager(manager: string): readonly Fault[] {
  if (utf8Size(manager) > MANAGER_SIZE_MAX) return [tooManyBytes("fieldManager", MANAGER_SIZE_MAX)];
  let position = 0;
  for (const character of manager) {
    if (!isPrintable(character)) return [unprintable(manager, { character, position })];
    position += utf8Size(character);
  }
  return [];
}

function unprintable(
  manager: string,
  { character, position }: { character: string; position: number },
): Fault {
  const code = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, "0");
  const detail = `invalid character U+${code} (at position ${String(position)})`;
  return invalid("fieldManager", manager, detail);
}

function isPrintable(character: string): boolean {
  return character === " " || !/[\p{C}\p{Z}]/u.test(character);
}

function faultsOfValidation(value: string): readonly Fault[] {
  if (VALIDATIONS.includes(value)) return [];
  return [notSupported("fieldValidation", value, VALIDATIONS)];
}

function validationOf(value: string | null): WriteOptions["fieldValidation"] {
  return value === "Ignore" || value === "Strict" ? value : "Warn";
}

function managerOf({ query, userAgent }: ObjectCall): string {
  const named = query.get("fieldManager") ?? "";
  if (named !== "") return named;
  const agent = userAgent.split("/", 1)[0] ?? "";
  return Array.from(agent).filter(isPrintable).join("").slice(0, MANAGER_SIZE_MAX);
}

/** Parses a boolean query parameter. Only `0` and `false` are false. */
export function isTrue(value: string | null): boolean {
  return value !== null && value !== "0" && value.toLowerCase() !== "false";
}

/** Parses an integer query parameter. @throws {StatusError} 400. */
export function wholeNumber(text: string): number {
  if (/^[-+]?[0-9]+$/.test(text)) return Number(text);
  throw badRequest(`strconv.ParseInt: parsing ${quotedText(text)}: invalid syntax`);
}

export interface Writing {
  readonly call: ObjectCall;
  readonly world: World;
  readonly options: WriteOptions;
}
