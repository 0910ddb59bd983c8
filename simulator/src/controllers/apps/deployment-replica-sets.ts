import {
  isJsonEqual,
  type Json,
  type JsonObject,
  numberAt,
  objectAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import {
  annotationOf,
  idOf,
  podTemplateOf,
} from "../../../../src/core/model/object/live-object.ts";
import { omitUndefined, withMetadata } from "../../base/fields.ts";
import { omitEmpty } from "../pods/pod-control.ts";
import { templateHash } from "../pods/revision-history.ts";
import { newControllerRef } from "../runtime/ownership.ts";

export const REVISION_ANNOTATION = "deployment.kubernetes.io/revision";
const REVISION_HISTORY_ANNOTATION = "deployment.kubernetes.io/revision-history";
const DESIRED_REPLICAS_ANNOTATION = "deployment.kubernetes.io/desired-replicas";
const MAX_REPLICAS_ANNOTATION = "deployment.kubernetes.io/max-replicas";
const TEMPLATE_HASH_LABEL = "pod-template-hash";

/** The annotations that are not copied from a Deployment to its ReplicaSets. */
const ANNOTATIONS_TO_SKIP: ReadonlySet<string> = new Set([
  "kubectl.kubernetes.io/last-applied-configuration",
  REVISION_ANNOTATION,
  REVISION_HISTORY_ANNOTATION,
  DESIRED_REPLICAS_ANNOTATION,
  MAX_REPLICAS_ANNOTATION,
  "deprecated.deployment.rollback.to",
]);

/** The ReplicaSets of a Deployment. */
export interface ReplicaSets {
  /** The ReplicaSet of the current template, or `undefined` if it does not exist yet. */
  readonly current: JsonObject | undefined;
  /** All other ReplicaSets, oldest first. */
  readonly old: readonly JsonObject[];
}

/**
 * Separates the current ReplicaSet from the old ones. The current one is the oldest whose template
 * matches, ignoring the hash label.
 */
export function splitReplicaSets(
  deployment: JsonObject,
  ownedReplicaSets: readonly JsonObject[],
): ReplicaSets {
  const oldestFirst = ownedReplicaSets.toSorted(compareByCreation);
  const template = withoutHashLabel(podTemplateOf(deployment));
  const current = oldestFirst.find((each) =>
    isJsonEqual(withoutHashLabel(podTemplateOf(each)), template),
  );
  return { current, old: oldestFirst.filter((each) => each !== current) };
}

export function revisionOf(object: JsonObject): number {
  return Number.parseInt(annotationOf(object, REVISION_ANNOTATION) ?? "0", 10) || 0;
}

/**
 * The revision number that the current ReplicaSet should have, which is higher than that of every old
 * ReplicaSet.
 */
export function nextRevision({ current, old }: ReplicaSets): number {
  const highest = Math.max(0, ...old.map(revisionOf));
  return Math.max(highest + 1, current === undefined ? 0 : revisionOf(current));
}

/** A new ReplicaSet for the current template. */
export function newReplicaSet(
  deployment: JsonObject,
  spec: DeploymentSpec,
  { revision, replicas }: { readonly revision: number; readonly replicas: number },
): JsonObject {
  const template = podTemplateOf(deployment) ?? {};
  const collisionCount = numberAt(deployment, "status", "collisionCount") ?? 0;
  const hash = templateHash(template, collisionCount);
  const { namespace, name } = idOf(deployment);
  const labels = { ...objectAt(template, "metadata", "labels"), [TEMPLATE_HASH_LABEL]: hash };
  const selector = objectAt(deployment, "spec", "selector") ?? {};
  const matchLabels = { ...objectAt(selector, "matchLabels"), [TEMPLATE_HASH_LABEL]: hash };
  return {
    apiVersion: "apps/v1",
    kind: "ReplicaSet",
    metadata: {
      name: `${name}-${hash}`,
      namespace,
      labels,
      annotations: {
        ...copiedAnnotations(deployment),
        ...replicasAnnotations(spec),
        [REVISION_ANNOTATION]: `${revision}`,
      },
      ownerReferences: [newControllerRef(deployment)],
    },
    spec: omitUndefined({
      replicas,
      minReadySeconds: spec.minReadySeconds === 0 ? undefined : spec.minReadySeconds,
      selector: { ...selector, matchLabels },
      template: withMetadata(template, { labels }),
    }),
  };
}

/**
 * The annotations that the current ReplicaSet should have: the Deployment's, its revision, and its
 * revision history.
 */
export function currentAnnotations(
  deployment: JsonObject,
  replicaSet: JsonObject,
  revision: number,
): JsonObject {
  const existingAnnotations = objectAt(replicaSet, "metadata", "annotations") ?? {};
  const mergedAnnotations = { ...existingAnnotations, ...copiedAnnotations(deployment) };
  const oldRevision = revisionOf(replicaSet);
  if (oldRevision >= revision) return mergedAnnotations;
  const history = textAt(existingAnnotations, REVISION_HISTORY_ANNOTATION);
  const pastRevisions = [history ?? "", oldRevision === 0 ? "" : `${oldRevision}`].filter(
    (each) => each !== "",
  );
  return {
    ...mergedAnnotations,
    [REVISION_ANNOTATION]: `${revision}`,
    ...(pastRevisions.length === 0
      ? {}
      : { [REVISION_HISTORY_ANNOTATION]: pastRevisions.join(",") }),
  };
}

/**
 * The `desired-replicas` and `max-replicas` annotations of a ReplicaSet. A later reconcile compares them
 * with the Deployment's spec to detect that it was scaled.
 */
export function replicasAnnotations({ replicas, maxSurge }: DeploymentSpec): JsonObject {
  return {
    [DESIRED_REPLICAS_ANNOTATION]: `${replicas}`,
    [MAX_REPLICAS_ANNOTATION]: `${replicas + maxSurge}`,
  };
}

/** Whether the ReplicaSet was last sized for this number of Deployment replicas. */
export function isSizedFor(replicaSet: JsonObject, replicas: number): boolean {
  return annotationOf(replicaSet, DESIRED_REPLICAS_ANNOTATION) === `${replicas}`;
}

function copiedAnnotations(deployment: JsonObject): JsonObject {
  const all = Object.entries(objectAt(deployment, "metadata", "annotations") ?? {});
  return Object.fromEntries(all.filter(([key]) => !ANNOTATIONS_TO_SKIP.has(key)));
}

function withoutHashLabel(template: JsonObject | undefined): JsonObject {
  const labels = Object.entries(objectAt(template, "metadata", "labels") ?? {});
  const otherLabels = Object.fromEntries(labels.filter(([key]) => key !== TEMPLATE_HASH_LABEL));
  const metadata = omitUndefined({
    ...objectAt(template, "metadata"),
    labels: omitEmpty(otherLabels),
  });
  return { ...template, metadata };
}

function compareByCreation(a: JsonObject, b: JsonObject): number {
  return creationSortKey(a) < creationSortKey(b) ? -1 : 1;
}

function creationSortKey(object: JsonObject): string {
  return `${textAt(object, "metadata", "creationTimestamp") ?? ""} ${idOf(object).name}`;
}

/** A new replica count for a ReplicaSet. */
export interface Scaling {
  readonly replicaSet: JsonObject;
  readonly replicas: number;
}

export function replicasOf(replicaSet: JsonObject): number {
  return numberAt(replicaSet, "spec", "replicas") ?? 1;
}

export function statusCount(replicaSet: JsonObject | undefined, field: string): number {
  return numberAt(replicaSet, "status", field) ?? 0;
}

export function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}

