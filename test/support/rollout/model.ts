import { Memos } from "../../../src/core/model/base/memoize.ts";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import type { ObjectId } from "../../../src/core/model/object/object-id.ts";
import type { EdgeEndpoint } from "../../../src/core/rollout/edge-endpoint.ts";
import { evaluateGate } from "../../../src/core/rollout/gates/gate.ts";
import type { ResolvedEdge } from "../../../src/core/rollout/gates/resolved-edge.ts";
import { checkSkew } from "../../../src/core/rollout/gates/skew.ts";
import { type Edge, makeEdge } from "../../../src/core/rollout/graph/model/edge.ts";
import type { RolloutStatus } from "../../../src/core/rollout/rollout-status.ts";
import { idFrom } from "../plan/graph-builders.ts";
import { rolloutStatusOf } from "./builders.ts";

/**
 * An object's desired spec. `config` stands for everything except the version. The rollout of a
 * broken spec hangs after its first pod.
 */
export interface ModelSpec {
  readonly version: number;
  readonly config: number;
  readonly isBroken: boolean;
}

/** An object's true state in the model, of which its rollout status shows only a part. */
export interface ModelObject {
  readonly index: number;
  /** A StatefulSet has visible pods. An Elasticsearch reports only its lowest version. */
  readonly kind: "StatefulSet" | "Elasticsearch";
  /** The indices of the objects that it has a `lockstep` gate on. */
  readonly targets: readonly number[];
  git: ModelSpec;
  /** The spec that the agent last wrote. */
  applied: ModelSpec | undefined;
  live: { spec: ModelSpec; isGenerationObserved: boolean } | undefined;
  pods: ModelSpec[];
}

const REPLICAS = 3;

function isSameSpec(a: ModelSpec | undefined, b: ModelSpec | undefined): boolean {
  return a !== undefined && b !== undefined && revisionOf(a) === revisionOf(b);
}

/** The highest version that runs or is about to, or -Infinity if the object is absent. */
export function highestVersion(object: ModelObject): number {
  return Math.max(...actualVersions(object), Number.NEGATIVE_INFINITY);
}

/** The lowest version that runs or is about to, or -Infinity if the object is absent. */
export function lowestVersion(object: ModelObject): number {
  return object.live === undefined ? Number.NEGATIVE_INFINITY : Math.min(...actualVersions(object));
}

function actualVersions(object: ModelObject): readonly number[] {
  if (object.live === undefined) return [];
  return [...object.pods, object.live.spec].map((each) => each.version);
}

/** One controller step: it observes the spec, or replaces one pod if it can. */
export function stepController(object: ModelObject): void {
  if (object.live === undefined) return;
  if (!object.live.isGenerationObserved) {
    object.live.isGenerationObserved = true;
    return;
  }
  const { spec } = object.live;
  const updatedCount = object.pods.filter((pod) => isSameSpec(pod, spec)).length;
  if (spec.isBroken && updatedCount > 0) return;
  const outdatedIndex = object.pods.findIndex((pod) => !isSameSpec(pod, spec));
  if (outdatedIndex >= 0) object.pods[outdatedIndex] = spec;
  else if (object.pods.length < REPLICAS) object.pods.push(spec);
}

/** A user writes the live spec. */
export function editLiveSpec(object: ModelObject | undefined, spec: ModelSpec): void {
  if (object?.live !== undefined) object.live = { spec, isGenerationObserved: false };
}

/** A user deletes the object and its pods. */
export function deleteObject(object: ModelObject | undefined): void {
  if (object === undefined) return;
  object.live = undefined;
  object.pods = [];
}

export function isConverged(object: ModelObject): boolean {
  return (
    isSameSpec(object.live?.spec, object.git) &&
    object.pods.length === REPLICAS &&
    object.pods.every((pod) => isSameSpec(pod, object.git))
  );
}

/** A write that the gates and skew checks allowed, with the object's versions before it. */
export interface ModelWrite {
  readonly object: ModelObject;
  readonly before: { readonly highest: number; readonly lowest: number };
}

