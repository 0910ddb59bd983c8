import { type JsonObject, listAt, objectAt, textAt } from "../../../../src/core/object/json.ts";
import { type Fault, forbidden, invalid, required } from "../../base/fault.ts";
import { labelKeyFaults, labelValueFaults } from "../../base/name-syntax.ts";
import { itemFaults, textFaults } from "./field-checks.ts";

/**
 * @see https://kubernetes.io/docs/concepts/overview/working-with-objects/labels/#label-selectors
 */
export function selectorFaults(selector: JsonObject, at: string): readonly Fault[] {
  return [
    ...labelFaults(objectAt(selector, "matchLabels") ?? {}, `${at}.matchLabels`),
    ...itemFaults(selector, `${at}.matchExpressions`, expressionFaults),
  ];
}

/** Validates labels, or a selector that is a plain map of labels. */
export function labelFaults(labels: JsonObject, at: string): readonly Fault[] {
  return Object.entries(labels).flatMap(([key, written]) => {
    const value = typeof written === "string" ? written : "";
    return [
      ...labelKeyFaults(key).map((detail) => invalid(at, key, detail)),
      ...labelValueFaults(value).map((detail) => invalid(at, value, detail)),
    ];
  });
}

function expressionFaults(expression: JsonObject, at: string): readonly Fault[] {
  const key = textAt(expression, "key") ?? "";
  return [
    ...operatorFaults(expression, at),
    ...labelKeyFaults(key).map((detail) => invalid(`${at}.key`, key, detail)),
    ...textFaults(expression, `${at}.values`, labelValueFaults),
  ];
}

/** Validates that an operator has the values that it needs. */
export function operatorFaults(expression: JsonObject, at: string): readonly Fault[] {
  const operator = textAt(expression, "operator") ?? "";
  const hasValues = listAt(expression, "values").length > 0;
  switch (operator) {
    case "In":
    case "NotIn":
      return hasValues
        ? []
        : [required(`${at}.values`, "must be specified when `operator` is 'In' or 'NotIn'")];
    case "Exists":
    case "DoesNotExist":
      return hasValues
        ? [
            forbidden(
              `${at}.values`,
              "may not be specified when `operator` is 'Exists' or 'DoesNotExist'",
            ),
          ]
        : [];
    default:
      return [invalid(`${at}.operator`, operator, "not a valid selector operator")];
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
  const exact = Object.entries(objectAt(selector, "matchLabels") ?? {});
  return (
    exact.every(([key, value]) => Object.hasOwn(labels, key) && labels[key] === value) &&
    listAt(selector, "matchExpressions").every((each) => holds(objectAt(each) ?? {}, labels))
  );
}

function holds(expression: JsonObject, labels: JsonObject): boolean {
  const key = textAt(expression, "key") ?? "";
  const value = Object.hasOwn(labels, key) ? labels[key] : undefined;
  const isAmong = value !== undefined && listAt(expression, "values").includes(value);
  switch (textAt(expression, "operator") ?? "") {
    case "In":
      return isAmong;
    case "NotIn":
      return !isAmong;
    case "Exists":
      return value !== undefined;
    case "DoesNotExist":
      return value === undefined;
    default:
      return false;
  }
}