/**
 * The number of replicas that the current ReplicaSet may have now, within `replicas` plus
 * `maxSurge`.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/deployment/#max-surge
 */
export function allowedCurrentReplicas(spec: DeploymentSpec, replicaSets: ReplicaSets): number {
  const currentSize = replicaSets.current === undefined ? 0 : replicasOf(replicaSets.current);
  if (spec.isRecreate || currentSize >= spec.replicas) return spec.replicas;
  const surgeBudget =
    spec.replicas + spec.maxSurge - currentSize - sum(replicaSets.old.map(replicasOf));
  return currentSize + Math.max(0, Math.min(surgeBudget, spec.replicas - currentSize));
}

/**
 * Scales down old ReplicaSets: first their unavailable replicas, then as many available ones as
 * `maxUnavailable` allows.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/deployment/#max-unavailable
 */
export function scaleDownOldReplicaSets(
  spec: DeploymentSpec,
  replicaSets: ReplicaSets,
): readonly Scaling[] {
  const sizes = replicaSets.old.map(replicasOf);
  const desiredSizes = spec.isRecreate ? sizes.map(() => 0) : desiredOldSizes(spec, replicaSets);
  return replicaSets.old.flatMap((replicaSet, index) => {
    const replicas = desiredSizes[index] ?? 0;
    return replicas === sizes[index] ? [] : [{ replicaSet, replicas }];
  });
}

