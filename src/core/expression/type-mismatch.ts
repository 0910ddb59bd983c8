import { isJsonList, isJsonObject, type Json, listAt } from "../object/json.ts";
import type { Expression, Operand } from "./expression.ts";
import { type FieldPath, fieldAt } from "./field-path.ts";

/** The fields that are present, but of a type that the expression cannot read. */
export function findMistypedFields(expression: Expression, body: Json): readonly string[] {
  switch (expression.kind) {
    case "comparison": {
      const { operator, sides } = expression;
      const fits = operator === "==" || operator === "!=" ? isScalar : Number.isFinite;
      return [sides.left, sides.right].flatMap((each) => checkOperand(each, body, fits));
    }
    case "value":
      return checkOperand(expression.operand, body, (each) => typeof each === "boolean");
    case "exists":
      return checkPath(expression.path, body, () => true);
    case "complete":
      return checkPath(expression.path, body, isScalar);
    case "condition":
      return checkPath(expression.path, body, isWellFormedCondition);
    case "any":
    case "all":
      return checkPath(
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

function checkOperand(operand: Operand, body: Json, fits: TypeTest): readonly string[] {
  return operand.kind === "path" ? checkPath(operand.path, body, fits) : [];
}

function checkPath({ text, steps }: FieldPath, body: Json, fits: TypeTest): readonly string[] {
  let here: Json | undefined = body;
  for (const step of steps) {
    if (!(step.kind === "key" ? isJsonObject(here) : isJsonList(here))) return [text];
    if (step.kind === "item" && !listAt(here).every(isJsonObject)) return [text];
    here = fieldAt(here, { text, steps: [step] });
    if (here === undefined || here === "") return [];
  }
  return fits(here) ? [] : [text];
}
