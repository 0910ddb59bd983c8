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
import { definedOnly, withMetadata } from "../../base/fields.ts";
import { omitEmpty } from "../pods/pod-control.ts";
import { templateHash } from "../pods/revision-history.ts";
import { controlledBy } from "../runtime/ownership.ts";

export const REVISION = "deployment.kubernetes.io/revision";
const REVISION_HISTORY = "deployment.kubernetes.io/revision-history";
const DESIRED_REPLICAS = "deployment.kubernetes.io/desired-replicas";
const MAX_REPLICAS = "deployment.kubernetes.io/max-replicas";
const HASH = "pod-template-hash";

/** The annotations that are not copied from a Deployment to its ReplicaSets. */
const NOT_COPIED: ReadonlySet<string> = new Set([
  "kubectl.kubernetes.io/last-applied-configuration",
  REVISION,
  REVISION_HISTORY,
  DESIRED_REPLICAS,
  MAX_REPLICAS,
  "deprecated.deployment.rollback.to",
]);

/** The ReplicaSets of a Deployment. */
export interface ReplicaSets {
  /** The ReplicaSet of the current template, or `undefined` if it does not exist yet. */
  readonly current: JsonObject | undefined;
  /** The others, oldest first. */
  readonly old: readonly JsonObject[];
}

/**
 * Separates the current ReplicaSet from the old ones. The current one is the oldest whose template
 * matches, ignoring the hash label.
 */
export function sortReplicaSets(deployment: JsonObject, owned: readonly JsonObject[]): ReplicaSets {
  const oldestFirst = owned.toSorted(byAge);
  const template = withoutHash(podTemplateOf(deployment));
  const current = oldestFirst.find((each) =>
    isJsonEqual(withoutHash(podTemplateOf(each)), template),
  );
  return { current, old: oldestFirst.filter((each) => each !== current) };
}

export function revisionOf(object: JsonObject): number {
  return Number.parseInt(annotationOf(object, REVISION) ?? "0", 10) || 0;
}

