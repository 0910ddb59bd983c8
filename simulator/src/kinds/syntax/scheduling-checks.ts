import {
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import {
  duplicate,
  type FieldError,
  invalid,
  notSupported,
  required,
} from "../../base/field-error.ts";
import { labelKeyErrors, labelValueErrors } from "../../base/name-syntax.ts";
import { enumErrors, itemErrors, objectErrors, optionalStringErrors } from "./field-checks.ts";
import { operatorErrors, selectorErrors } from "./selector.ts";

export const TAINT_EFFECTS = ["NoSchedule", "PreferNoSchedule", "NoExecute"];

const WHEN_UNSATISFIABLE = ["DoNotSchedule", "ScheduleAnyway"];

const EMPTY_KEY_MESSAGE =
  'operator must be Exists when `key` is empty, which means "match all values and all keys"';

const WEIGHT_MAX = 100;

export function affinityErrors(spec: JsonObject, fieldPath: string): readonly FieldError[] {
  const affinity = objectAt(spec, "affinity");
  if (affinity === undefined) return [];
  const path = `${fieldPath}.affinity`;
  return [
    ...nodeAffinityErrors(objectAt(affinity, "nodeAffinity") ?? {}, `${path}.nodeAffinity`),
    ...podAffinityErrors(objectAt(affinity, "podAffinity") ?? {}, `${path}.podAffinity`),
    ...podAffinityErrors(objectAt(affinity, "podAntiAffinity") ?? {}, `${path}.podAntiAffinity`),
  ];
}

/** Validates the node selector of a volume or pod. */
export function nodeSelectorErrors(selector: JsonObject, fieldPath: string): readonly FieldError[] {
  if (listAt(selector, "nodeSelectorTerms").length === 0) {
    return [
      required(`${fieldPath}.nodeSelectorTerms`, "must have at least one node selector term"),
    ];
  }
  return itemErrors(selector, `${fieldPath}.nodeSelectorTerms`, nodeSelectorTermErrors);
}

/** @see https://kubernetes.io/docs/concepts/scheduling-eviction/taint-and-toleration/ */
export function tolerationErrors(spec: JsonObject, fieldPath: string): readonly FieldError[] {
  return itemErrors(spec, `${fieldPath}.tolerations`, (toleration, path) => {
    const key = textAt(toleration, "key") ?? "";
    const operator = textAt(toleration, "operator") ?? "";
    const effect = textAt(toleration, "effect") ?? "";
    const hasTolerationSeconds = numberAt(toleration, "tolerationSeconds") !== undefined;
    return [
      ...optionalStringErrors(toleration, `${path}.key`, labelKeyErrors),
      ...(key === "" && operator !== "Exists"
        ? [invalid(`${path}.operator`, operator, EMPTY_KEY_MESSAGE)]
        : []),
      ...(hasTolerationSeconds && effect !== "NoExecute"
        ? [
            invalid(
              `${path}.effect`,
              effect,
              "effect must be 'NoExecute' when `tolerationSeconds` is set",
            ),
          ]
        : []),
      ...tolerationOperatorErrors(toleration, path),
      ...(effect === "" ? [] : enumErrors(toleration, `${path}.effect`, TAINT_EFFECTS)),
    ];
  });
}

/** @see https://kubernetes.io/docs/concepts/scheduling-eviction/topology-spread-constraints/ */
export function topologySpreadErrors(spec: JsonObject, fieldPath: string): readonly FieldError[] {
  const seenPairs: string[] = [];
  const pairs = listAt(spec, "topologySpreadConstraints").map(
    (each) => `{${textAt(each, "topologyKey") ?? ""}, ${textAt(each, "whenUnsatisfiable") ?? ""}}`,
  );
  return itemErrors(spec, `${fieldPath}.topologySpreadConstraints`, (constraint, path, index) => {
    const key = textAt(constraint, "topologyKey") ?? "";
    const minDomains = numberAt(constraint, "minDomains");
    const pair = pairs[index] ?? "";
    const isFirstOfDuplicates = pairs.slice(index + 1).includes(pair) && !seenPairs.includes(pair);
    seenPairs.push(pair);
    return [
      ...positiveErrors(constraint["maxSkew"] ?? 0, `${path}.maxSkew`),
      ...(key === "" ? [required(`${path}.topologyKey`, "can not be empty")] : []),
      ...enumErrors(constraint, `${path}.whenUnsatisfiable`, WHEN_UNSATISFIABLE),
      ...(isFirstOfDuplicates ? [duplicate(`${path}.{topologyKey, whenUnsatisfiable}`, pair)] : []),
      ...(minDomains === undefined ? [] : positiveErrors(minDomains, `${path}.minDomains`)),
      ...objectErrors(constraint, `${path}.labelSelector`, selectorErrors),
    ];
  });
}

function positiveErrors(value: JsonObject[string], fieldPath: string): readonly FieldError[] {
  return typeof value === "number" && value > 0
    ? []
    : [invalid(fieldPath, value, "must be greater than zero")];
}

function tolerationOperatorErrors(
  toleration: JsonObject,
  fieldPath: string,
): readonly FieldError[] {
  const operator = textAt(toleration, "operator") ?? "";
  const value = textAt(toleration, "value") ?? "";
  const field = `${fieldPath}.operator`;
  switch (operator) {
    case "Equal":
    case "":
      return labelValueErrors(value).map((detail) => invalid(field, value, detail));
    case "Exists":
      return value === ""
        ? []
        : [invalid(field, value, "value must be empty when `operator` is 'Exists'")];
    default:
      return [notSupported(field, operator, ["Equal", "Exists"])];
  }
}

function nodeAffinityErrors(affinity: JsonObject, fieldPath: string): readonly FieldError[] {
  const field = "requiredDuringSchedulingIgnoredDuringExecution";
  const requiredSelector = objectAt(affinity, field);
  return [
    ...(requiredSelector === undefined
      ? []
      : nodeSelectorErrors(requiredSelector, `${fieldPath}.${field}`)),
    ...itemErrors(
      affinity,
      `${fieldPath}.preferredDuringSchedulingIgnoredDuringExecution`,
      (term, path) => [
        ...weightErrors(term, path),
        ...nodeSelectorTermErrors(objectAt(term, "preference") ?? {}, `${path}.preference`),
      ],
    ),
  ];
}

function nodeSelectorTermErrors(term: JsonObject, fieldPath: string): readonly FieldError[] {
  return itemErrors(term, `${fieldPath}.matchExpressions`, (expression, path) => {
    const key = textAt(expression, "key") ?? "";
    return [
      ...nodeOperatorErrors(expression, path),
      ...labelKeyErrors(key).map((detail) => invalid(`${path}.key`, key, detail)),
    ];
  });
}

function nodeOperatorErrors(expression: JsonObject, fieldPath: string): readonly FieldError[] {
  const operator = textAt(expression, "operator");
  if (operator !== "Gt" && operator !== "Lt") return operatorErrors(expression, fieldPath);
  const detail = "must be specified single value when `operator` is 'Lt' or 'Gt'";
  return listAt(expression, "values").length === 1 ? [] : [required(`${fieldPath}.values`, detail)];
}

function podAffinityErrors(affinity: JsonObject, fieldPath: string): readonly FieldError[] {
  return [
    ...itemErrors(
      affinity,
      `${fieldPath}.requiredDuringSchedulingIgnoredDuringExecution`,
      podTermErrors,
    ),
    ...itemErrors(
      affinity,
      `${fieldPath}.preferredDuringSchedulingIgnoredDuringExecution`,
      (term, path) => [
        ...weightErrors(term, path),
        ...podTermErrors(objectAt(term, "podAffinityTerm") ?? {}, `${path}.podAffinityTerm`),
      ],
    ),
  ];
}

function podTermErrors(term: JsonObject, fieldPath: string): readonly FieldError[] {
  const key = textAt(term, "topologyKey") ?? "";
  return [
    ...objectErrors(term, `${fieldPath}.labelSelector`, selectorErrors),
    ...objectErrors(term, `${fieldPath}.namespaceSelector`, selectorErrors),
    ...(key === "" ? [required(`${fieldPath}.topologyKey`, "can not be empty")] : []),
    ...labelKeyErrors(key).map((detail) => invalid(`${fieldPath}.topologyKey`, key, detail)),
  ];
}

function weightErrors(term: JsonObject, fieldPath: string): readonly FieldError[] {
  const weight = numberAt(term, "weight") ?? 0;
  return weight >= 1 && weight <= WEIGHT_MAX
    ? []
    : [invalid(`${fieldPath}.weight`, weight, "must be in the range 1-100")];
}
