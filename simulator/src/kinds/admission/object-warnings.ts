import {
  isJsonEqual,
  type JsonObject,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { dnsLabelErrors } from "../../base/name-syntax.ts";
import { quantityNanos } from "../model/quantity.ts";
import type { Strategy } from "../model/resource.ts";
import { podWarnings } from "./pod-warnings.ts";

type WarningsFunction = NonNullable<Strategy["warnings"]>;

/** `quantityNanos` returns billionths, so this many make one byte. */
const NANOS_PER_BYTE = 1_000_000_000n;
/** An Indexed Job that exceeds both of these limits gets a warning. */
const TRACKED_COMPLETIONS_MAX = 100_000;
const TRACKED_PARALLELISM_MAX = 10_000;
const DEPRECATED_CLASS_ANNOTATION = "volume.beta.kubernetes.io/storage-class";

const WARNINGS: ReadonlyMap<string, WarningsFunction> = new Map<string, WarningsFunction>([
  ["CronJob.batch", (next, live) => templateWarnings(next, live, JOB_TEMPLATE_PATH)],
  ["DaemonSet.apps", (next, live) => templateWarnings(next, live, TEMPLATE_PATH)],
  ["Deployment.apps", deploymentWarnings],
  ["Ingress.networking.k8s.io", ingressWarnings],
  ["Job.batch", jobWarnings],
  ["Node", nodeWarnings],
  ["PersistentVolume", volumeWarnings],
  ["PersistentVolumeClaim", claimWarnings],
  ["Pod", podObjectWarnings],
  ["PodTemplate", (next) => podWarnings(objectAt(next, "template", "spec") ?? {}, "template.spec")],
  ["ReplicaSet.apps", nameAndTemplateWarnings],
  ["ReplicationController", nameAndTemplateWarnings],
  ["Service", serviceWarnings],
  ["StatefulSet.apps", statefulSetWarnings],
]);

const TEMPLATE_PATH = ["spec", "template"];
const JOB_TEMPLATE_PATH = ["spec", "jobTemplate", "spec", "template"];

/**
 * The function that returns the warnings for a write of a built-in kind, such as `Deployment.apps`.
 */
export function warningsOf(kind: string): WarningsFunction {
  return WARNINGS.get(kind) ?? (() => []);
}

/** The warnings for a workload's pod template. An update that leaves the spec unchanged gets none. */
function templateWarnings(
  next: JsonObject,
  live: JsonObject | undefined,
  templatePath: readonly string[],
): readonly string[] {
  if (live !== undefined && isJsonEqual(next["spec"], live["spec"])) return [];
  return podWarnings(
    objectAt(next, ...templatePath, "spec") ?? {},
    `${templatePath.join(".")}.spec`,
  );
}

function nameAndTemplateWarnings(
  next: JsonObject,
  live: JsonObject | undefined,
): readonly string[] {
  return [
    ...(live === undefined ? nameWarnings(next) : []),
    ...templateWarnings(next, live, TEMPLATE_PATH),
  ];
}

/**
 * A Deployment's warnings. An update that changes only annotations also gets the pod template's
 * warnings, because the annotations are copied to the ReplicaSets.
 */
function deploymentWarnings(next: JsonObject, live: JsonObject | undefined): readonly string[] {
  const areAnnotationsUnchanged =
    live !== undefined &&
    isJsonEqual(
      objectAt(next, "metadata", "annotations"),
      objectAt(live, "metadata", "annotations"),
    );
  return areAnnotationsUnchanged
    ? nameAndTemplateWarnings(next, live)
    : [
        ...(live === undefined ? nameWarnings(next) : []),
        // Without `live`, `templateWarnings` warns even if the spec is unchanged.
        ...templateWarnings(next, undefined, TEMPLATE_PATH),
      ];
}

function statefulSetWarnings(next: JsonObject, live: JsonObject | undefined): readonly string[] {
  const historyLimit = numberAt(objectAt(next, "spec"), "revisionHistoryLimit") ?? 0;
  return [
    ...templateWarnings(next, live, TEMPLATE_PATH),
    ...(historyLimit < 0
      ? [
          "spec.revisionHistoryLimit: a negative value retains all historical revisions; a value >= 0 is recommended",
        ]
      : []),
  ];
}

function jobWarnings(next: JsonObject, live: JsonObject | undefined): readonly string[] {
  const spec = objectAt(next, "spec") ?? {};
  const exceedsIndexTracking =
    spec["completionMode"] === "Indexed" &&
    (numberAt(spec, "completions") ?? 0) > TRACKED_COMPLETIONS_MAX &&
    (numberAt(spec, "parallelism") ?? 0) > TRACKED_PARALLELISM_MAX;
  return [
    ...(live === undefined ? nameWarnings(next) : []),
    ...(exceedsIndexTracking
      ? [
          "spec: In Indexed Jobs with a number of completions higher than 10^5 and a parallelism higher than 10^4, Kubernetes might not be able to track completedIndexes when a big number of indexes fail",
        ]
      : []),
    ...templateWarnings(next, live, TEMPLATE_PATH),
  ];
}

/** Warns if the name is not a DNS label, because it becomes part of pod names and hostnames. */
function nameWarnings(object: JsonObject, usage = "Pod names and hostnames"): readonly string[] {
  const errors = dnsLabelErrors(textAt(object, "metadata", "name") ?? "");
  return errors.length === 0
    ? []
    : [
        `metadata.name: this is used in ${usage}, which can result in surprising behavior; a DNS label is recommended: [${errors.join(" ")}]`,
      ];
}

function podObjectWarnings(next: JsonObject, live: JsonObject | undefined): readonly string[] {
  if (live !== undefined && isJsonEqual(next["spec"], live["spec"])) return [];
  return [
    ...(live === undefined ? nameWarnings(next, "the Pod's hostname") : []),
    ...podWarnings(objectAt(next, "spec") ?? {}, "spec"),
  ];
}

function ingressWarnings(next: JsonObject): readonly string[] {
  const annotations = objectAt(next, "metadata", "annotations") ?? {};
  return annotations["kubernetes.io/ingress.class"] === undefined
    ? []
    : [
        `annotation "kubernetes.io/ingress.class" is deprecated, please use 'spec.ingressClassName' instead`,
      ];
}

function serviceWarnings(next: JsonObject): readonly string[] {
  const spec = objectAt(next, "spec") ?? {};
  const isHeadless = spec["clusterIP"] === "None";
  const isExternalNameIgnored =
    (textAt(spec, "externalName") ?? "") !== "" && spec["type"] !== "ExternalName";
  return [
    ...(isExternalNameIgnored
      ? ['spec.externalName is ignored when spec.type is not "ExternalName"']
      : []),
    ...(isHeadless && spec["sessionAffinity"] === "ClientIP"
      ? ["spec.SessionAffinity is ignored for headless services"]
      : []),
  ];
}

function nodeWarnings(next: JsonObject): readonly string[] {
  return (textAt(next, "spec", "externalID") ?? "") === ""
    ? []
    : ["spec.externalID: this field is deprecated, and is unused by Kubernetes"];
}

function volumeWarnings(next: JsonObject): readonly string[] {
  return textAt(next, "spec", "persistentVolumeReclaimPolicy") === "Recycle"
    ? [
        "spec.persistentVolumeReclaimPolicy: The Recycle reclaim policy is deprecated. Instead, the recommended approach is to use dynamic provisioning.",
      ]
    : [];
}

function claimWarnings(next: JsonObject): readonly string[] {
  const requested = textAt(next, "spec", "resources", "requests", "storage");
  return [
    ...(textAt(next, "metadata", "annotations", DEPRECATED_CLASS_ANNOTATION) === undefined
      ? []
      : [
          `metadata.annotations[${DEPRECATED_CLASS_ANNOTATION}]: deprecated since v1.8; use "storageClassName" attribute instead`,
        ]),
    ...(requested === undefined || quantityNanos(requested) % NANOS_PER_BYTE === 0n
      ? []
      : [
          `spec.resources.requests[storage]: fractional byte value ${JSON.stringify(requested)} is invalid, must be an integer`,
        ]),
  ];
}
