import {
  COMPARATORS,
  type Expression,
  type ExpressionPath,
  type ExpressionPathStep,
  type Operand,
  pathFromKeys,
} from "./expression.ts";
import {
  acceptSymbol,
  advance,
  type Cursor,
  fail,
  isSymbol,
  openCursor,
  peek,
  tokenize,
} from "./tokens.ts";

/**
 * A parse result. `what` is an error message that follows the name of the configuration key: `is
 * missing a value at character 7`.
 */
type ParsedText<Value> =
  | { readonly ok: true; readonly value: Value }
  | { readonly ok: false; readonly what: string };

/** Limits on an expression's length and on the nesting of parentheses and `!`. */
const LENGTH_MAX = 1000;
const DEPTH_MAX = 16;

/** Returned after a syntax error, and never evaluated. */
const PLACEHOLDER_EXPRESSION: Expression = {
  kind: "value",
  operand: { kind: "literal", value: false },
};

/**
 * Parses a health expression such as `status.phase == "Ready" && status.replicas >= spec.replicas`.
 *
 * Operands are paths, strings, numbers, `true` and `false`. Operators are `==`, `!=`, `<`, `<=`,
 * `>`, `>=`, `contains`, `in [a, b]`, `!`, `&&` and `||`, with parentheses and the calls in
 * `FUNCTIONS`. `!` negates a whole comparison. Expressions are never run as code.
 */
export function parseExpression(text: string): ParsedText<Expression> {
  return parseText(text, (cursor) => readOr(cursor, 0));
}

/** Parses a path on its own: `status.conditions[type=Ready].status`. */
export function parseFieldPath(text: string): ParsedText<ExpressionPath> {
  return parseText(text, readPath);
}

function parseText<Value>(text: string, read: (cursor: Cursor) => Value): ParsedText<Value> {
  if (text.trim() === "") return { ok: false, what: "is empty" };
  if (text.length > LENGTH_MAX) {
    return { ok: false, what: `is longer than ${LENGTH_MAX} characters` };
  }
  const tokenized = tokenize(text);
  if ("invalidAt" in tokenized) {
    return { ok: false, what: `has invalid syntax at character ${tokenized.invalidAt + 1}` };
  }
  const cursor = openCursor(text, tokenized.tokens);
  const value = read(cursor);
  if (isSymbol(peek(cursor), "=")) fail(cursor, "uses = instead of ==");
  if (peek(cursor) !== undefined) fail(cursor, "has an unexpected token");
  return cursor.error === undefined ? { ok: true, value } : { ok: false, what: cursor.error };
}

function readOr(cursor: Cursor, depth: number): Expression {
  return readParts(cursor, "or", () => readAnd(cursor, depth));
}

function readAnd(cursor: Cursor, depth: number): Expression {
  return readParts(cursor, "and", () => readUnary(cursor, depth));
}

function readParts(cursor: Cursor, kind: "and" | "or", readPart: () => Expression): Expression {
  const first = readPart();
  const parts = [first];
  while (acceptSymbol(cursor, kind === "and" ? "&&" : "||")) parts.push(readPart());
  return parts.length === 1 ? first : { kind, parts };
}

function readUnary(cursor: Cursor, depth: number): Expression {
  if (depth > DEPTH_MAX) return fail(cursor, "is nested too deeply", PLACEHOLDER_EXPRESSION);
  if (acceptSymbol(cursor, "!")) return { kind: "not", inner: readUnary(cursor, depth + 1) };
  if (acceptSymbol(cursor, "(")) {
    const inner = readOr(cursor, depth + 1);
    return acceptSymbol(cursor, ")")
      ? inner
      : fail(cursor, "is missing a closing parenthesis", PLACEHOLDER_EXPRESSION);
  }
  return isCall(cursor) ? readCall(cursor, depth) : readComparison(cursor);
}

function isCall({ tokens, index }: Cursor): boolean {
  const [name, next] = tokens.slice(index, index + 2);
  return name?.kind === "name" && isSymbol(next, "(");
}

const FUNCTIONS = ["all", "any", "complete", "condition", "exists"] as const;

function readCall(cursor: Cursor, depth: number): Expression {
  const name = FUNCTIONS.find((each) => each === peek(cursor)?.text);
  if (name === undefined) {
    return fail(
      cursor,
      `calls a function other than ${FUNCTIONS.join(", ")}`,
      PLACEHOLDER_EXPRESSION,
    );
  }
  advance(cursor);
  advance(cursor);
  const call = readArguments(cursor, name, depth);
  return acceptSymbol(cursor, ")")
    ? call
    : fail(cursor, "is missing a closing parenthesis", PLACEHOLDER_EXPRESSION);
}