function desiredOldSizes(spec: DeploymentSpec, replicaSets: ReplicaSets): readonly number[] {
  const sizes = replicaSets.old.map(replicasOf);
  const currentSize = replicaSets.current === undefined ? 0 : replicasOf(replicaSets.current);
  const minAvailable = spec.replicas - spec.maxUnavailable;
  const currentUnavailable = currentSize - statusCount(replicaSets.current, "availableReplicas");
  const maxScaledDown = currentSize + sum(sizes) - minAvailable - currentUnavailable;
  if (maxScaledDown <= 0) return sizes;
  const unavailableCounts = replicaSets.old.map((each) =>
    Math.max(0, replicasOf(each) - statusCount(each, "availableReplicas")),
  );
  const remainingSizes = subtractInOrder(sizes, {
    limits: unavailableCounts,
    count: maxScaledDown,
  });
  const available =
    statusCount(replicaSets.current, "availableReplicas") +
    sum(replicaSets.old.map((each) => statusCount(each, "availableReplicas")));
  return subtractInOrder(remainingSizes, {
    limits: remainingSizes,
    count: available - minAvailable,
  });
}

/** Subtracts a total of `count` from the sizes in order, and at most `limits[i]` from each. */
function subtractInOrder(
  sizes: readonly number[],
  { limits, count }: { readonly limits: readonly number[]; readonly count: number },
): readonly number[] {
  let remaining = Math.max(0, count);
  return sizes.map((size, index) => {
    const reduction = Math.min(remaining, limits[index] ?? 0);
    remaining -= reduction;
    return size - reduction;
  });
}

/** A Deployment's spec, with defaults and percentages resolved. */
export interface DeploymentSpec {
  readonly replicas: number;
  readonly isRecreate: boolean;
  readonly isPaused: boolean;
  readonly minReadySeconds: number;
  /** How many pods there may be beyond `replicas`. */
  readonly maxSurge: number;
  /** How many of `replicas` may be unavailable. */
  readonly maxUnavailable: number;
  /** `undefined` when progress has no deadline. */
  readonly deadlineSeconds: number | undefined;
  readonly historyLimit: number | undefined;
}

/** Kubernetes uses the largest int32 to mean no deadline or no limit. */
const UNLIMITED = 2_147_483_647;

/** @see https://kubernetes.io/docs/concepts/workloads/controllers/deployment/#rolling-update-deployment */
export function deploymentSpecOf(deployment: JsonObject): DeploymentSpec {
  const replicas = numberAt(deployment, "spec", "replicas") ?? 1;
  const isRecreate = textAt(deployment, "spec", "strategy", "type") === "Recreate";
  const deadline = numberAt(deployment, "spec", "progressDeadlineSeconds") ?? UNLIMITED;
  const limit = numberAt(deployment, "spec", "revisionHistoryLimit") ?? UNLIMITED;
  return {
    replicas,
    isRecreate,
    isPaused: valueAt(deployment, "spec", "paused") === true,
    minReadySeconds: numberAt(deployment, "spec", "minReadySeconds") ?? 0,
    ...(isRecreate
      ? { maxSurge: 0, maxUnavailable: 0 }
      : resolveRollingLimits(deployment, replicas)),
    deadlineSeconds: deadline === UNLIMITED ? undefined : deadline,
    historyLimit: limit === UNLIMITED ? undefined : limit,
  };
}

function resolveRollingLimits(
  deployment: JsonObject,
  replicas: number,
): Pick<DeploymentSpec, "maxSurge" | "maxUnavailable"> {
  const rollingUpdate = valueAt(deployment, "spec", "strategy", "rollingUpdate");
  const maxSurge = resolveIntOrPercent(valueAt(rollingUpdate, "maxSurge"), replicas, "up");
  const configuredMaxUnavailable = resolveIntOrPercent(
    valueAt(rollingUpdate, "maxUnavailable"),
    replicas,
    "down",
  );
  // If `maxSurge` and `maxUnavailable` both round to zero, the rollout could never progress, so allow
  // one unavailable pod.
  const maxUnavailable = maxSurge + configuredMaxUnavailable === 0 ? 1 : configuredMaxUnavailable;
  return { maxSurge, maxUnavailable: Math.min(maxUnavailable, replicas) };
}

/** Resolves a number, or a percentage of `total`. */
export function resolveIntOrPercent(
  value: Json | undefined,
  total: number,
  rounding: "up" | "down",
): number {
  if (typeof value === "number") return value;
  if (typeof value !== "string" || !value.endsWith("%")) return 0;
  const exact = (Number.parseInt(value, 10) * total) / 100;
  return rounding === "up" ? Math.ceil(exact) : Math.floor(exact);
}