/**
 * Runs one pass over the objects in `order`, with their statuses from the start of the pass.
 * `onWrite` is called after each write.
 */
export function runPass(
  model: readonly ModelObject[],
  order: readonly number[],
  onWrite: (write: ModelWrite) => void,
): void {
  const initialEndpoints = model.map((object) => endpointOfObject(object));
  const endpoints = initialEndpoints.map((endpoint, index) => {
    const object = model[index];
    const isDowngradeHeld = object !== undefined && isHeldByDependent(object, initialEndpoints);
    return { ...endpoint, isDowngradeHeld };
  });
  for (const index of order) {
    const object = model[index];
    if (object === undefined) continue;
    const specToWrite = chooseSpecToWrite(object, endpoints);
    if (specToWrite === undefined) continue;
    const before = { highest: highestVersion(object), lowest: lowestVersion(object) };
    object.live = { spec: specToWrite, isGenerationObserved: false };
    object.applied = specToWrite;
    const endpoint = endpoints[index];
    if (endpoint !== undefined) {
      endpoints[index] = { ...endpoint, change: "sent", planned: bodyOf(object, specToWrite) };
    }
    onWrite({ object, before });
  }
}

function chooseSpecToWrite(
  object: ModelObject,
  endpoints: readonly EdgeEndpoint[],
): ModelSpec | undefined {
  const isPending = !isSameSpec(object.applied, object.git);
  if (isPending && isWriteAllowed("change", object.git, { object, endpoints })) return object.git;
  const { applied } = object;
  if (applied === undefined || isSameSpec(object.live?.spec, applied)) return undefined;
  return isWriteAllowed("revert", applied, { object, endpoints }) ? applied : undefined;
}

function isWriteAllowed(
  kind: "change" | "revert",
  modelSpec: ModelSpec,
  {
    object,
    endpoints,
  }: { readonly object: ModelObject; readonly endpoints: readonly EdgeEndpoint[] },
): boolean {
  const self = endpoints[object.index];
  if (self === undefined) return false;
  const targets = object.targets.flatMap((index) => resolveEdge(self, endpoints[index]));
  const dependents = dependentsOf(object, self, endpoints);
  const skew = checkSkew(
    { kind, self, body: bodyOf(object, modelSpec), targets, dependents },
    new Map(),
  );
  const gates = kind === "change" ? targets.map((edge) => evaluateGate(edge, new Map())) : [];
  return [skew, ...gates].every((each) => each.blockers.length === 0);
}

/** Whether the object's pending change is a downgrade that must wait for a dependent. */
function isHeldByDependent(object: ModelObject, endpoints: readonly EdgeEndpoint[]): boolean {
  const self = endpoints[object.index];
  if (self?.change !== "pending") return false;
  const dependents = dependentsOf(object, self, endpoints);
  const write = { kind: "change", self, body: bodyOf(object, object.git), dependents } as const;
  return checkSkew({ ...write, targets: [] }, new Map()).blockers.length > 0;
}

function dependentsOf(
  object: ModelObject,
  self: EdgeEndpoint,
  endpoints: readonly EdgeEndpoint[],
): readonly ResolvedEdge[] {
  return endpoints.flatMap((endpoint) =>
    targetIndicesOf(endpoint).includes(object.index) ? resolveEdge(endpoint, self, endpoint) : [],
  );
}

/** A `lockstep` edge with the state of its far end, as seen from the object that is checked. */
function resolveEdge(
  dependent: EdgeEndpoint,
  target: EdgeEndpoint | undefined,
  otherEnd: EdgeEndpoint | undefined = target,
): readonly ResolvedEdge[] {
  if (target === undefined || otherEnd === undefined) return [];
  const edge: Edge = makeEdge({
    dependent: dependent.id,
    target: target.id,
    gate: { kind: "lockstep" },
    origin: "world",
  });
  return [{ edge, endpoint: otherEnd }];
}

/** The indices of an object's targets, which its name encodes: `o3-0-1` depends on 0 and 1. */
function targetIndicesOf(endpoint: EdgeEndpoint): readonly number[] {
  return endpoint.id.name.split("-").slice(1).map(Number);
}

