import { z } from "zod";
import type { Expression, ExpressionPath } from "../../catalogue/expression/expression.ts";
import { parseExpression, parseFieldPath } from "../../catalogue/expression/parser.ts";
import { findRe2Error, isJavaScriptRegex } from "../../model/base/regex.ts";
import { type Checked, invalid } from "../../model/values/checked.ts";
import { STRING_CHECKS } from "./text.ts";

/** Fields that every object needs or that only the server writes, so `ignore` may not name them. */
const UNIGNORABLE_FIELDS = ["apiVersion", "kind", "status"];
/** The fields of `metadata` that `ignore` may not name. The empty string means all of them. */
const UNIGNORABLE_METADATA = ["", "name", "namespace"];

/**
 * Validates a path of `ignore`. It may not cover the whole object, its identity, its status or all
 * of its metadata.
 */
export function checkIgnoredPath(text: string): Checked<string> {
  const checked = STRING_CHECKS.pathPattern(text);
  if (!checked.ok) return checked;
  const [, first = "", second = ""] = text.split("/");
  const isUnignorableField =
    first === "" || first.includes("*") || UNIGNORABLE_FIELDS.includes(first);
  const isUnignorableMetadata =
    first === "metadata" && (UNIGNORABLE_METADATA.includes(second) || second.includes("*"));
  if (!isUnignorableField && !isUnignorableMetadata) return checked;
  return invalid(
    "is a path that cannot be ignored",
    "a field such as /spec/replicas or /metadata/annotations/example.com~1*",
  );
}

/** @see https://kubernetes.io/docs/concepts/overview/working-with-objects/names/ */
export function checkNamePattern(text: string): Checked<string> {
  if (text.length <= 253 && /^[A-Za-z0-9.:*_-]+$/.test(text)) return { ok: true, value: text };
  return invalid("is not a valid object name", "an object name, with * as a wildcard");
}

/** A pattern for the name of a variable, a key or a field. */
export function checkValueName(text: string): Checked<string> {
  if (/^[\w./*-]{1,320}$/.test(text)) return { ok: true, value: text };
  return invalid("is not a valid name", "a variable, key or field, with * as a wildcard");
}

const timestampSchema = z.iso.datetime({ offset: true });

/** @see https://www.rfc-editor.org/rfc/rfc3339 */
export function checkTime(text: string): Checked<string> {
  if (timestampSchema.safeParse(text).success) return { ok: true, value: text };
  return invalid(
    "is not a valid timestamp",
    "a timestamp with a time zone, such as 2030-01-31T18:00:00Z",
  );
}

const EXPECTED_MANAGER_PATTERN =
  "an exact name, a prefix and *, or a regular expression between slashes";

/** Validates the `manager` of an allow rule: an exact name, `prefix*` or `/regex/`. */
export function checkManagerPattern(text: string): Checked<string> {
  const error = findPatternError(text);
  return error === undefined ? { ok: true, value: text } : invalid(error, EXPECTED_MANAGER_PATTERN);
}

/** Validates a regular expression. An empty one matches everything. */
export function checkRegex(text: string): Checked<string> {
  const error = text.length > 512 ? "is too long" : findRegexError(text);
  return error === undefined
    ? { ok: true, value: text }
    : invalid(error, "a regular expression such as web-.*");
}

function findPatternError(text: string): string | undefined {
  if (text === "" || text.length > 256 || /\p{C}/u.test(text)) {
    return "is empty, too long or unprintable";
  }
  if (text.startsWith("/")) {
    if (text.length < 3 || !text.endsWith("/")) {
      return "is a regular expression without a closing slash";
    }
    return findRegexError(text.slice(1, -1));
  }
  if (text.slice(0, -1).includes("*")) return "has a * that is not its last character";
  return undefined;
}

/** A pattern that only JavaScript accepts passes here. `parsing/regexes.ts` decides by its origin. */
function findRegexError(source: string): string | undefined {
  const error = findRe2Error(source);
  if (error === undefined || isJavaScriptRegex(source)) return undefined;
  return `is not a valid regular expression (${error})`;
}

/** Splits a dotted path such as `spec.template` into its field names. */
export function checkDottedPath(text: string): Checked<readonly string[]> {
  if (text.length <= 256 && /^[A-Za-z][A-Za-z0-9]*(?:\.[A-Za-z][A-Za-z0-9]*)*$/.test(text)) {
    return { ok: true, value: text.split(".") };
  }
  return invalid(
    "is not a valid field path",
    "field names separated by dots, such as spec.template",
  );
}

export function checkExpression(text: string): Checked<Expression> {
  const parsed = parseExpression(text);
  return parsed.ok
    ? parsed
    : invalid(parsed.what, `a condition such as status.phase == "Ready" && status.replicas >= 3`);
}

export function checkFieldPath(text: string): Checked<ExpressionPath> {
  const parsed = parseFieldPath(text);
  return parsed.ok ? parsed : invalid(parsed.what, "a path such as spec.image.tag");
}