function readArguments(
  cursor: Cursor,
  kind: (typeof FUNCTIONS)[number],
  depth: number,
): Expression {
  if (kind === "condition") return readConditionType(cursor);
  const path = readPath(cursor);
  if (kind === "exists" || kind === "complete") return { kind, path };
  if (!acceptSymbol(cursor, ",")) return fail(cursor, "is missing a comma", PLACEHOLDER_EXPRESSION);
  const { isInItem } = cursor;
  cursor.isInItem = true;
  const inner = readOr(cursor, depth + 1);
  cursor.isInItem = isInItem;
  return { kind, path, inner };
}

function readConditionType(cursor: Cursor): Expression {
  const token = peek(cursor);
  if (token?.kind !== "name" && token?.kind !== "string") {
    return fail(cursor, "is missing a condition type", PLACEHOLDER_EXPRESSION);
  }
  advance(cursor);
  const type = token.text;
  const list = pathFromKeys(cursor.isInItem ? ["conditions"] : ["status", "conditions"]);
  const steps: ExpressionPathStep[] = [...list.steps, { kind: "item", key: "type", value: type }];
  return { kind: "condition", type, path: { text: `${list.text}[type=${type}]`, steps } };
}

/** Parses `a in [b, c]` as `a == b || a == c`. */
function readInList(cursor: Cursor, left: Operand): Expression {
  advance(cursor);
  if (!acceptSymbol(cursor, "[")) return fail(cursor, "is missing a list", PLACEHOLDER_EXPRESSION);
  const parts: Expression[] = [];
  do {
    parts.push({ kind: "comparison", operator: "==", sides: { left, right: readOperand(cursor) } });
  } while (acceptSymbol(cursor, ","));
  return acceptSymbol(cursor, "]")
    ? { kind: "or", parts }
    : fail(cursor, "is missing a closing square bracket", PLACEHOLDER_EXPRESSION);
}

function readComparison(cursor: Cursor): Expression {
  const left = readOperand(cursor);
  const next = peek(cursor);
  if (next?.kind === "name" && next.text === "in") return readInList(cursor, left);
  const operator = COMPARATORS.find((each) => next?.kind !== "string" && each === next?.text);
  if (operator === undefined) return { kind: "value", operand: left };
  advance(cursor);
  const right = readOperand(cursor);
  return { kind: "comparison", operator, sides: { left, right } };
}

function readOperand(cursor: Cursor): Operand {
  const token = peek(cursor);
  switch (token?.kind) {
    case "string":
      advance(cursor);
      return { kind: "literal", value: token.text };
    case "number":
      advance(cursor);
      return { kind: "literal", value: Number(token.text) };
    case "name":
      if (token.text !== "true" && token.text !== "false") {
        return { kind: "path", path: readPath(cursor) };
      }
      advance(cursor);
      return { kind: "literal", value: token.text === "true" };
    case "symbol":
    case undefined:
      return fail(cursor, "is missing a value", { kind: "literal", value: false });
  }
}

/**
 * Reads field names joined by dots. Square brackets hold an index (`[0]`), a quoted name
 * (`["a.b/c"]`) or a list item selector (`[type=Ready]`, `[type="a.b/c"]`).
 */
function readPath(cursor: Cursor): ExpressionPath {
  const from = peek(cursor)?.from ?? 0;
  const steps: ExpressionPathStep[] = [readName(cursor)];
  for (;;) {
    if (acceptSymbol(cursor, ".")) steps.push(readName(cursor));
    else if (acceptSymbol(cursor, "[")) steps.push(readBracket(cursor));
    else break;
  }
  const to = cursor.tokens[cursor.index - 1]?.to ?? from;
  return { text: cursor.text.slice(from, to), steps };
}

function readName(cursor: Cursor): ExpressionPathStep {
  const token = peek(cursor);
  if (token?.kind !== "name") return fail(cursor, "is missing a field name", PLACEHOLDER_STEP);
  advance(cursor);
  return { kind: "key", key: token.text };
}

function readBracket(cursor: Cursor): ExpressionPathStep {
  const step = readBracketContent(cursor);
  return acceptSymbol(cursor, "]")
    ? step
    : fail(cursor, "is missing a closing square bracket", step);
}

function readBracketContent(cursor: Cursor): ExpressionPathStep {
  const token = peek(cursor);
  if (token?.kind === "number" && /^\d{1,6}$/.test(token.text)) {
    advance(cursor);
    return { kind: "index", index: Number(token.text) };
  }
  if (token?.kind === "string") {
    advance(cursor);
    return { kind: "key", key: token.text };
  }
  return readItemSelector(cursor);
}

function readItemSelector(cursor: Cursor): ExpressionPathStep {
  const [name, equals, value] = cursor.tokens.slice(cursor.index, cursor.index + 3);
  if (name?.kind !== "name" || equals?.text !== "=" || value === undefined) {
    return fail(cursor, "is missing an index, a quoted name or name=value", PLACEHOLDER_STEP);
  }
  cursor.index += 2;
  if (value.kind === "symbol") return fail(cursor, "is missing a value", PLACEHOLDER_STEP);
  advance(cursor);
  return { kind: "item", key: name.text, value: value.text };
}

const PLACEHOLDER_STEP: ExpressionPathStep = { kind: "key", key: "" };
