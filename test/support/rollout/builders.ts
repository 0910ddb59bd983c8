import { Memos } from "../../../src/core/model/base/memoize.ts";
import { type JsonObject, objectAt } from "../../../src/core/model/object/json.ts";
import { idOf } from "../../../src/core/model/object/live-object.ts";
import type { EdgeEndpoint } from "../../../src/core/rollout/edge-endpoint.ts";
import type { GateResult } from "../../../src/core/rollout/gates/result.ts";
import { type Edge, type Gate, makeEdge } from "../../../src/core/rollout/graph/model/edge.ts";
import type { KindFacts, RolloutStatus } from "../../../src/core/rollout/rollout-status.ts";
import type { Blocker, Verdict } from "../../../src/core/rollout/verdict.ts";
import { idFrom, yaml } from "../plan/graph-builders.ts";

const DEFAULT_KIND_FACTS: KindFacts = {
  hasStatusSubresource: true,
  declaresObservedGeneration: false,
};

/** What health checks read about an object: here a fresh read, without pods or ReplicaSets. */
export function rolloutStatusOf(
  object: JsonObject,
  overrides: Partial<RolloutStatus> = {},
): RolloutStatus {
  return {
    object,
    pods: [],
    replicaSets: [],
    facts: DEFAULT_KIND_FACTS,
    readAtMs: 0,
    freshness: "fresh",
    ...overrides,
  };
}

/** A live object at generation 2, from its id and its other fields as YAML. */
export function liveObject(id: string, fieldsYaml = "{}"): JsonObject {
  const { group, kind, namespace, name } = idFrom(id);
  const metadata: JsonObject = { name, namespace, uid: `uid-${name}`, generation: 2 };
  const fields = yaml(fieldsYaml);
  return {
    apiVersion: group === "" ? "v1" : `${group}/v1`,
    kind,
    ...fields,
    metadata: { ...metadata, ...objectAt(fields, "metadata") },
  };
}

/** A pod template, or the body of a pod, that runs `app:<version>`. */
export function podTemplateAt(version: string): JsonObject {
  return {
    metadata: { labels: { app: "x" } },
    spec: { containers: [{ name: "app", image: `registry:5000/team/app:${version}` }] },
  };
}

export interface PodOptions {
  readonly version: string;
  /** The pod's template revision. Defaults to `new`, the current template. */
  readonly revision?: "new" | "old";
  readonly isTerminating?: boolean;
  /** Fields of `status`, as YAML. */
  readonly status?: string;
}

/**
 * The rollout status of a workload that declares `version`: three replicas, generation 2 observed,
 * healthy counts and the given pods. `spec` and `status` override fields, as YAML.
 */
export function workload(
  kind: "Deployment" | "StatefulSet" | "DaemonSet",
  version: string,
  fields: {
    readonly pods: readonly PodOptions[];
    readonly spec?: string;
    readonly status?: string;
  },
): RolloutStatus {
  const object = liveObject(`${kind}.apps/shop/x`);
  const spec: JsonObject = {
    replicas: 3,
    selector: { matchLabels: { app: "x" } },
    template: podTemplateAt(version),
    ...yaml(fields.spec ?? "{}"),
  };
  const status = { ...yaml(HEALTHY_STATUS[kind]), ...yaml(fields.status ?? "{}") };
  const replicaSets =
    kind === "Deployment" ? [replicaSet("new", spec), replicaSet("old", spec)] : [];
  const pods = fields.pods.map((pod, index) => podOf(pod, { kind, index }));
  return rolloutStatusOf({ ...object, spec, status }, { pods, replicaSets });
}

const HEALTHY_STATUS = {
  Deployment: `{observedGeneration: 2, replicas: 3, updatedReplicas: 3, readyReplicas: 3, availableReplicas: 3,
    conditions: [{type: Available, status: "True"}, {type: Progressing, status: "True", reason: NewReplicaSetAvailable}]}`,
  StatefulSet: `{observedGeneration: 2, replicas: 3, updatedReplicas: 3, readyReplicas: 3, availableReplicas: 3,
    updateRevision: new}`,
  DaemonSet: `{observedGeneration: 2, desiredNumberScheduled: 3, currentNumberScheduled: 3, updatedNumberScheduled: 3,
    numberAvailable: 3, numberReady: 3}`,
};

