import { type JsonObject, listAt, objectAt, textAt } from "../../../../src/core/object/json.ts";
import { type Fault, forbidden, invalid, notSupported, required } from "../../base/fault.ts";
import { labelName } from "../../base/name-syntax.ts";
import {
  enduringFaults,
  mismatchFaults,
  templateFaults,
  templateMetadataFaults,
} from "../pods/pod-spec-checks.ts";
import { claimSpecFaults } from "../storage/storage-checks.ts";
import {
  choiceFaults,
  isNoShare,
  itemFaults,
  negativeFaults,
  optionalFaults,
  overAllFaults,
  shareFaults,
} from "../syntax/field-checks.ts";
import { selectorFaults } from "../syntax/selector.ts";

const TEMPLATE = "spec.template";

export function deploymentFaults(object: JsonObject): readonly Fault[] {
  const spec = objectAt(object, "spec") ?? {};
  return [
    ...negativeFaults(spec, "spec.replicas"),
    ...selectedFaults(spec),
    ...deploymentStrategyFaults(objectAt(spec, "strategy") ?? {}, "spec.strategy"),
    ...negativeFaults(spec, "spec.minReadySeconds"),
    ...negativeFaults(spec, "spec.revisionHistoryLimit"),
    ...negativeFaults(spec, "spec.progressDeadlineSeconds"),
    ...deadlineFaults(spec),
  ];
}

export function replicaSetFaults(object: JsonObject): readonly Fault[] {
  const spec = objectAt(object, "spec") ?? {};
  return [
    ...negativeFaults(spec, "spec.replicas"),
    ...negativeFaults(spec, "spec.minReadySeconds"),
    ...selectedFaults(spec),
  ];
}

export function daemonSetFaults(object: JsonObject): readonly Fault[] {
  const spec = objectAt(object, "spec") ?? {};
  const template = objectAt(spec, "template") ?? {};
  const selector = objectAt(spec, "selector");
  const faults = selectorFaults(selector ?? {}, "spec.selector");
  return [
    ...faults,
    ...(faults.length > 0 ? [] : mismatchFaults(selector, template, TEMPLATE)),
    ...emptyFaults(selector, "daemonset"),
    ...templateFaults(template, TEMPLATE),
    ...enduringFaults(template, TEMPLATE, "DaemonSet"),
    ...negativeFaults(spec, "spec.minReadySeconds"),
    ...daemonStrategyFaults(objectAt(spec, "updateStrategy") ?? {}, "spec.updateStrategy"),
    ...negativeFaults(spec, "spec.revisionHistoryLimit"),
  ];
}

export function statefulSetFaults(object: JsonObject): readonly Fault[] {
  const spec = objectAt(object, "spec") ?? {};
  const policy = textAt(spec, "podManagementPolicy") ?? "";
  const retention = objectAt(spec, "persistentVolumeClaimRetentionPolicy") ?? {};
  const retained = "spec.persistentVolumeClaimRetentionPolicy";
  return [
    ...(policy === "OrderedReady" || policy === "Parallel"
      ? []
      : [invalid("spec.podManagementPolicy", policy, "must be 'OrderedReady' or 'Parallel'")]),
    ...statefulStrategyFaults(objectAt(spec, "updateStrategy") ?? {}, "spec.updateStrategy"),
    ...choiceFaults(retention, `${retained}.whenDeleted`, ["Retain", "Delete"]),
    ...choiceFaults(retention, `${retained}.whenScaled`, ["Retain", "Delete"]),
    ...negativeFaults(spec, "spec.replicas"),
    ...negativeFaults(spec, "spec.minReadySeconds"),
    ...negativeFaults(objectAt(spec, "ordinals") ?? {}, "spec.ordinals.start"),
    ...optionalFaults(spec, "spec.serviceName", labelName),
    ...statefulTemplateFaults(spec),
  ];
}

/** Runs only on create, because `volumeClaimTemplates` is immutable. */
export function claimTemplateFaults(object: JsonObject): readonly Fault[] {
  return itemFaults(objectAt(object, "spec") ?? {}, "spec.volumeClaimTemplates", (claim, path) =>
    claimSpecFaults(objectAt(claim, "spec") ?? {}, `${path}.spec`),
  );
}

export function replicationControllerFaults(object: JsonObject): readonly Fault[] {
  const spec = objectAt(object, "spec") ?? {};
  const selector = objectAt(spec, "selector") ?? {};
  const template = objectAt(spec, "template");
  const hasSelector = Object.keys(selector).length > 0;
  return [
    ...negativeFaults(spec, "spec.minReadySeconds"),
    ...(hasSelector ? [] : [required("spec.selector")]),
    ...negativeFaults(spec, "spec.replicas"),
    ...(template === undefined
      ? [required(TEMPLATE)]
      : [
          ...(hasSelector ? mismatchFaults({ matchLabels: selector }, template, TEMPLATE) : []),
          ...templateFaults(template, TEMPLATE),
          ...enduringFaults(template, TEMPLATE, "ReplicationController"),
        ]),
  ];
}