/** The revision for the current ReplicaSet, which is higher than all others. */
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
  const labels = { ...objectAt(template, "metadata", "labels"), [HASH]: hash };
  const selector = objectAt(deployment, "spec", "selector") ?? {};
  const matchLabels = { ...objectAt(selector, "matchLabels"), [HASH]: hash };
  return {
    apiVersion: "apps/v1",
    kind: "ReplicaSet",
    metadata: {
      name: `${name}-${hash}`,
      namespace,
      labels,
      annotations: {
        ...copiedAnnotations(deployment),
        ...sizeAnnotations(spec),
        [REVISION]: `${revision}`,
      },
      ownerReferences: [controlledBy(deployment)],
    },
    spec: definedOnly({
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
  const own = objectAt(replicaSet, "metadata", "annotations") ?? {};
  const copied = { ...own, ...copiedAnnotations(deployment) };
  const before = revisionOf(replicaSet);
  if (before >= revision) return copied;
  const history = textAt(own, REVISION_HISTORY);
  const past = [history ?? "", before === 0 ? "" : `${before}`].filter((each) => each !== "");
  return {
    ...copied,
    [REVISION]: `${revision}`,
    ...(past.length === 0 ? {} : { [REVISION_HISTORY]: past.join(",") }),
  };
}

/** The desired and maximum replica annotations, by which the next reconcile detects scaling. */
export function sizeAnnotations({ replicas, maxSurge }: DeploymentSpec): JsonObject {
  return { [DESIRED_REPLICAS]: `${replicas}`, [MAX_REPLICAS]: `${replicas + maxSurge}` };
}

/** Whether the ReplicaSet was last sized for this number of Deployment replicas. */
export function isSizedFor(replicaSet: JsonObject, replicas: number): boolean {
  return annotationOf(replicaSet, DESIRED_REPLICAS) === `${replicas}`;
}

function copiedAnnotations(deployment: JsonObject): JsonObject {
  const all = Object.entries(objectAt(deployment, "metadata", "annotations") ?? {});
  return Object.fromEntries(all.filter(([key]) => !NOT_COPIED.has(key)));
}

function withoutHash(template: JsonObject | undefined): JsonObject {
  const labels = Object.entries(objectAt(template, "metadata", "labels") ?? {});
  const kept = Object.fromEntries(labels.filter(([key]) => key !== HASH));
  const metadata = definedOnly({ ...objectAt(template, "metadata"), labels: omitEmpty(kept) });
  return { ...template, metadata };
}

function byAge(a: JsonObject, b: JsonObject): number {
  return ageKey(a) < ageKey(b) ? -1 : 1;
}

function ageKey(object: JsonObject): string {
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

export function countIn(replicaSet: JsonObject | undefined, count: string): number {
  return numberAt(replicaSet, "status", count) ?? 0;
}

export function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}

/**
 * The number of replicas that the current ReplicaSet may have now, within `replicas` plus
 * `maxSurge`.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/deployment/#max-surge
 */
export function currentReplicas(spec: DeploymentSpec, sets: ReplicaSets): number {
  const have = sets.current === undefined ? 0 : replicasOf(sets.current);
  if (spec.isRecreate || have >= spec.replicas) return spec.replicas;
  const room = spec.replicas + spec.maxSurge - have - sum(sets.old.map(replicasOf));
  return have + Math.max(0, Math.min(room, spec.replicas - have));
}

/**
 * Scales down old ReplicaSets: first their unavailable replicas, then as many available ones as
 * `maxUnavailable` allows.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/deployment/#max-unavailable
 */
export function oldScalings(spec: DeploymentSpec, sets: ReplicaSets): readonly Scaling[] {
  const sizes = sets.old.map(replicasOf);
  const wanted = spec.isRecreate ? sizes.map(() => 0) : oldSizes(spec, sets);
  return sets.old.flatMap((replicaSet, index) => {
    const replicas = wanted[index] ?? 0;
    return replicas === sizes[index] ? [] : [{ replicaSet, replicas }];
  });
}

function oldSizes(spec: DeploymentSpec, sets: ReplicaSets): readonly number[] {
  const sizes = sets.old.map(replicasOf);
  const current = sets.current === undefined ? 0 : replicasOf(sets.current);
  const needed = spec.replicas - spec.maxUnavailable;
  const starting = current - countIn(sets.current, "availableReplicas");
  const surplus = current + sum(sizes) - needed - starting;
  if (surplus <= 0) return sizes;
  const unavailable = sets.old.map((each) =>
    Math.max(0, replicasOf(each) - countIn(each, "availableReplicas")),
  );
  const left = takeFrom(sizes, { most: unavailable, count: surplus });
  const available =
    countIn(sets.current, "availableReplicas") +
    sum(sets.old.map((each) => countIn(each, "availableReplicas")));
  return takeFrom(left, { most: left, count: available - needed });
}

/** Subtracts a total of `count` from the sizes in order, and at most `limits[i]` from each. */
function takeFrom(
  sizes: readonly number[],
  { most, count }: { readonly most: readonly number[]; readonly count: number },
): readonly number[] {
  let left = Math.max(0, count);
  return sizes.map((size, index) => {
    const taken = Math.min(left, most[index] ?? 0);
    left -= taken;
    return size - taken;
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
    ...(isRecreate ? { maxSurge: 0, maxUnavailable: 0 } : rollingPortions(deployment, replicas)),
    deadlineSeconds: deadline === UNLIMITED ? undefined : deadline,
    historyLimit: limit === UNLIMITED ? undefined : limit,
  };
}

function rollingPortions(
  deployment: JsonObject,
  replicas: number,
): Pick<DeploymentSpec, "maxSurge" | "maxUnavailable"> {
  const rolling = valueAt(deployment, "spec", "strategy", "rollingUpdate");
  const maxSurge = portionOf(valueAt(rolling, "maxSurge"), replicas, "up");
  const unavailable = portionOf(valueAt(rolling, "maxUnavailable"), replicas, "down");
  // If both round to zero, the rollout could never progress.
  const maxUnavailable = maxSurge + unavailable === 0 ? 1 : unavailable;
  return { maxSurge, maxUnavailable: Math.min(maxUnavailable, replicas) };
}

/** Resolves a number, or a percentage of `total`. */
export function portionOf(value: Json | undefined, whole: number, rounding: "up" | "down"): number {
  if (typeof value === "number") return value;
  if (typeof value !== "string" || !value.endsWith("%")) return 0;
  const exact = (Number.parseInt(value, 10) * whole) / 100;
  return rounding === "up" ? Math.ceil(exact) : Math.floor(exact);
}