function replicaSet(revision: "new" | "old", spec: JsonObject): JsonObject {
  const template = objectAt(spec, "template") ?? {};
  const labels = { app: "x", "pod-template-hash": revision };
  const currentTemplate = { ...template, metadata: { ...objectAt(template, "metadata"), labels } };
  return {
    ...liveObject(`ReplicaSet.apps/shop/x-${revision}`),
    metadata: {
      name: `x-${revision}`,
      namespace: "shop",
      uid: `uid-x-${revision}`,
      ownerReferences: [{ kind: "Deployment", name: "x", uid: "uid-x", controller: true }],
    },
    spec: { template: revision === "new" ? currentTemplate : podTemplateAt("old") },
  };
}

function podOf(
  pod: PodOptions,
  { kind, index }: { readonly kind: string; readonly index: number },
): JsonObject {
  const revision = pod.revision ?? "new";
  const owner =
    kind === "Deployment"
      ? { kind: "ReplicaSet", name: `x-${revision}`, uid: `uid-x-${revision}`, controller: true }
      : { kind, name: "x", uid: "uid-x", controller: true };
  const metadata: JsonObject = {
    name: `x-${index}`,
    namespace: "shop",
    creationTimestamp: revision === "new" ? "2026-01-02T00:00:00Z" : "2026-01-01T00:00:00Z",
    labels: { app: "x", "controller-revision-hash": revision },
    ownerReferences: [owner],
    ...(pod.isTerminating === true ? { deletionTimestamp: "2026-01-03T00:00:00Z" } : {}),
  };
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata,
    spec: podTemplateAt(pod.version)["spec"] ?? {},
    status: yaml(pod.status ?? "{phase: Running}"),
  };
}

/**
 * The rollout status of an Elastic object that declares `version` and reports `status.version`. By
 * default it is green, and its generation (2) is observed.
 */
export function elasticRollout(
  id: string,
  version: string,
  status: { readonly version?: string | undefined; readonly otherFields?: string } = {},
): RolloutStatus {
  const reported = status.version === undefined ? {} : { version: status.version };
  const otherFields = yaml(status.otherFields ?? "{observedGeneration: 2, health: green}");
  const object = {
    ...liveObject(id),
    spec: { version, count: 1 },
    status: { ...reported, ...otherFields },
  };
  return rolloutStatusOf(object, {
    facts: { hasStatusSubresource: true, declaresObservedGeneration: true },
  });
}

/** One end of a dependency, in this stack: the object is present, and its live spec matches Git. */
export function endpointOf(
  rollout: RolloutStatus,
  overrides: Partial<EdgeEndpoint> = {},
): EdgeEndpoint {
  return {
    id: idOf(rollout.object),
    observation: "present",
    rollout,
    desired: rollout.object,
    change: "none",
    memos: new Memos(),
    isRecreated: false,
    isDrifted: false,
    error: undefined,
    stall: undefined,
    ...overrides,
  };
}

/** An edge endpoint that is not in the cluster. */
export function absentEndpoint(id: string, overrides: Partial<EdgeEndpoint> = {}): EdgeEndpoint {
  const base = endpointOf(rolloutStatusOf(liveObject(id)));
  return { ...base, observation: "absent", rollout: undefined, desired: undefined, ...overrides };
}

export function edgeBetween(
  ends: { readonly dependent: EdgeEndpoint; readonly target: EdgeEndpoint; readonly gate: Gate },
  overrides: Partial<Edge> = {},
): Edge {
  const { dependent, target, gate } = ends;
  const { origin = "test" } = overrides;
  return makeEdge({ dependent: dependent.id, target: target.id, gate, origin }, overrides);
}

/** A verdict on one line: `ok`, `RollingOut: 2 of 3 pods updated`, `failed: …`. */
export function briefVerdict(verdict: Verdict): string {
  switch (verdict.kind) {
    case "ok":
      return "ok";
    case "waiting":
      return `${verdict.reason}: ${verdict.message}`;
    case "failed":
      return `failed: ${verdict.message}`;
  }
}

/**
 * A gate result on one line: `open`, or `VersionBehind, wants 9.1.0, has 8.19.2`. A gate that
 * is open only because unknown versions are allowed is shown as `allowed: …`.
 */
export function briefGateResult(result: GateResult): string {
  const lines = [
    ...result.blockers.map(briefBlocker),
    ...result.overrides.map((each) => `allowed: ${each.detail}`),
  ];
  return lines.length === 0 ? "open" : lines.join(" + ");
}

function briefBlocker(blocker: Blocker): string {
  return `${blocker.reason}, wants ${blocker.want}, has ${blocker.have}`;
}
