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
import { labelName } from "../../base/name-syntax.ts";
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
  optionalErrors,
  overLimitErrors,
} from "../syntax/field-checks.ts";
import { selectorErrors } from "../syntax/selector.ts";

const TEMPLATE = "spec.template";

export function deploymentErrors(object: JsonObject): readonly FieldError[] {
  const spec = objectAt(object, "spec") ?? {};
  return [
    ...negativeErrors(spec, "spec.replicas"),
    ...selectedErrors(spec),
    ...deploymentStrategyErrors(objectAt(spec, "strategy") ?? {}, "spec.strategy"),
    ...negativeErrors(spec, "spec.minReadySeconds"),
    ...negativeErrors(spec, "spec.revisionHistoryLimit"),
    ...negativeErrors(spec, "spec.progressDeadlineSeconds"),
    ...deadlineErrors(spec),
  ];
}

export function replicaSetErrors(object: JsonObject): readonly FieldError[] {
  const spec = objectAt(object, "spec") ?? {};
  return [
    ...negativeErrors(spec, "spec.replicas"),
    ...negativeErrors(spec, "spec.minReadySeconds"),
    ...selectedErrors(spec),
  ];
}

export function daemonSetErrors(object: JsonObject): readonly FieldError[] {
  const spec = objectAt(object, "spec") ?? {};
  const template = objectAt(spec, "template") ?? {};
  const selector = objectAt(spec, "selector");
  const errors = selectorErrors(selector ?? {}, "spec.selector");
  return [
    ...errors,
    ...(errors.length > 0 ? [] : selectorMismatchErrors(selector, template, TEMPLATE)),
    ...emptyErrors(selector, "daemonset"),
    ...templateErrors(template, TEMPLATE),
    ...longRunningPodErrors(template, TEMPLATE, "DaemonSet"),
    ...negativeErrors(spec, "spec.minReadySeconds"),
    ...daemonStrategyErrors(objectAt(spec, "updateStrategy") ?? {}, "spec.updateStrategy"),
    ...negativeErrors(spec, "spec.revisionHistoryLimit"),
  ];
}

export function statefulSetErrors(object: JsonObject): readonly FieldError[] {
  const spec = objectAt(object, "spec") ?? {};
  const policy = textAt(spec, "podManagementPolicy") ?? "";
  const retention = objectAt(spec, "persistentVolumeClaimRetentionPolicy") ?? {};
  const retained = "spec.persistentVolumeClaimRetentionPolicy";
  return [
    ...(policy === "OrderedReady" || policy === "Parallel"
      ? []
      : [invalid("spec.podManagementPolicy", policy, "must be 'OrderedReady' or 'Parallel'")]),
    ...statefulStrategyErrors(objectAt(spec, "updateStrategy") ?? {}, "spec.updateStrategy"),
    ...enumErrors(retention, `${retained}.whenDeleted`, ["Retain", "Delete"]),
    ...enumErrors(retention, `${retained}.whenScaled`, ["Retain", "Delete"]),
    ...negativeErrors(spec, "spec.replicas"),
    ...negativeErrors(spec, "spec.minReadySeconds"),
    ...negativeErrors(objectAt(spec, "ordinals") ?? {}, "spec.ordinals.start"),
    ...optionalErrors(spec, "spec.serviceName", labelName),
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
      ? [required(TEMPLATE)]
      : [
          ...(hasSelector
            ? selectorMismatchErrors({ matchLabels: selector }, template, TEMPLATE)
            : []),
          ...templateErrors(template, TEMPLATE),
          ...longRunningPodErrors(template, TEMPLATE, "ReplicationController"),
        ]),
  ];
}

/** Validates the selector and the template, and that they match. */
function selectedErrors(spec: JsonObject): readonly FieldError[] {
  const selector = objectAt(spec, "selector");
  const template = objectAt(spec, "template") ?? {};
  const errors = selectorErrors(selector ?? {}, "spec.selector");
  return [
    ...(selector === undefined ? [required("spec.selector")] : errors),
    ...emptyErrors(selector, "deployment"),
    ...(errors.length > 0
      ? [invalid("spec.selector", selector ?? null, "invalid label selector")]
      : [
          ...selectorMismatchErrors(selector, template, TEMPLATE),
          ...templateErrors(template, TEMPLATE),
          ...longRunningPodErrors(template, TEMPLATE, "ReplicaSet"),
        ]),
  ];
}

function statefulTemplateErrors(spec: JsonObject): readonly FieldError[] {
  const selector = objectAt(spec, "selector");
  const template = withClaimVolumes(spec);
  const errors = selectorErrors(selector ?? {}, "spec.selector");
  return [
    ...(selector === undefined ? [required("spec.selector")] : errors),
    ...emptyErrors(selector, "statefulset"),
    ...(errors.length > 0
      ? [invalid("spec.selector", selector ?? null, "")]
      : [
          ...selectorMismatchErrors(selector, template, TEMPLATE),
          ...templateErrors(template, TEMPLATE),
        ]),
    // The real server validates the labels twice, and reports their errors twice.
    ...templateMetadataErrors(template, TEMPLATE),
    ...longRunningPodErrors(template, TEMPLATE, "StatefulSet"),
  ];
}

