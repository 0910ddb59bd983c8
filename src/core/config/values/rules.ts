import { z } from "zod";
import type { Expression, ExpressionPath } from "../../catalogue/expression/expression.ts";
import { parseExpression, parseFieldPath } from "../../catalogue/expression/parser.ts";
import { type Checked, invalid } from "./checked.ts";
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

const timestampSchema = z.iso.datetime({ offset: true });

/** @see https://www.rfc-editor.org/rfc/rfc3339 */
export function checkTime(text: string): Checked<string> {
  if (timestampSchema.safeParse(text).success) return { ok: true, value: text };
  return invalid(
    "is not a valid timestamp",
    "a timestamp with a time zone, such as 2030-01-31T18:00:00Z",
  );
}

/** The state of the regular expression check after a token. */
interface RegexState {
  /** Whether the whole expression, and then each open group, contains a quantifier. */
  readonly hasQuantifierByGroup: readonly boolean[];
  /**
   * What a quantifier would apply to here. `quantified-group` is a group that already contains a
   * quantifier.
   */
  readonly previousToken: "nothing" | "atom" | "quantified-group";
}

/** One character or range in `[…]`. A literal hyphen must be escaped, first or last. */
const CLASS_MEMBER = String.raw`(\\(?:[dDwWsS]|[^A-Za-z0-9])|[^\]\\-])(?:-(\\[^A-Za-z0-9]|[^\]\\-]))?`;

/** One token: an escape, a character class, `(`, one of `)|^$`, a quantifier or a literal. */
const TOKEN = new RegExp(
  [
    String.raw`\\(?:[dDwWsS]|[^A-Za-z0-9])`,
    String.raw`\[\^?-?(?:${CLASS_MEMBER})+-?\]`,
    String.raw`\((?:\?:)?`,
    "[)|^$]",
    String.raw`(?:[*+?]|\{\d{1,3}(?:,\d{0,3})?\})\??`,
    String.raw`[^\\[\](){}|^$*+?]`,
  ].join("|"),
  "gsu",
);

const EXPECTED_MANAGER_PATTERN =
  "an exact name, a prefix and *, or a regular expression between slashes, made of plain characters, . [a-z] \\d \\w \\s ( ) | * + ? {n,m} ^ $";

/**
 * Validates the `manager` of an allow rule: an exact name, `prefix*` or `/regex/`.
 *
 * Regular expressions are limited to a subset of JavaScript's that always compiles without flags.
 * Nested quantifiers are rejected, because they can take exponential time and field manager names
 * are untrusted.
 */
export function checkManagerPattern(text: string): Checked<string> {
  const error = findPatternError(text);
  return error === undefined ? { ok: true, value: text } : invalid(error, EXPECTED_MANAGER_PATTERN);
}

/**
 * Validates a regular expression, with the limits of `checkManagerPattern`. An empty one matches
 * everything.
 */
export function checkRegex(text: string): Checked<string> {
  const error = text.length > 512 ? "is too long" : findRegexError(text);
  return error === undefined
    ? { ok: true, value: text }
    : invalid(error, "a regular expression such as web-.*, without nested quantifiers");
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

function findRegexError(source: string): string | undefined {
  const tokens = tokensOf(source);
  if (tokens === undefined) return "uses unsupported regular expression syntax";
  let state: RegexState = { hasQuantifierByGroup: [false], previousToken: "nothing" };
  for (const token of tokens) {
    const next = readToken(token, state);
    if (typeof next === "string") return next;
    state = next;
  }
  return state.hasQuantifierByGroup.length === 1 ? undefined : "has an unclosed group";
}

/** Returns the state after the token, or an error message. */
function readToken(
  token: string,
  { hasQuantifierByGroup, previousToken }: RegexState,
): RegexState | string {
  if (token === ")") {
    return hasQuantifierByGroup.length === 1
      ? "has an unmatched closing parenthesis"
      : closeGroup(hasQuantifierByGroup);
  }
  if (/^[*+?{]/.test(token)) {
    if (previousToken === "nothing") return "has a quantifier with nothing to repeat";
    if (previousToken === "quantified-group") return "has nested quantifiers";
    if (hasReversedBounds(token)) return "has a quantifier whose minimum exceeds its maximum";
    return {
      hasQuantifierByGroup: [...hasQuantifierByGroup.slice(0, -1), true],
      previousToken: "nothing",
    };
  }
  if (hasReversedRange(token)) return "has a character range that is out of order";
  return {
    hasQuantifierByGroup: token.startsWith("(")
      ? [...hasQuantifierByGroup, false]
      : hasQuantifierByGroup,
    previousToken: /^[(|^$]/.test(token) ? "nothing" : "atom",
  };
}

function closeGroup(hasQuantifierByGroup: readonly boolean[]): RegexState {
  const outer = hasQuantifierByGroup.slice(0, -1);
  if (hasQuantifierByGroup.at(-1) !== true) {
    return { hasQuantifierByGroup: outer, previousToken: "atom" };
  }
  return { hasQuantifierByGroup: [...outer.slice(0, -1), true], previousToken: "quantified-group" };
}

function tokensOf(source: string): readonly string[] | undefined {
  const tokens = source.match(TOKEN) ?? [];
  return tokens.join("") === source ? tokens : undefined;
}

/** Detects a quantifier such as `{3,1}`. */
function hasReversedBounds(quantifier: string): boolean {
  const [, min, max] = /^\{(\d+),(\d+)\}/.exec(quantifier) ?? [];
  return min !== undefined && max !== undefined && Number(min) > Number(max);
}

/** Detects a character class such as `[z-a]`. */
function hasReversedRange(token: string): boolean {
  if (!token.startsWith("[")) return false;
  const members = token
    .slice(1, -1)
    .replace(/^\^?-?/, "")
    .matchAll(new RegExp(CLASS_MEMBER, "gsu"));
  return [...members].some(
    ([, from = "", to]) => to !== undefined && codePointOf(from) > codePointOf(to),
  );
}

function codePointOf(character: string): number {
  return character.replace(/^\\/, "").codePointAt(0) ?? 0;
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
