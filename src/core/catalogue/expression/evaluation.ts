import { isJsonList, isJsonObject, type Json, listAt, textAt } from "../../model/object/json.ts";
import {
  type Comparator,
  type Expression,
  type ExpressionPath,
  fieldAt,
  type Operand,
} from "./expression.ts";

/**
 * `unknown` means that a value is missing or has the wrong type. It counts as neither true nor
 * false.
 */
type Truth = "true" | "false" | "unknown";

/**
 * Evaluates an expression in three-valued logic. A comparison with a missing value is unknown, and
 * so is its negation. `&&` and `||` are known if one side decides the result. `exists` is always
 * known.
 */
export function evaluateExpression(expression: Expression, body: Json): Truth {
  switch (expression.kind) {
    case "comparison": {
      const { left, right } = expression.sides;
      return compare(expression.operator, valueOf(left, body), valueOf(right, body));
    }
    case "exists":
      return truthOf(fieldAt(body, expression.path) !== undefined);
    case "value":
      return truthOf(valueOf(expression.operand, body));
    case "not":
      return negate(evaluateExpression(expression.inner, body));
    case "complete":
      return evaluateReadyCount(textAt(fieldAt(body, expression.path)));
    case "condition":
      return CONDITION_TRUTHS.get(textAt(fieldAt(body, expression.path), "status")) ?? "unknown";
    case "any":
    case "all":
      return evaluateItems(expression, body);
    case "and":
    case "or":
      return combineTruths(
        expression.parts.map((part) => evaluateExpression(part, body)),
        expression.kind === "or" ? "true" : "false",
      );
  }
}

const CONDITION_TRUTHS: ReadonlyMap<string | undefined, Truth> = new Map([
  ["True", "true"],
  ["False", "false"],
]);

/** `3/3` is complete; `2/3` and `0/0` are not. */
function evaluateReadyCount(text = ""): Truth {
  const [, readyCount, total] = /^(\d+)\/(\d+)$/.exec(text) ?? [];
  return readyCount === undefined ? "unknown" : truthOf(readyCount === total && Number(total) > 0);
}

/**
 * Evaluates `any` or `all`. For an empty or missing list, `all` is unknown, so that no gate opens
 * before the status is written.
 */
function evaluateItems(
  { kind, path, inner }: Extract<Expression, { kind: "any" | "all" }>,
  body: Json,
): Truth {
  const items = fieldAt(body, path) ?? [];
  if (!isJsonList(items) || (kind === "all" && items.length === 0)) return "unknown";
  return combineTruths(
    items.map((item) => evaluateExpression(inner, item)),
    kind === "any" ? "true" : "false",
  );
}

function valueOf(operand: Operand, body: Json): Json | undefined {
  return operand.kind === "literal" ? operand.value : fieldAt(body, operand.path);
}

function truthOf(value: Json | undefined): Truth {
  if (typeof value !== "boolean") return "unknown";
  return value ? "true" : "false";
}

function negate(truth: Truth): Truth {
  if (truth === "unknown") return "unknown";
  return truth === "true" ? "false" : "true";
}

/**
 * Combines the results for `&&`, `||`, `any` or `all`. One result equal to `decisive` decides the
 * whole. Otherwise, one unknown result makes the whole unknown.
 */
function combineTruths(truths: readonly Truth[], decisive: "true" | "false"): Truth {
  if (truths.includes(decisive)) return decisive;
  return truths.includes("unknown") ? "unknown" : negate(decisive);
}

/**
 * Applies a comparison operator. Except for `contains`, the result is unknown unless both sides are
 * scalars of the same type. Only numbers can be ordered.
 */
function compare(operator: Comparator, left: Json | undefined, right: Json | undefined): Truth {
  if (operator === "contains") return contains(left, right);
  if (left === undefined || typeof left === "object" || typeof left !== typeof right) {
    return "unknown";
  }
  if (operator === "==") return truthOf(left === right);
  if (operator === "!=") return truthOf(left !== right);
  if (typeof left !== "number" || typeof right !== "number") return "unknown";
  const orders = { "<": left < right, "<=": left <= right, ">": left > right, ">=": left >= right };
  return truthOf(orders[operator]);
}

function contains(container: Json | undefined, part: Json | undefined): Truth {
  if (typeof part !== "string") return "unknown";
  return typeof container === "string" || isJsonList(container)
    ? truthOf(container.includes(part))
    : "unknown";
}

/**
 * The paths where the value or one of its parents has a type that the expression cannot read.
 * Missing values and empty strings are not reported.
 */
export function findMistypedFields(expression: Expression, body: Json): readonly string[] {
  switch (expression.kind) {
    case "comparison": {
      const { operator, sides } = expression;
      const [isValidLeft, isValidRight] = OPERAND_TESTS[operator];
      return [
        ...findMistypedOperand(sides.left, body, isValidLeft),
        ...findMistypedOperand(sides.right, body, isValidRight),
      ];
    }
    case "value":
      return findMistypedOperand(expression.operand, body, (each) => typeof each === "boolean");
    case "exists":
      return findMistypedPath(expression.path, body, () => true);
    case "complete":
      return findMistypedPath(expression.path, body, isScalar);
    case "condition":
      return findMistypedPath(expression.path, body, isWellFormedCondition);
    case "any":
    case "all":
      return findMistypedPath(
        expression.path,
        body,
        (items) =>
          isJsonList(items) &&
          items.every((item) => findMistypedFields(expression.inner, item).length === 0),
      );
    case "not":
      return findMistypedFields(expression.inner, body);
    case "and":
    case "or":
      return expression.parts.flatMap((part) => findMistypedFields(part, body));
  }
}

export function isScalar(value: Json = null): boolean {
  return value === null || typeof value !== "object";
}

export function isWellFormedCondition(condition: Json): boolean {
  return (
    isJsonObject(condition) &&
    ["type", "status", "reason"].every((key) => typeof (condition[key] ?? "") === "string") &&
    isScalar(condition["observedGeneration"])
  );
}

type TypeTest = (value: Json) => boolean;

const OPERAND_TESTS: Readonly<Record<Comparator, readonly [left: TypeTest, right: TypeTest]>> = {
  "==": [isScalar, isScalar],
  "!=": [isScalar, isScalar],
  "<": [Number.isFinite, Number.isFinite],
  "<=": [Number.isFinite, Number.isFinite],
  ">": [Number.isFinite, Number.isFinite],
  ">=": [Number.isFinite, Number.isFinite],
  contains: [(value) => isString(value) || isJsonList(value), isString],
};

function isString(value: Json): boolean {
  return typeof value === "string";
}

function findMistypedOperand(
  operand: Operand,
  body: Json,
  hasValidType: TypeTest,
): readonly string[] {
  return operand.kind === "path" ? findMistypedPath(operand.path, body, hasValidType) : [];
}

function findMistypedPath(
  { text, steps }: ExpressionPath,
  body: Json,
  hasValidType: TypeTest,
): readonly string[] {
  let current: Json | undefined = body;
  for (const step of steps) {
    if (!(step.kind === "key" ? isJsonObject(current) : isJsonList(current))) return [text];
    if (step.kind === "item" && !listAt(current).every(isJsonObject)) return [text];
    current = fieldAt(current, { text, steps: [step] });
    if (current === undefined || current === "") return [];
  }
  return hasValidType(current) ? [] : [text];
}