function endpointOfObject(object: ModelObject): EdgeEndpoint {
  const rollout = rolloutStatusOfObject(object);
  return {
    id: idOfObject(object),
    observation: rollout === undefined ? "absent" : "present",
    rollout,
    desired: bodyOf(object, object.git),
    change: isSameSpec(object.applied, object.git) ? "none" : "pending",
    memos: new Memos(),
    isRecreated: false,
    isDrifted: object.applied !== undefined && !isSameSpec(object.live?.spec, object.applied),
    error: undefined,
    stall: undefined,
  };
}

function idOfObject(object: ModelObject): ObjectId {
  const name = [`o${object.index}`, ...object.targets].join("-");
  const kind =
    object.kind === "StatefulSet"
      ? "StatefulSet.apps"
      : "Elasticsearch.elasticsearch.k8s.elastic.co";
  return idFrom(`${kind}/n/${name}`);
}

function revisionOf(modelSpec: ModelSpec): string {
  return `r${modelSpec.version}-${modelSpec.config}-${modelSpec.isBroken}`;
}

function bodyOf(object: ModelObject, modelSpec: ModelSpec): JsonObject {
  const { group, kind, name, namespace } = idOfObject(object);
  const metadata = { name, namespace, uid: name };
  const version = `9.${modelSpec.version}.0`;
  const spec: JsonObject =
    object.kind === "Elasticsearch"
      ? { version }
      : {
          replicas: REPLICAS,
          selector: { matchLabels: { app: name } },
          template: { metadata: { labels: labelsOf(name, modelSpec) }, spec: { containers: [] } },
        };
  return { apiVersion: `${group}/v1`, kind, metadata, spec };
}

function labelsOf(name: string, modelSpec: ModelSpec): JsonObject {
  return {
    app: name,
    "app.kubernetes.io/version": `9.${modelSpec.version}.0`,
    "controller-revision-hash": revisionOf(modelSpec),
  };
}

function rolloutStatusOfObject(object: ModelObject): RolloutStatus | undefined {
  const { live } = object;
  if (live === undefined) return undefined;
  const { name } = idOfObject(object);
  const kindStatus =
    object.kind === "Elasticsearch"
      ? elasticStatus(object, live.spec)
      : statefulSetStatus(object, live.spec);
  const status = { ...kindStatus, observedGeneration: live.isGenerationObserved ? 2 : 1 };
  const metadata = { name, namespace: "n", uid: name, generation: 2 };
  const pods = object.kind === "StatefulSet" ? object.pods.map((pod) => podOf(name, pod)) : [];
  return rolloutStatusOf({ ...bodyOf(object, live.spec), metadata, status }, { pods });
}

function elasticStatus(object: ModelObject, spec: ModelSpec): JsonObject {
  const isUpdated = object.pods.every((pod) => isSameSpec(pod, spec));
  const lowest = Math.min(...object.pods.map((pod) => pod.version));
  return {
    health: "green",
    phase: isReady(object, spec) && isUpdated ? "Ready" : "ApplyingChanges",
    ...(object.pods.length === 0 ? {} : { version: `9.${lowest}.0` }),
  };
}

function statefulSetStatus(object: ModelObject, spec: ModelSpec): JsonObject {
  const ready = isReady(object, spec) ? REPLICAS : 0;
  return {
    updateRevision: revisionOf(spec),
    replicas: object.pods.length,
    updatedReplicas: object.pods.filter((pod) => isSameSpec(pod, spec)).length,
    readyReplicas: ready,
    availableReplicas: ready,
  };
}

function isReady(object: ModelObject, spec: ModelSpec): boolean {
  return object.pods.length === REPLICAS && !spec.isBroken;
}

function podOf(name: string, modelSpec: ModelSpec): JsonObject {
  const ownerReferences = [{ kind: "StatefulSet", name, uid: name, controller: true }];
  return {
    metadata: { name: `${name}-pod`, labels: labelsOf(name, modelSpec), ownerReferences },
    status: { phase: "Running" },
  };
}
