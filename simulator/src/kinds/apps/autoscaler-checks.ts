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
import { pathSegmentErrors } from "../../base/name-syntax.ts";
import { quantityNanos } from "../model/quantity.ts";
import {
  enumErrors,
  itemErrors,
  objectErrors,
  requiredStringErrors,
} from "../syntax/field-checks.ts";
import { selectorErrors } from "../syntax/selector.ts";

/** Pairs of a metric's `type` and the source field that this type requires. */
const METRIC_SOURCES: readonly (readonly [string, string])[] = [
  ["ContainerResource", "containerResource"],
  ["External", "external"],
  ["Object", "object"],
  ["Pods", "pods"],
  ["Resource", "resource"],
];

const STABILIZATION_SECONDS_MAX = 3600;

const PERIOD_SECONDS_MAX = 1800;

/** @see https://kubernetes.io/docs/tasks/run-application/horizontal-pod-autoscale/ */
export function autoscalerErrors(object: JsonObject): readonly FieldError[] {
  const spec = objectAt(object, "spec") ?? {};
  const behavior = objectAt(spec, "behavior") ?? {};
  return [
    ...replicaBoundsErrors(spec),
    ...referenceErrors(objectAt(spec, "scaleTargetRef") ?? {}, "spec.scaleTargetRef"),
    ...apiVersionErrors(spec),
    ...itemErrors(spec, "spec.metrics", metricErrors),
    ...scaleToZeroErrors(spec),
    ...objectErrors(behavior, "spec.behavior.scaleUp", scalingRulesErrors),
    ...objectErrors(behavior, "spec.behavior.scaleDown", scalingRulesErrors),
  ];
}

