import { cutAt } from "../../model/base/text.ts";
import { isJsonList, type Json, listAt, textAt } from "../../model/object/json.ts";
import { evaluateExpression } from "./evaluation.ts";
import { type Expression, type ExpressionPath, fieldAt, type Operand } from "./expression.ts";

/** Limits that keep a description short. */
const FIELDS_MAX = 4;
const VALUE_LENGTH_MAX = 60;
const MESSAGE_LENGTH_MAX = 500;

interface Scope {
  readonly body: Json;
  /**
   * Prepended to field names. It is the path of `body` and a dot if `body` is a list item, and
   * empty if `body` is the whole object.
   */
  readonly prefix: string;
  /**
   * `full` describes every part of `&&` and `||`, and `brief` only those that decide the result.
   * `stable` is like `full`, but reduces each `condition(…)` to its truth value.
   */
  readonly style: "full" | "brief" | "stable";
}

/**
 * The fields that an expression reads: `status.phase is "Busy", status.replicas is missing`. A
 * string's value is shown only if it is in the status, because other fields may hold secrets.
 */
export function describeFields(expression: Expression, body: Json): string {
  return joinDescriptions(describe(expression, { body, prefix: "", style: "full" }));
}

/**
 * Like `describeFields`, but with no limit on the number of fields. It omits the reason and message
 * of each `condition(…)`, because they may change on every retry.
 */
export function describeFieldsWithoutMessages(expression: Expression, body: Json): string {
  return describe(expression, { body, prefix: "", style: "stable" }).join(", ");
}

/**
 * Describes only the fields that decide the result, for a reader who has not seen the expression:
 * `phase Busy`. Appends `status.message`.
 */
export function describeDecidingFields(expression: Expression, body: Json): string {
  return withStatusMessage(
    joinDescriptions(describe(expression, { body, prefix: "", style: "brief" })),
    body,
  );
}

/** Formats a condition as `Ready is False: NoEndpoints: message`. */
export function describeCondition(type: string, condition: Json | undefined): string {
  const status = textAt(condition, "status") ?? "missing";
  return explainCondition(condition, `${type} is ${status}`);
}

/** A condition's reason and message, after an optional lead. */
export function explainCondition(condition: Json | undefined, lead = ""): string {
  const parts = [lead, textAt(condition, "reason"), textAt(condition, "message")];
  return shorten(parts.filter(Boolean).join(": "), MESSAGE_LENGTH_MAX);
}

/** Appends the object's `status.message`, if it has one and `text` does not contain it yet. */
export function withStatusMessage(text: string, body: Json): string {
  const message = shorten(textAt(body, "status", "message") ?? "", MESSAGE_LENGTH_MAX);
  return text.includes(message) ? text : `${text}: ${message}`;
}

function joinDescriptions(parts: readonly string[]): string {
  return [...new Set(parts)].slice(0, FIELDS_MAX).join(", ");
}

function describe(expression: Expression, scope: Scope): readonly string[] {
  switch (expression.kind) {
    case "comparison":
      return [expression.sides.left, expression.sides.right].flatMap((side) =>
        describeOperand(side, scope),
      );
    case "exists":
    case "complete":
      return [describeField(expression.path, scope)];
    case "condition":
      if (scope.style === "stable") {
        return [`${expression.type} ${evaluateExpression(expression, scope.body)}`];
      }
      return [
        describeCondition(scope.prefix + expression.type, fieldAt(scope.body, expression.path)),
      ];
    case "value":
      return describeOperand(expression.operand, scope);
    case "not":
      return describe(expression.inner, scope);
    case "any":
    case "all":
      return describeItems(expression, scope);
    case "and":
    case "or": {
      const truth = evaluateExpression(expression, scope.body);
      const isTrue = truth === "true";
      return expression.parts
        .filter(
          (part) =>
            scope.style !== "brief" || (evaluateExpression(part, scope.body) === "true") === isTrue,
        )
        .flatMap((part) => describe(part, scope));
    }
  }
}

/** Describes the first list item that decides the result. */
function describeItems(
  expression: Extract<Expression, { kind: "any" | "all" }>,
  scope: Scope,
): readonly string[] {
  const { path, inner } = expression;
  const truth = evaluateExpression(expression, scope.body);
  const items = listAt(fieldAt(scope.body, path));
  const index = items.findIndex((item) => evaluateExpression(inner, item) === truth);
  const body = items[index];
  if (body === undefined) return [describeField(path, scope)];
  return describe(inner, { ...scope, body, prefix: `${scope.prefix}${path.text}[${index}].` });
}

function describeOperand(operand: Operand, scope: Scope): readonly string[] {
  return operand.kind === "path" ? [describeField(operand.path, scope)] : [];
}

function describeField(path: ExpressionPath, { body, prefix, style }: Scope): string {
  const name = prefix + path.text;
  const isStatusField = /^status(?![\w-])/.test(name);
  const value = fieldAt(body, path);
  if (style === "brief" && isStatusField) {
    // For a path such as `status.conditions[type=Ready].reason`, describe the whole condition.
    const parentStep = path.steps.at(-2);
    if (parentStep?.kind === "item" && parentStep.key === "type") {
      return describeCondition(
        prefix + parentStep.value,
        fieldAt(body, { ...path, steps: path.steps.slice(0, -1) }),
      );
    }
    if (typeof value === "string" && value !== "") {
      return `${name.slice("status.".length)} ${shorten(value, MESSAGE_LENGTH_MAX)}`;
    }
  }
  return `${name} is ${describeValue(value, isStatusField)}`;
}

function describeValue(value: Json | undefined, isStatusField: boolean): string {
  if (value === undefined) return "missing";
  if (typeof value === "number" || typeof value === "boolean") return String(value);
  if (typeof value === "string") {
    return isStatusField ? JSON.stringify(shorten(value, VALUE_LENGTH_MAX)) : "a string";
  }
  return isJsonList(value) ? `a list of length ${value.length}` : "an object";
}

function shorten(text: string, lengthMax: number): string {
  return text.length > lengthMax ? cutAt(text, lengthMax) : text;
}