/** Validates the selector and the template, and that they match. */
function selectedFaults(spec: JsonObject): readonly Fault[] {
  const selector = objectAt(spec, "selector");
  const template = objectAt(spec, "template") ?? {};
  const faults = selectorFaults(selector ?? {}, "spec.selector");
  return [
    ...(selector === undefined ? [required("spec.selector")] : faults),
    ...emptyFaults(selector, "deployment"),
    ...(faults.length > 0
      ? [invalid("spec.selector", selector ?? null, "invalid label selector")]
      : [
          ...mismatchFaults(selector, template, TEMPLATE),
          ...templateFaults(template, TEMPLATE),
          ...enduringFaults(template, TEMPLATE, "ReplicaSet"),
        ]),
  ];
}

function statefulTemplateFaults(spec: JsonObject): readonly Fault[] {
  const selector = objectAt(spec, "selector");
  const template = withClaimVolumes(spec);
  const faults = selectorFaults(selector ?? {}, "spec.selector");
  return [
    ...(selector === undefined ? [required("spec.selector")] : faults),
    ...emptyFaults(selector, "statefulset"),
    ...(faults.length > 0
      ? [invalid("spec.selector", selector ?? null, "")]
      : [...mismatchFaults(selector, template, TEMPLATE), ...templateFaults(template, TEMPLATE)]),
    // The real server validates the labels twice, and reports their errors twice.
    ...templateMetadataFaults(template, TEMPLATE),
    ...enduringFaults(template, TEMPLATE, "StatefulSet"),
  ];
}

function emptyFaults(selector: JsonObject | undefined, kind: string): readonly Fault[] {
  const isEmpty = selector !== undefined && Object.keys(selector).length === 0;
  return isEmpty
    ? [invalid("spec.selector", selector, `empty selector is invalid for ${kind}`)]
    : [];
}

function deadlineFaults(spec: JsonObject): readonly Fault[] {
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
function deploymentStrategyFaults(strategy: JsonObject, at: string): readonly Fault[] {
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
        : deploymentRollingFaults(rolling, path);
    default:
      return [notSupported(at, goStrategy(strategy), ["Recreate", "RollingUpdate"])];
  }
}

function deploymentRollingFaults(rolling: JsonObject, at: string): readonly Fault[] {
  const down = rolling["maxUnavailable"] ?? 0;
  const up = rolling["maxSurge"] ?? 0;
  return [
    ...shareFaults(`${at}.maxUnavailable`, down),
    ...shareFaults(`${at}.maxSurge`, up),
    ...(isNoShare(down) && isNoShare(up)
      ? [invalid(`${at}.maxUnavailable`, down, "may not be 0 when `maxSurge` is 0")]
      : []),
    ...overAllFaults(`${at}.maxUnavailable`, down),
  ];
}

function daemonStrategyFaults(strategy: JsonObject, at: string): readonly Fault[] {
  const rolling = objectAt(strategy, "rollingUpdate");
  switch (textAt(strategy, "type") ?? "") {
    case "OnDelete":
      return [];
    case "RollingUpdate":
      return rolling === undefined
        ? [required(`${at}.rollingUpdate`)]
        : daemonRollingFaults(rolling, `${at}.rollingUpdate`);
    default:
      return [notSupported(at, goStrategy(strategy), ["RollingUpdate", "OnDelete"])];
  }
}

function daemonRollingFaults(rolling: JsonObject, at: string): readonly Fault[] {
  const down = rolling["maxUnavailable"] ?? 0;
  const up = rolling["maxSurge"] ?? 0;
  const isNoSurge = isNoShare(up);
  return [
    ...shareFaults(`${at}.maxUnavailable`, down),
    ...shareFaults(`${at}.maxSurge`, up),
    ...overAllFaults(`${at}.maxUnavailable`, down),
    ...overAllFaults(`${at}.maxSurge`, up),
    ...(!isNoShare(down) && !isNoSurge
      ? [invalid(`${at}.maxSurge`, up, "may not be set when maxUnavailable is non-zero")]
      : []),
    ...(isNoShare(down) && isNoSurge
      ? [required(`${at}.maxUnavailable`, "cannot be 0 when maxSurge is 0")]
      : []),
  ];
}

function statefulStrategyFaults(strategy: JsonObject, at: string): readonly Fault[] {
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
      return negativeFaults(rolling ?? {}, `${at}.rollingUpdate.partition`);
    default:
      return [invalid(at, goStrategy(strategy), "must be 'RollingUpdate' or 'OnDelete'")];
  }
}

/** The real server's message shows its internal Go struct. */
function goStrategy(strategy: JsonObject): JsonObject {
  return { Type: strategy["type"] ?? "", RollingUpdate: null };
}