function emptyErrors(selector: JsonObject | undefined, kind: string): readonly FieldError[] {
  const isEmpty = selector !== undefined && Object.keys(selector).length === 0;
  return isEmpty
    ? [invalid("spec.selector", selector, `empty selector is invalid for ${kind}`)]
    : [];
}

function deadlineErrors(spec: JsonObject): readonly FieldError[] {
  const deadline = spec["progressDeadlineSeconds"];
  const ready = spec["minReadySeconds"] ?? 0;
  if (typeof deadline !== "number" || typeof ready !== "number" || deadline > ready) return [];
  return [
    invalid("spec.progressDeadlineSeconds", deadline, "must be greater than minReadySeconds"),
  ];
}

/** A StatefulSet's pod template, with a volume added for each claim template. */
function withClaimVolumes(spec: JsonObject): JsonObject {
  const template = objectAt(spec, "template") ?? {};
  const claims = listAt(spec, "volumeClaimTemplates").map((each) => {
    const name = textAt(each, "metadata", "name") ?? "";
    return { name, persistentVolumeClaim: { claimName: name || "x" } };
  });
  if (claims.length === 0) return template;
  const names = new Set(claims.map((each) => each.name));
  const own = listAt(template, "spec", "volumes").filter(
    (each) => !names.has(textAt(each, "name") ?? ""),
  );
  return { ...template, spec: { ...objectAt(template, "spec"), volumes: [...claims, ...own] } };
}

/** @see https://kubernetes.io/docs/concepts/workloads/controllers/deployment/#strategy */
function deploymentStrategyErrors(strategy: JsonObject, at: string): readonly FieldError[] {
  const rolling = objectAt(strategy, "rollingUpdate");
  const path = `${at}.rollingUpdate`;
  switch (textAt(strategy, "type") ?? "") {
    case "Recreate":
      return rolling === undefined
        ? []
        : [forbidden(path, "may not be specified when strategy `type` is 'Recreate'")];
    case "RollingUpdate":
      return rolling === undefined
        ? [required(path, "this should be defaulted and never be nil")]
        : deploymentRollingErrors(rolling, path);
    default:
      return [notSupported(at, goStrategy(strategy), ["Recreate", "RollingUpdate"])];
  }
}

function deploymentRollingErrors(rolling: JsonObject, at: string): readonly FieldError[] {
  const down = rolling["maxUnavailable"] ?? 0;
  const up = rolling["maxSurge"] ?? 0;
  return [
    ...intOrPercentErrors(`${at}.maxUnavailable`, down),
    ...intOrPercentErrors(`${at}.maxSurge`, up),
    ...(isZeroOrInvalid(down) && isZeroOrInvalid(up)
      ? [invalid(`${at}.maxUnavailable`, down, "may not be 0 when `maxSurge` is 0")]
      : []),
    ...overLimitErrors(`${at}.maxUnavailable`, down),
  ];
}

function daemonStrategyErrors(strategy: JsonObject, at: string): readonly FieldError[] {
  const rolling = objectAt(strategy, "rollingUpdate");
  switch (textAt(strategy, "type") ?? "") {
    case "OnDelete":
      return [];
    case "RollingUpdate":
      return rolling === undefined
        ? [required(`${at}.rollingUpdate`)]
        : daemonRollingErrors(rolling, `${at}.rollingUpdate`);
    default:
      return [notSupported(at, goStrategy(strategy), ["RollingUpdate", "OnDelete"])];
  }
}

function daemonRollingErrors(rolling: JsonObject, at: string): readonly FieldError[] {
  const down = rolling["maxUnavailable"] ?? 0;
  const up = rolling["maxSurge"] ?? 0;
  const isNoSurge = isZeroOrInvalid(up);
  return [
    ...intOrPercentErrors(`${at}.maxUnavailable`, down),
    ...intOrPercentErrors(`${at}.maxSurge`, up),
    ...overLimitErrors(`${at}.maxUnavailable`, down),
    ...overLimitErrors(`${at}.maxSurge`, up),
    ...(!isZeroOrInvalid(down) && !isNoSurge
      ? [invalid(`${at}.maxSurge`, up, "may not be set when maxUnavailable is non-zero")]
      : []),
    ...(isZeroOrInvalid(down) && isNoSurge
      ? [required(`${at}.maxUnavailable`, "cannot be 0 when maxSurge is 0")]
      : []),
  ];
}

function statefulStrategyErrors(strategy: JsonObject, at: string): readonly FieldError[] {
  const rolling = objectAt(strategy, "rollingUpdate");
  switch (textAt(strategy, "type") ?? "") {
    case "OnDelete":
      return rolling === undefined
        ? []
        : [
            invalid(
              `${at}.rollingUpdate`,
              { Partition: rolling["partition"] ?? 0, MaxUnavailable: null },
              "only allowed for updateStrategy 'RollingUpdate'",
            ),
          ];
    case "RollingUpdate":
      return negativeErrors(rolling ?? {}, `${at}.rollingUpdate.partition`);
    default:
      return [invalid(at, goStrategy(strategy), "must be 'RollingUpdate' or 'OnDelete'")];
  }
}

/** The strategy as the real server's internal Go struct, which its error message shows. */
function goStrategy(strategy: JsonObject): JsonObject {
  return { Type: strategy["type"] ?? "", RollingUpdate: null };
}
