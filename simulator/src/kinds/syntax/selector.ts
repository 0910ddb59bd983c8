import {
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { type FieldError, forbidden, invalid, required } from "../../base/field-error.ts";
import { labelKeyErrors, labelValueErrors } from "../../base/name-syntax.ts";
import { itemErrors, stringListErrors } from "./field-checks.ts";

/**
 * @see https://kubernetes.io/docs/concepts/overview/working-with-objects/labels/#label-selectors
 */
export function selectorErrors(selector: JsonObject, fieldPath: string): readonly FieldError[] {
  return [
    ...labelErrors(objectAt(selector, "matchLabels") ?? {}, `${fieldPath}.matchLabels`),
    ...itemErrors(selector, `${fieldPath}.matchExpressions`, expressionErrors),
  ];
}

/** Validates labels, or a selector that is a plain map of labels. */
export function labelErrors(labels: JsonObject, fieldPath: string): readonly FieldError[] {
  return Object.entries(labels).flatMap(([key, raw]) => {
    const value = typeof raw === "string" ? raw : "";
    return [
      ...labelKeyErrors(key).map((detail) => invalid(fieldPath, key, detail)),
      ...labelValueErrors(value).map((detail) => invalid(fieldPath, value, detail)),
    ];
  });
}

function expressionErrors(expression: JsonObject, fieldPath: string): readonly FieldError[] {
  const key = textAt(expression, "key") ?? "";
  return [
    ...operatorErrors(expression, fieldPath),
    ...labelKeyErrors(key).map((detail) => invalid(`${fieldPath}.key`, key, detail)),
    ...stringListErrors(expression, `${fieldPath}.values`, labelValueErrors),
  ];
}

/** Validates that an operator has the values that it needs. */
export function operatorErrors(expression: JsonObject, fieldPath: string): readonly FieldError[] {
  const operator = textAt(expression, "operator") ?? "";
  const hasValues = listAt(expression, "values").length > 0;
  switch (operator) {
    case "In":
    case "NotIn":
      return hasValues
        ? []
        : [required(`${fieldPath}.values`, "must be specified when `operator` is 'In' or 'NotIn'")];
    case "Exists":
    case "DoesNotExist":
      return hasValues
        ? [
            forbidden(
              `${fieldPath}.values`,
              "may not be specified when `operator` is 'Exists' or 'DoesNotExist'",
            ),
          ]
        : [];
    default:
      return [invalid(`${fieldPath}.operator`, operator, "not a valid selector operator")];
  }
}

/**
 * Whether a label selector matches an object or a pod template. An empty selector matches
 * everything, and a missing one nothing.
 *
 * @see
 * https://kubernetes.io/docs/concepts/overview/working-with-objects/labels/#resources-that-support-set-based-requirements
 */
export function isSelected(object: JsonObject, selector: JsonObject | undefined): boolean {
  if (selector === undefined) return false;
  const labels = objectAt(object, "metadata", "labels") ?? {};
  const matchLabels = Object.entries(objectAt(selector, "matchLabels") ?? {});
  return (
    matchLabels.every(([key, value]) => Object.hasOwn(labels, key) && labels[key] === value) &&
    listAt(selector, "matchExpressions").every((each) =>
      matchesExpression(objectAt(each) ?? {}, labels),
    )
  );
}

function matchesExpression(expression: JsonObject, labels: JsonObject): boolean {
  const key = textAt(expression, "key") ?? "";
  const value = Object.hasOwn(labels, key) ? labels[key] : undefined;
  const isInValues = value !== undefined && listAt(expression, "values").includes(value);
  switch (textAt(expression, "operator") ?? "") {
    case "In":
      return isInValues;
    case "NotIn":
      return !isInValues;
    case "Exists":
      return value !== undefined;
    case "DoesNotExist":
      return value === undefined;
    default:
      return false;
  }
}
