import {
  type JsonObject,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import {
  duplicate,
  type FieldError,
  forbidden,
  invalid,
  required,
} from "../../base/field-error.ts";
import { cidrErrors, labelKeyErrors } from "../../base/name-syntax.ts";
import { quantityNanos } from "../model/quantity.ts";
import {
  enumErrors,
  intOrPercentErrors,
  itemErrors,
  negativeErrors,
  objectErrors,
  over100PercentErrors,
  stringListErrors,
} from "../syntax/field-checks.ts";
import { TAINT_EFFECTS } from "../syntax/scheduling-checks.ts";
import { selectorErrors } from "../syntax/selector.ts";

const LIMIT_TYPES = ["Pod", "Container", "PersistentVolumeClaim"];

const GROUP_PRIORITY_MAX = 20_000;

const VERSION_PRIORITY_MAX = 1000;

/** @see https://kubernetes.io/docs/tasks/run-application/configure-pdb/ */
export function disruptionBudgetErrors(object: JsonObject): readonly FieldError[] {
  const spec = objectAt(object, "spec") ?? {};
  const { minAvailable, maxUnavailable } = spec;
  // The Go struct that the real server prints in its error.
  const goSpec = {
    MinAvailable: minAvailable ?? null,
    Selector: spec["selector"] ?? null,
    MaxUnavailable: maxUnavailable ?? null,
    UnhealthyPodEvictionPolicy: spec["unhealthyPodEvictionPolicy"] ?? null,
  };
  return [
    ...(minAvailable !== undefined && maxUnavailable !== undefined
      ? [invalid("spec", goSpec, "minAvailable and maxUnavailable cannot be both set")]
      : []),
    ...["minAvailable", "maxUnavailable"].flatMap((field) => {
      const intOrPercent = spec[field];
      if (intOrPercent === undefined) return [];
      return [
        ...intOrPercentErrors(`spec.${field}`, intOrPercent),
        ...over100PercentErrors(`spec.${field}`, intOrPercent),
      ];
    }),
    ...enumErrors(spec, "spec.unhealthyPodEvictionPolicy", ["AlwaysAllow", "IfHealthyBudget"]),
    ...objectErrors(spec, "spec.selector", selectorErrors),
  ];
}

export function leaseErrors(object: JsonObject): readonly FieldError[] {
  const spec = objectAt(object, "spec") ?? {};
  const seconds = numberAt(spec, "leaseDurationSeconds");
  return [
    ...(seconds !== undefined && seconds <= 0
      ? [invalid("spec.leaseDurationSeconds", seconds, "must be greater than 0")]
      : []),
    ...negativeErrors(spec, "spec.leaseTransitions"),
  ];
}

export function controllerRevisionErrors(object: JsonObject): readonly FieldError[] {
  const data = object["data"];
  return [
    ...(data === undefined || data === null ? [required("data", "data is mandatory")] : []),
    ...negativeErrors(object, "revision"),
  ];
}

/** @see https://kubernetes.io/docs/concepts/policy/limit-range/ */
export function limitRangeErrors(object: JsonObject): readonly FieldError[] {
  const seenTypes = new Set<string>();
  return itemErrors(objectAt(object, "spec") ?? {}, "spec.limits", (item, path) => {
    const type = textAt(item, "type") ?? "";
    const isDuplicate = seenTypes.has(type);
    seenTypes.add(type);
    return [
      ...limitTypeErrors(type, `${path}.type`),
      ...(isDuplicate ? [duplicate(`${path}.type`, type)] : []),
      ...(type === "Pod" ? podLimitErrors(item, path) : []),
      ...(type === "PersistentVolumeClaim" ? claimLimitErrors(item, path) : []),
    ];
  });
}

export function resourceQuotaErrors(object: JsonObject): readonly FieldError[] {
  const hard = objectAt(object, "spec", "hard") ?? {};
  return Object.keys(hard)
    .toSorted()
    .flatMap((name) => {
      const amount = textAt(hard, name) ?? "0";
      const fieldPath = `spec.hard[${name}]`;
      return quantityNanos(amount) < 0n
        ? [invalid(fieldPath, amount, "must be greater than or equal to 0")]
        : [];
    });
}

export function nodeErrors(object: JsonObject): readonly FieldError[] {
  const seenTaints = new Set<string>();
  const spec = objectAt(object, "spec") ?? {};
  return [
    // `itemErrors` reads the field named by the path's last segment, so this validates `spec.taints`.
    // The real server reports those errors under `metadata.taints`.
    ...itemErrors(spec, "metadata.taints", (taint, path) => {
      const key = textAt(taint, "key") ?? "";
      const effect = textAt(taint, "effect") ?? "";
      const isDuplicate = seenTaints.has(`${key} ${effect}`);
      seenTaints.add(`${key} ${effect}`);
      return [
        ...labelKeyErrors(key).map((each) => invalid(`${path}.key`, key, each)),
        ...(effect === ""
          ? [required(`${path}.effect`)]
          : enumErrors(taint, `${path}.effect`, TAINT_EFFECTS)),
        ...(isDuplicate ? [duplicateTaint(taint, path)] : []),
      ];
    }),
    ...stringListErrors(spec, "spec.podCIDRs", cidrErrors),
  ];
}

/** An Event must be in the namespace of its involved object. */
export function eventErrors(object: JsonObject): readonly FieldError[] {
  const namespace = textAt(object, "metadata", "namespace") ?? "";
  const involvedNamespace = textAt(object, "involvedObject", "namespace") ?? "";
  const isAboutClusterScopedObject = involvedNamespace === "" && namespace === "default";
  return involvedNamespace === namespace || isAboutClusterScopedObject
    ? []
    : [invalid("involvedObject.namespace", involvedNamespace, "does not match event.namespace")];
}

export function apiServiceErrors(object: JsonObject): readonly FieldError[] {
  const spec = objectAt(object, "spec") ?? {};
  const name = textAt(object, "metadata", "name") ?? "";
  const expectedName = `${textAt(spec, "version") ?? ""}.${textAt(spec, "group") ?? ""}`;
  return [
    ...(name === expectedName
      ? []
      : [
          invalid(
            "metadata.name",
            name,
            `must be \`spec.version+"."+spec.group\`: ${JSON.stringify(expectedName)}`,
          ),
        ]),
    ...priorityErrors(spec, "groupPriorityMinimum", GROUP_PRIORITY_MAX),
    ...priorityErrors(spec, "versionPriority", VERSION_PRIORITY_MAX),
  ];
}

function duplicateTaint(taint: JsonObject, fieldPath: string): FieldError {
  // The Go struct that the real server prints in its error.
  const goTaint = {
    Key: taint["key"] ?? "",
    Value: taint["value"] ?? "",
    Effect: taint["effect"] ?? "",
    TimeAdded: null,
  };
  return {
    ...duplicate(fieldPath, goTaint),
    detail: "taints must be unique by key and effect pair",
  };
}

function limitTypeErrors(type: string, fieldPath: string): readonly FieldError[] {
  const errors = labelKeyErrors(type).map((each) => invalid(fieldPath, type, each));
  if (errors.length > 0 || type.includes("/") || LIMIT_TYPES.includes(type)) return errors;
  return [invalid(fieldPath, type, "must be a standard limit type or fully qualified")];
}

function podLimitErrors(item: JsonObject, fieldPath: string): readonly FieldError[] {
  return ["default", "defaultRequest"]
    .filter((field) => Object.keys(objectAt(item, field) ?? {}).length > 0)
    .map((field) =>
      forbidden(`${fieldPath}.${field}`, "may not be specified when `type` is 'Pod'"),
    );
}

function claimLimitErrors(item: JsonObject, fieldPath: string): readonly FieldError[] {
  const hasStorage = ["min", "max"].some((bound) => textAt(item, bound, "storage") !== undefined);
  if (hasStorage) return [];
  const detail = "either minimum or maximum storage value is required, but neither was provided";
  return [required(`${fieldPath}.limits`, detail)];
}

function priorityErrors(spec: JsonObject, field: string, max: number): readonly FieldError[] {
  const value = numberAt(spec, field) ?? 0;
  return value > 0 && value <= max
    ? []
    : [invalid(`spec.${field}`, value, `must be positive and less than ${max}`)];
}

const POD_SECURITY_PREFIX = "pod-security.kubernetes.io/";
const POD_SECURITY_LEVELS = ["privileged", "baseline", "restricted"];
const POD_SECURITY_VERSION = /^(latest|v1\.\d+)$/;

/**
 * Validates a namespace's Pod Security labels. The standards themselves are not enforced.
 *
 * @see https://kubernetes.io/docs/concepts/security/pod-security-admission/
 */
export function namespaceErrors(object: JsonObject): readonly FieldError[] {
  const labels = objectAt(object, "metadata", "labels") ?? {};
  return ["enforce", "audit", "warn"].flatMap((mode) => [
    ...labelValueErrors(labels, `${POD_SECURITY_PREFIX}${mode}`, {
      isValid: (level) => POD_SECURITY_LEVELS.includes(level),
      detail: `must be one of ${POD_SECURITY_LEVELS.join(", ")}`,
    }),
    ...labelValueErrors(labels, `${POD_SECURITY_PREFIX}${mode}-version`, {
      isValid: (version) => POD_SECURITY_VERSION.test(version),
      detail: 'must be "latest" or "v1.x"',
    }),
  ]);
}

function labelValueErrors(
  labels: JsonObject,
  key: string,
  rule: { readonly isValid: (value: string) => boolean; readonly detail: string },
): readonly FieldError[] {
  const value = labels[key];
  if (typeof value !== "string" || rule.isValid(value)) return [];
  return [invalid(`metadata.labels[${key}]`, value, rule.detail)];
}
