import { CONTROL_KEYS } from "../../../model/base/control-keys.ts";
import { maskedExcerpt } from "../../../model/base/masking.ts";
import { MODES } from "../../../model/base/mode.ts";
import { suggestionText, suggestKey } from "../../../model/base/spelling.ts";
import { textAt, valueAt } from "../../../model/object/json.ts";
import { checkDuration } from "../../../model/values/duration.ts";
import type { AnnotationError, Findings } from "../model/findings.ts";
import type { ObjectSet } from "../model/object-set.ts";

/** A hint for annotations that accept `off`, which YAML 1.1 reads as false unless it is quoted. */
const QUOTE_HINT = '; quote "off", because YAML reads it as false otherwise';

/** The name of a stack or of another tool's ApplySet. It must be a valid label value. */
const OWNER_NAME = /^[A-Za-z0-9](?:[A-Za-z0-9._-]*[A-Za-z0-9])?$/;

type AllowedValues = readonly string[] | "owner" | "duration";

const checkStableFor = checkDuration("0s", "24h");

/** Lockstep's annotations that accept only certain values. */
const ALLOWED_VALUES = new Map<string, AllowedValues>([
  [CONTROL_KEYS.mode, MODES],
  [CONTROL_KEYS.restart, ["on", "off"]],
  [CONTROL_KEYS.recreate, ["allowed"]],
  [CONTROL_KEYS.prune, ["disabled"]],
  [CONTROL_KEYS.takeOver, "owner"],
  [CONTROL_KEYS.stableFor, "duration"],
  [CONTROL_KEYS.cleanExit, ["allowed"]],
  [CONTROL_KEYS.harmless, ["true"]],
]);

/**
 * Finds invalid values in Lockstep's annotations. An object with an invalid value is not written,
 * because its author may have meant to forbid something.
 */
export function checkControlValues({ objects }: ObjectSet, findings: Findings): void {
  for (const object of objects) {
    for (const [key, allowed] of ALLOWED_VALUES) {
      const value = valueAt(object.body, "metadata", "annotations", key) ?? null;
      const error = value === null ? undefined : findValueError(textAt(value), allowed);
      if (error !== undefined) findings.reject(object, key, error);
    }
  }
}

/** @param text `undefined` if the value is not a string. */
function findValueError(
  text: string | undefined,
  allowed: AllowedValues,
): AnnotationError | undefined {
  const what = text === undefined ? "is not a string" : `is "${maskedExcerpt(text)}"`;
  if (allowed === "owner") {
    const expected = "the name of the stack that owns the object now";
    return OWNER_NAME.test(text ?? "") ? undefined : { what, expected };
  }
  if (allowed === "duration") {
    const expected = "a duration such as 30s or 2m, up to 24h";
    return checkStableFor(text ?? "").ok ? undefined : { what, expected };
  }
  if (allowed.includes(text ?? "")) return undefined;
  const suggestion = text === undefined ? undefined : suggestKey(text.trim(), allowed);
  const quoteHint = allowed.includes("off") ? QUOTE_HINT : "";
  const expected = allowed.length === 1 ? `${allowed[0]}, or none` : `one of ${allowed.join(", ")}`;
  return { what: `${what}${suggestionText(suggestion)}`, expected: `${expected}${quoteHint}` };
}
