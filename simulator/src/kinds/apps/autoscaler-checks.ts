import {
  type JsonObject,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import {
  type FieldError,
  forbidden,
  invalid,
  notSupported,
  required,
} from "../../base/field-error.ts";
import { pathSegment } from "../../base/name-syntax.ts";
import { quantityNanos } from "../model/quantity.ts";
import { enumErrors, itemErrors, objectErrors, requiredErrors } from "../syntax/field-checks.ts";
import { selectorErrors } from "../syntax/selector.ts";

/** Each metric type, with the field that it requires. */
const SOURCES: readonly (readonly [string, string])[] = [
  ["ContainerResource", "containerResource"],
  ["External", "external"],
  ["Object", "object"],
  ["Pods", "pods"],
  ["Resource", "resource"],
];

const WINDOW_MAX = 3600;

const PERIOD_MAX = 1800;

/** @see https://kubernetes.io/docs/tasks/run-application/horizontal-pod-autoscale/ */
export function autoscalerErrors(object: JsonObject): readonly FieldError[] {
  const spec = objectAt(object, "spec") ?? {};
  const behavior = objectAt(spec, "behavior") ?? {};
  return [
    ...countErrors(spec),
    ...referenceErrors(objectAt(spec, "scaleTargetRef") ?? {}, "spec.scaleTargetRef"),
    ...apiVersionErrors(spec),
    ...itemErrors(spec, "spec.metrics", metricErrors),
    ...zeroErrors(spec),
    ...objectErrors(behavior, "spec.behavior.scaleUp", rulesErrors),
    ...objectErrors(behavior, "spec.behavior.scaleDown", rulesErrors),
  ];
}

function countErrors(spec: JsonObject): readonly FieldError[] {
  const min = numberAt(spec, "minReplicas");
  const max = numberAt(spec, "maxReplicas") ?? 0;
  return [
    ...(min !== undefined && min < 1
      ? [invalid("spec.minReplicas", min, "must be greater than or equal to 1")]
      : []),
    ...(max < 1 ? [invalid("spec.maxReplicas", max, "must be greater than 0")] : []),
    ...(min !== undefined && max < min
      ? [invalid("spec.maxReplicas", max, "must be greater than or equal to `minReplicas`")]
      : []),
  ];
}

function referenceErrors(reference: JsonObject, at: string): readonly FieldError[] {
  return ["kind", "name"].flatMap((field) =>
    requiredErrors(reference, `${at}.${field}`, pathSegment),
  );
}

function apiVersionErrors(spec: JsonObject): readonly FieldError[] {
  const version = textAt(spec, "scaleTargetRef", "apiVersion") ?? "";
  const isCore =
    version === "v1" && textAt(spec, "scaleTargetRef", "kind") === "ReplicationController";
  if (version.includes("/") || isCore) return [];
  const field = "spec.scaleTargetRef.apiVersion";
  return [invalid(field, version, "apiVersion must specify API group")];
}

function zeroErrors(spec: JsonObject): readonly FieldError[] {
  if (numberAt(spec, "minReplicas") !== 0) return [];
  const text =
    "must specify at least one Object or External metric to support scaling to zero replicas";
  return [forbidden("spec.metrics", text)];
}

function metricErrors(metric: JsonObject, at: string): readonly FieldError[] {
  const type = textAt(metric, "type") ?? "";
  const field = SOURCES.find(([name]) => name === type)?.[1];
  if (type === "") return [required(`${at}.type`, "must specify a metric source type")];
  if (field === undefined) {
    return [
      notSupported(
        `${at}.type`,
        type,
        SOURCES.map(([name]) => name),
      ),
    ];
  }
  const source = objectAt(metric, field);
  const others = SOURCES.map(([, name]) => name).filter(
    (name) => name !== field && objectAt(metric, name) !== undefined,
  );
  return [
    ...(source === undefined
      ? [required(`${at}.${field}`, "must populate information for the given metric source")]
      : sourceErrors(source, `${at}.${field}`, field)),
    ...others.map((name) =>
      forbidden(`${at}.${name}`, "must populate the given metric source only"),
    ),
  ];
}

function sourceErrors(source: JsonObject, at: string, field: string): readonly FieldError[] {
  const target = objectAt(source, "target") ?? {};
  const targetAt = `${at}.target`;
  const described = objectAt(source, "describedObject") ?? {};
  const isOfResource = field === "resource" || field === "containerResource";
  return [
    ...(field === "object" ? referenceErrors(described, `${at}.describedObject`) : []),
    ...(isOfResource ? resourceNameErrors(source, at, field) : namedErrors(source, at)),
    ...targetErrors(target, targetAt),
    ...(TARGETS.get(field) ?? utilizationErrors)(target, targetAt),
  ];
}

function resourceNameErrors(source: JsonObject, at: string, field: string): readonly FieldError[] {
  const isContainerMissing =
    field === "containerResource" && (textAt(source, "container") ?? "") === "";
  return [
    ...((textAt(source, "name") ?? "") === ""
      ? [required(`${at}.name`, "must specify a resource name")]
      : []),
    ...(isContainerMissing ? [required(`${at}.container`, "must specify a container")] : []),
  ];
}

/** Additional validation of the target, by metric source. */
const TARGETS: ReadonlyMap<string, (target: JsonObject, at: string) => readonly FieldError[]> =
  new Map([
    ["external", externalErrors],
    ["object", objectTargetErrors],
    ["pods", averageErrors],
  ]);

function averageErrors(target: JsonObject, at: string): readonly FieldError[] {
  const isPositive = quantityNanos(textAt(target, "averageValue") ?? "0") > 0n;
  const text = "must specify a positive target averageValue";
  return isPositive ? [] : [required(`${at}.averageValue`, text)];
}

function namedErrors(source: JsonObject, at: string): readonly FieldError[] {
  const name = textAt(source, "metric", "name") ?? "";
  const selector = objectAt(source, "metric", "selector");
  return [
    ...(name === ""
      ? [required(`${at}.metric.name`, "must specify a metric name")]
      : pathSegment(name).map((each) => invalid(`${at}.metric.name`, name, each))),
    ...(selector === undefined ? [] : selectorErrors(selector, `${at}.metric.selector`)),
  ];
}

function targetErrors(target: JsonObject, at: string): readonly FieldError[] {
  const type = textAt(target, "type") ?? "";
  const utilization = numberAt(target, "averageUtilization");
  const isKnown = ["Utilization", "Value", "AverageValue"].includes(type);
  return [
    ...(type === "" ? [required(`${at}.type`, "must specify a metric target type")] : []),
    ...(type !== "" && !isKnown
      ? [invalid(`${at}.type`, type, "must be either Utilization, Value, or AverageValue")]
      : []),
    ...["value", "averageValue"].flatMap((field) => {
      const value = textAt(target, field);
      return value === undefined || quantityNanos(value) > 0n
        ? []
        : [invalid(`${at}.${field}`, value, "must be positive")];
    }),
    ...(utilization !== undefined && utilization < 1
      ? [invalid(`${at}.averageUtilization`, utilization, "must be greater than 0")]
      : []),
  ];
}

function utilizationErrors(target: JsonObject, at: string): readonly FieldError[] {
  const hasShare = numberAt(target, "averageUtilization") !== undefined;
  const hasValue = textAt(target, "averageValue") !== undefined;
  return [
    ...(!hasShare && !hasValue
      ? [
          required(
            `${at}.averageUtilization`,
            "must set either a target raw value or a target utilization",
          ),
        ]
      : []),
    ...(hasShare && hasValue
      ? [
          forbidden(
            `${at}.averageValue`,
            "may not set both a target raw value and a target utilization",
          ),
        ]
      : []),
  ];
}

function objectTargetErrors(target: JsonObject, at: string): readonly FieldError[] {
  const isSet =
    textAt(target, "value") !== undefined || textAt(target, "averageValue") !== undefined;
  return isSet
    ? []
    : [required(`${at}.averageValue`, "must set either a target value or averageValue")];
}

function externalErrors(target: JsonObject, at: string): readonly FieldError[] {
  const hasValue = textAt(target, "value") !== undefined;
  const hasAverage = textAt(target, "averageValue") !== undefined;
  if (hasValue && hasAverage) {
    const text = "may not set both a target value for metric and a per-pod target";
    return [forbidden(`${at}.value`, text)];
  }
  const text = "must set either a target value for metric or a per-pod target";
  return hasValue || hasAverage ? [] : [required(`${at}.averageValue`, text)];
}

function rulesErrors(rules: JsonObject, at: string): readonly FieldError[] {
  const window = numberAt(rules, "stabilizationWindowSeconds") ?? 0;
  const windowAt = `${at}.stabilizationWindowSeconds`;
  return [
    ...(window < 0 ? [invalid(windowAt, window, "must be greater than or equal to zero")] : []),
    ...(window > WINDOW_MAX
      ? [invalid(windowAt, window, `must be less than or equal to ${WINDOW_MAX}`)]
      : []),
    ...enumErrors(rules, `${at}.selectPolicy`, ["Disabled", "Max", "Min"]),
    ...itemErrors(rules, `${at}.policies`, policyErrors),
  ];
}

function policyErrors(policy: JsonObject, at: string): readonly FieldError[] {
  const value = numberAt(policy, "value") ?? 0;
  const period = numberAt(policy, "periodSeconds") ?? 0;
  return [
    ...enumErrors(policy, `${at}.type`, ["Percent", "Pods"]),
    ...(value <= 0 ? [invalid(`${at}.value`, value, "must be greater than zero")] : []),
    ...(period <= 0 ? [invalid(`${at}.periodSeconds`, period, "must be greater than zero")] : []),
    ...(period > PERIOD_MAX
      ? [invalid(`${at}.periodSeconds`, period, `must be less than or equal to ${PERIOD_MAX}`)]
      : []),
  ];
}