function replicaBoundsErrors(spec: JsonObject): readonly FieldError[] {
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

function referenceErrors(reference: JsonObject, fieldPath: string): readonly FieldError[] {
  return ["kind", "name"].flatMap((field) =>
    requiredStringErrors(reference, `${fieldPath}.${field}`, pathSegmentErrors),
  );
}

function apiVersionErrors(spec: JsonObject): readonly FieldError[] {
  const version = textAt(spec, "scaleTargetRef", "apiVersion") ?? "";
  const isCoreReplicationController =
    version === "v1" && textAt(spec, "scaleTargetRef", "kind") === "ReplicationController";
  if (version.includes("/") || isCoreReplicationController) return [];
  const field = "spec.scaleTargetRef.apiVersion";
  return [invalid(field, version, "apiVersion must specify API group")];
}

function scaleToZeroErrors(spec: JsonObject): readonly FieldError[] {
  if (numberAt(spec, "minReplicas") !== 0) return [];
  const detail =
    "must specify at least one Object or External metric to support scaling to zero replicas";
  return [forbidden("spec.metrics", detail)];
}

function metricErrors(metric: JsonObject, fieldPath: string): readonly FieldError[] {
  const type = textAt(metric, "type") ?? "";
  const sourceField = METRIC_SOURCES.find(([name]) => name === type)?.[1];
  if (type === "") return [required(`${fieldPath}.type`, "must specify a metric source type")];
  if (sourceField === undefined) {
    return [
      notSupported(
        `${fieldPath}.type`,
        type,
        METRIC_SOURCES.map(([name]) => name),
      ),
    ];
  }
  const source = objectAt(metric, sourceField);
  const otherSources = METRIC_SOURCES.map(([, name]) => name).filter(
    (name) => name !== sourceField && objectAt(metric, name) !== undefined,
  );
  return [
    ...(source === undefined
      ? [
          required(
            `${fieldPath}.${sourceField}`,
            "must populate information for the given metric source",
          ),
        ]
      : sourceErrors(source, `${fieldPath}.${sourceField}`, sourceField)),
    ...otherSources.map((name) =>
      forbidden(`${fieldPath}.${name}`, "must populate the given metric source only"),
    ),
  ];
}

function sourceErrors(
  source: JsonObject,
  fieldPath: string,
  sourceField: string,
): readonly FieldError[] {
  const target = objectAt(source, "target") ?? {};
  const targetPath = `${fieldPath}.target`;
  const describedObject = objectAt(source, "describedObject") ?? {};
  const isResourceMetric = sourceField === "resource" || sourceField === "containerResource";
  return [
    ...(sourceField === "object"
      ? referenceErrors(describedObject, `${fieldPath}.describedObject`)
      : []),
    ...(isResourceMetric
      ? resourceNameErrors(source, fieldPath, sourceField)
      : metricIdentifierErrors(source, fieldPath)),
    ...targetErrors(target, targetPath),
    ...(TARGET_CHECKS.get(sourceField) ?? utilizationErrors)(target, targetPath),
  ];
}

function resourceNameErrors(
  source: JsonObject,
  fieldPath: string,
  sourceField: string,
): readonly FieldError[] {
  const isContainerMissing =
    sourceField === "containerResource" && (textAt(source, "container") ?? "") === "";
  return [
    ...((textAt(source, "name") ?? "") === ""
      ? [required(`${fieldPath}.name`, "must specify a resource name")]
      : []),
    ...(isContainerMissing ? [required(`${fieldPath}.container`, "must specify a container")] : []),
  ];
}

/**
 * Extra validation of a metric's `target`, by the metric's source field. Resource metrics use
 * `utilizationErrors`.
 */
const TARGET_CHECKS: ReadonlyMap<
  string,
  (target: JsonObject, fieldPath: string) => readonly FieldError[]
> = new Map([
  ["external", externalTargetErrors],
  ["object", objectTargetErrors],
  ["pods", podsTargetErrors],
]);

function podsTargetErrors(target: JsonObject, fieldPath: string): readonly FieldError[] {
  const isPositive = quantityNanos(textAt(target, "averageValue") ?? "0") > 0n;
  const detail = "must specify a positive target averageValue";
  return isPositive ? [] : [required(`${fieldPath}.averageValue`, detail)];
}

function metricIdentifierErrors(source: JsonObject, fieldPath: string): readonly FieldError[] {
  const name = textAt(source, "metric", "name") ?? "";
  const selector = objectAt(source, "metric", "selector");
  return [
    ...(name === ""
      ? [required(`${fieldPath}.metric.name`, "must specify a metric name")]
      : pathSegmentErrors(name).map((each) => invalid(`${fieldPath}.metric.name`, name, each))),
    ...(selector === undefined ? [] : selectorErrors(selector, `${fieldPath}.metric.selector`)),
  ];
}

function targetErrors(target: JsonObject, fieldPath: string): readonly FieldError[] {
  const type = textAt(target, "type") ?? "";
  const utilization = numberAt(target, "averageUtilization");
  const isKnownType = ["Utilization", "Value", "AverageValue"].includes(type);
  return [
    ...(type === "" ? [required(`${fieldPath}.type`, "must specify a metric target type")] : []),
    ...(type !== "" && !isKnownType
      ? [invalid(`${fieldPath}.type`, type, "must be either Utilization, Value, or AverageValue")]
      : []),
    ...["value", "averageValue"].flatMap((field) => {
      const value = textAt(target, field);
      return value === undefined || quantityNanos(value) > 0n
        ? []
        : [invalid(`${fieldPath}.${field}`, value, "must be positive")];
    }),
    ...(utilization !== undefined && utilization < 1
      ? [invalid(`${fieldPath}.averageUtilization`, utilization, "must be greater than 0")]
      : []),
  ];
}

function utilizationErrors(target: JsonObject, fieldPath: string): readonly FieldError[] {
  const hasUtilization = numberAt(target, "averageUtilization") !== undefined;
  const hasValue = textAt(target, "averageValue") !== undefined;
  return [
    ...(!hasUtilization && !hasValue
      ? [
          required(
            `${fieldPath}.averageUtilization`,
            "must set either a target raw value or a target utilization",
          ),
        ]
      : []),
    ...(hasUtilization && hasValue
      ? [
          forbidden(
            `${fieldPath}.averageValue`,
            "may not set both a target raw value and a target utilization",
          ),
        ]
      : []),
  ];
}

function objectTargetErrors(target: JsonObject, fieldPath: string): readonly FieldError[] {
  const hasTargetValue =
    textAt(target, "value") !== undefined || textAt(target, "averageValue") !== undefined;
  return hasTargetValue
    ? []
    : [required(`${fieldPath}.averageValue`, "must set either a target value or averageValue")];
}

function externalTargetErrors(target: JsonObject, fieldPath: string): readonly FieldError[] {
  const hasValue = textAt(target, "value") !== undefined;
  const hasAverage = textAt(target, "averageValue") !== undefined;
  if (hasValue && hasAverage) {
    const detail = "may not set both a target value for metric and a per-pod target";
    return [forbidden(`${fieldPath}.value`, detail)];
  }
  const missingTargetMessage = "must set either a target value for metric or a per-pod target";
  return hasValue || hasAverage
    ? []
    : [required(`${fieldPath}.averageValue`, missingTargetMessage)];
}

function scalingRulesErrors(rules: JsonObject, fieldPath: string): readonly FieldError[] {
  const windowSeconds = numberAt(rules, "stabilizationWindowSeconds") ?? 0;
  const windowPath = `${fieldPath}.stabilizationWindowSeconds`;
  return [
    ...(windowSeconds < 0
      ? [invalid(windowPath, windowSeconds, "must be greater than or equal to zero")]
      : []),
    ...(windowSeconds > STABILIZATION_SECONDS_MAX
      ? [
          invalid(
            windowPath,
            windowSeconds,
            `must be less than or equal to ${STABILIZATION_SECONDS_MAX}`,
          ),
        ]
      : []),
    ...enumErrors(rules, `${fieldPath}.selectPolicy`, ["Disabled", "Max", "Min"]),
    ...itemErrors(rules, `${fieldPath}.policies`, policyErrors),
  ];
}

function policyErrors(policy: JsonObject, fieldPath: string): readonly FieldError[] {
  const value = numberAt(policy, "value") ?? 0;
  const period = numberAt(policy, "periodSeconds") ?? 0;
  return [
    ...enumErrors(policy, `${fieldPath}.type`, ["Percent", "Pods"]),
    ...(value <= 0 ? [invalid(`${fieldPath}.value`, value, "must be greater than zero")] : []),
    ...(period <= 0
      ? [invalid(`${fieldPath}.periodSeconds`, period, "must be greater than zero")]
      : []),
    ...(period > PERIOD_SECONDS_MAX
      ? [
          invalid(
            `${fieldPath}.periodSeconds`,
            period,
            `must be less than or equal to ${PERIOD_SECONDS_MAX}`,
          ),
        ]
      : []),
  ];
}
