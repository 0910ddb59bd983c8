import {
  type JsonObject,
  listAt,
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
import { dnsLabelErrors } from "../../base/name-syntax.ts";
import {
  longRunningPodErrors,
  selectorMismatchErrors,
  templateErrors,
  templateMetadataErrors,
} from "../pods/pod-spec-checks.ts";
import { claimSpecErrors } from "../storage/storage-checks.ts";
import {
  enumErrors,
  intOrPercentErrors,
  isZeroOrInvalid,
  itemErrors,
  negativeErrors,
  optionalStringErrors,
  over100PercentErrors,
} from "../syntax/field-checks.ts";
import { selectorErrors } from "../syntax/selector.ts";

const TEMPLATE_PATH = "spec.template";

export function deploymentErrors(object: JsonObject): readonly FieldError[] {
  const spec = objectAt(object, "spec") ?? {};
  return [
    ...negativeErrors(spec, "spec.replicas"),
    ...selectorAndTemplateErrors(spec),
    ...deploymentStrategyErrors(objectAt(spec, "strategy") ?? {}, "spec.strategy"),
    ...negativeErrors(spec, "spec.minReadySeconds"),
    ...negativeErrors(spec, "spec.revisionHistoryLimit"),
    ...negativeErrors(spec, "spec.progressDeadlineSeconds"),
    ...progressDeadlineErrors(spec),
  ];
}

export function replicaSetErrors(object: JsonObject): readonly FieldError[] {
  const spec = objectAt(object, "spec") ?? {};
  return [
    ...negativeErrors(spec, "spec.replicas"),
    ...negativeErrors(spec, "spec.minReadySeconds"),
    ...selectorAndTemplateErrors(spec),
  ];
}

export function daemonSetErrors(object: JsonObject): readonly FieldError[] {
  const spec = objectAt(object, "spec") ?? {};
  const template = objectAt(spec, "template") ?? {};
  const selector = objectAt(spec, "selector");
  const selectorSyntaxErrors = selectorErrors(selector ?? {}, "spec.selector");
  return [
    ...selectorSyntaxErrors,
    ...(selectorSyntaxErrors.length > 0
      ? []
      : selectorMismatchErrors(selector, template, TEMPLATE_PATH)),
    ...emptySelectorErrors(selector, "daemonset"),
    ...templateErrors(template, TEMPLATE_PATH),
    ...longRunningPodErrors(template, TEMPLATE_PATH, "DaemonSet"),
    ...negativeErrors(spec, "spec.minReadySeconds"),
    ...daemonStrategyErrors(objectAt(spec, "updateStrategy") ?? {}, "spec.updateStrategy"),
    ...negativeErrors(spec, "spec.revisionHistoryLimit"),
  ];
}

export function statefulSetErrors(object: JsonObject): readonly FieldError[] {
  const spec = objectAt(object, "spec") ?? {};
  const policy = textAt(spec, "podManagementPolicy") ?? "";
  const retention = objectAt(spec, "persistentVolumeClaimRetentionPolicy") ?? {};
  const retentionPath = "spec.persistentVolumeClaimRetentionPolicy";
  return [
    ...(policy === "OrderedReady" || policy === "Parallel"
      ? []
      : [invalid("spec.podManagementPolicy", policy, "must be 'OrderedReady' or 'Parallel'")]),
    ...statefulStrategyErrors(objectAt(spec, "updateStrategy") ?? {}, "spec.updateStrategy"),
    ...enumErrors(retention, `${retentionPath}.whenDeleted`, ["Retain", "Delete"]),
    ...enumErrors(retention, `${retentionPath}.whenScaled`, ["Retain", "Delete"]),
    ...negativeErrors(spec, "spec.replicas"),
    ...negativeErrors(spec, "spec.minReadySeconds"),
    ...negativeErrors(objectAt(spec, "ordinals") ?? {}, "spec.ordinals.start"),
    ...optionalStringErrors(spec, "spec.serviceName", dnsLabelErrors),
    ...statefulTemplateErrors(spec),
  ];
}

/** Validates `volumeClaimTemplates`. It runs only on create, because they are immutable. */
export function claimTemplateErrors(object: JsonObject): readonly FieldError[] {
  return itemErrors(objectAt(object, "spec") ?? {}, "spec.volumeClaimTemplates", (claim, path) =>
    claimSpecErrors(objectAt(claim, "spec") ?? {}, `${path}.spec`),
  );
}

export function replicationControllerErrors(object: JsonObject): readonly FieldError[] {
  const spec = objectAt(object, "spec") ?? {};
  const selector = objectAt(spec, "selector") ?? {};
  const template = objectAt(spec, "template");
  const hasSelector = Object.keys(selector).length > 0;
  return [
    ...negativeErrors(spec, "spec.minReadySeconds"),
    ...(hasSelector ? [] : [required("spec.selector")]),
    ...negativeErrors(spec, "spec.replicas"),
    ...(template === undefined
      ? [required(TEMPLATE_PATH)]
      : [
          ...(hasSelector
            ? selectorMismatchErrors({ matchLabels: selector }, template, TEMPLATE_PATH)
            : []),
          ...templateErrors(template, TEMPLATE_PATH),
          ...longRunningPodErrors(template, TEMPLATE_PATH, "ReplicationController"),
        ]),
  ];
}

/**
 * Validates the selector and the template of a Deployment or ReplicaSet, and that they match. The
 * messages are the same for both kinds, as on the real server.
 */
function selectorAndTemplateErrors(spec: JsonObject): readonly FieldError[] {
  const selector = objectAt(spec, "selector");
  const template = objectAt(spec, "template") ?? {};
  const selectorSyntaxErrors = selectorErrors(selector ?? {}, "spec.selector");
  return [
    ...(selector === undefined ? [required("spec.selector")] : selectorSyntaxErrors),
    ...emptySelectorErrors(selector, "deployment"),
    ...(selectorSyntaxErrors.length > 0
      ? [invalid("spec.selector", selector ?? null, "invalid label selector")]
      : [
          ...selectorMismatchErrors(selector, template, TEMPLATE_PATH),
          ...templateErrors(template, TEMPLATE_PATH),
          ...longRunningPodErrors(template, TEMPLATE_PATH, "ReplicaSet"),
        ]),
  ];
}

function statefulTemplateErrors(spec: JsonObject): readonly FieldError[] {
  const selector = objectAt(spec, "selector");
  const template = withClaimVolumes(spec);
  const selectorSyntaxErrors = selectorErrors(selector ?? {}, "spec.selector");
  return [
    ...(selector === undefined ? [required("spec.selector")] : selectorSyntaxErrors),
    ...emptySelectorErrors(selector, "statefulset"),
    ...(selectorSyntaxErrors.length > 0
      ? [invalid("spec.selector", selector ?? null, "")]
      : [
          ...selectorMismatchErrors(selector, template, TEMPLATE_PATH),
          ...templateErrors(template, TEMPLATE_PATH),
        ]),
    // The real server validates the labels twice, and reports their errors twice.
    ...templateMetadataErrors(template, TEMPLATE_PATH),
    ...longRunningPodErrors(template, TEMPLATE_PATH, "StatefulSet"),
  ];
}

function emptySelectorErrors(
  selector: JsonObject | undefined,
  kind: string,
): readonly FieldError[] {
  const isEmpty = selector !== undefined && Object.keys(selector).length === 0;
  return isEmpty
    ? [invalid("spec.selector", selector, `empty selector is invalid for ${kind}`)]
    : [];
}

function progressDeadlineErrors(spec: JsonObject): readonly FieldError[] {
  const deadline = spec["progressDeadlineSeconds"];
  const minReadySeconds = spec["minReadySeconds"] ?? 0;
  if (
    typeof deadline !== "number" ||
    typeof minReadySeconds !== "number" ||
    deadline > minReadySeconds
  ) {
    return [];
  }
  return [
    invalid("spec.progressDeadlineSeconds", deadline, "must be greater than minReadySeconds"),
  ];
}

/** A StatefulSet's pod template, with a volume added for each claim template. */
function withClaimVolumes(spec: JsonObject): JsonObject {
  const template = objectAt(spec, "template") ?? {};
  const claimVolumes = listAt(spec, "volumeClaimTemplates").map((each) => {
    const name = textAt(each, "metadata", "name") ?? "";
    // The placeholder `x` keeps an unnamed claim template from also causing an error about an empty
    // `claimName`.
    return { name, persistentVolumeClaim: { claimName: name || "x" } };
  });
  if (claimVolumes.length === 0) return template;
  const names = new Set(claimVolumes.map((each) => each.name));
  const otherVolumes = listAt(template, "spec", "volumes").filter(
    (each) => !names.has(textAt(each, "name") ?? ""),
  );
  return {
    ...template,
    spec: { ...objectAt(template, "spec"), volumes: [...claimVolumes, ...otherVolumes] },
  };
}

/** @see https://kubernetes.io/docs/concepts/workloads/controllers/deployment/#strategy */
function deploymentStrategyErrors(strategy: JsonObject, fieldPath: string): readonly FieldError[] {
  const rollingUpdate = objectAt(strategy, "rollingUpdate");
  const path = `${fieldPath}.rollingUpdate`;
  switch (textAt(strategy, "type") ?? "") {
    case "Recreate":
      return rollingUpdate === undefined
        ? []
        : [forbidden(path, "may not be specified when strategy `type` is 'Recreate'")];
    case "RollingUpdate":
      return rollingUpdate === undefined
        ? [required(path, "this should be defaulted and never be nil")]
        : deploymentRollingErrors(rollingUpdate, path);
    default:
      return [notSupported(fieldPath, goStrategy(strategy), ["Recreate", "RollingUpdate"])];
  }
}

function deploymentRollingErrors(
  rollingUpdate: JsonObject,
  fieldPath: string,
): readonly FieldError[] {
  const maxUnavailable = rollingUpdate["maxUnavailable"] ?? 0;
  const maxSurge = rollingUpdate["maxSurge"] ?? 0;
  return [
    ...intOrPercentErrors(`${fieldPath}.maxUnavailable`, maxUnavailable),
    ...intOrPercentErrors(`${fieldPath}.maxSurge`, maxSurge),
    ...(isZeroOrInvalid(maxUnavailable) && isZeroOrInvalid(maxSurge)
      ? [
          invalid(
            `${fieldPath}.maxUnavailable`,
            maxUnavailable,
            "may not be 0 when `maxSurge` is 0",
          ),
        ]
      : []),
    ...over100PercentErrors(`${fieldPath}.maxUnavailable`, maxUnavailable),
  ];
}

function daemonStrategyErrors(strategy: JsonObject, fieldPath: string): readonly FieldError[] {
  const rollingUpdate = objectAt(strategy, "rollingUpdate");
  switch (textAt(strategy, "type") ?? "") {
    case "OnDelete":
      return [];
    case "RollingUpdate":
      return rollingUpdate === undefined
        ? [required(`${fieldPath}.rollingUpdate`)]
        : daemonRollingErrors(rollingUpdate, `${fieldPath}.rollingUpdate`);
    default:
      return [notSupported(fieldPath, goStrategy(strategy), ["RollingUpdate", "OnDelete"])];
  }
}

function daemonRollingErrors(rollingUpdate: JsonObject, fieldPath: string): readonly FieldError[] {
  const maxUnavailable = rollingUpdate["maxUnavailable"] ?? 0;
  const maxSurge = rollingUpdate["maxSurge"] ?? 0;
  const isSurgeZero = isZeroOrInvalid(maxSurge);
  return [
    ...intOrPercentErrors(`${fieldPath}.maxUnavailable`, maxUnavailable),
    ...intOrPercentErrors(`${fieldPath}.maxSurge`, maxSurge),
    ...over100PercentErrors(`${fieldPath}.maxUnavailable`, maxUnavailable),
    ...over100PercentErrors(`${fieldPath}.maxSurge`, maxSurge),
    ...(!isZeroOrInvalid(maxUnavailable) && !isSurgeZero
      ? [
          invalid(
            `${fieldPath}.maxSurge`,
            maxSurge,
            "may not be set when maxUnavailable is non-zero",
          ),
        ]
      : []),
    ...(isZeroOrInvalid(maxUnavailable) && isSurgeZero
      ? [required(`${fieldPath}.maxUnavailable`, "cannot be 0 when maxSurge is 0")]
      : []),
  ];
}

function statefulStrategyErrors(strategy: JsonObject, fieldPath: string): readonly FieldError[] {
  const rollingUpdate = objectAt(strategy, "rollingUpdate");
  switch (textAt(strategy, "type") ?? "") {
    case "OnDelete":
      return rollingUpdate === undefined
        ? []
        : [
            invalid(
              `${fieldPath}.rollingUpdate`,
              { Partition: rollingUpdate["partition"] ?? 0, MaxUnavailable: null },
              "only allowed for updateStrategy 'RollingUpdate'",
            ),
          ];
    case "RollingUpdate":
      return negativeErrors(rollingUpdate ?? {}, `${fieldPath}.rollingUpdate.partition`);
    default:
      return [invalid(fieldPath, goStrategy(strategy), "must be 'RollingUpdate' or 'OnDelete'")];
  }
}

/** The strategy as the real server's internal Go struct, which its error message shows. */
function goStrategy(strategy: JsonObject): JsonObject {
  return { Type: strategy["type"] ?? "", RollingUpdate: null };
}
