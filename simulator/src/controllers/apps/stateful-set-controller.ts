import {
  type Json,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import {
  idOf,
  isTerminating,
  labelOf,
  podTemplateOf,
} from "../../../../src/core/model/object/live-object.ts";
import { conditionsOf } from "../../base/conditions.ts";
import { definedOnly } from "../../base/fields.ts";
import type { StatusError } from "../../base/status-error.ts";
import { locationIn, STATEFUL_SETS, VOLUME_CLAIMS } from "../../kinds/model/collections.ts";
import type { ObjectLocation } from "../../store/object-store.ts";
import { claimObjects, omitEmpty, podFromTemplate } from "../pods/pod-control.ts";
import { isAvailable, isFinished, isReady, untilAvailable } from "../pods/pod-state.ts";
import {
  type RevisionHistory,
  readHistory,
  templateOfRevision,
  trimHistory,
} from "../pods/revision-history.ts";
import {
  type ClusterView,
  type Controller,
  type Decision,
  NO_WRITES,
} from "../runtime/controller.ts";
import { controlledObjects, selfOrController } from "../runtime/ownership.ts";
import {
  create,
  normalEvent,
  omitZero,
  remove,
  type Write,
  warningEvent,
  writeStatus,
} from "../runtime/writes.ts";

const STYLE = { hashLabel: "controller.kubernetes.io/hash" };

/**
 * Keeps the numbered pods of StatefulSets.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/statefulset/
 */
export function statefulSetController(): Controller {
  return {
    name: "statefulset-controller",
    userAgent: "kube-controller-manager",
    concerns: (change) =>
      selfOrController(change, { collection: STATEFUL_SETS, kind: "StatefulSet" }),
    decide,
    reportError,
  };
}

function decide(location: ObjectLocation, view: ClusterView): Decision {
  const set = view.get(location);
  if (set === undefined || isTerminating(set)) return NO_WRITES;
  const claims = claimObjects(set, "Pod", view);
  if (claims.length > 0) return { writes: claims };
  const history = readHistory(set, view, STYLE);
  if (history.present === undefined) return { writes: history.writes };
  const state = statefulSetState(set, history, view);
  const steps = statefulSetSteps(state, view);
  if (steps.length > 0) return { writes: steps };
  const pods = [...state.pods.values()];
  const status = statusOf(state);
  const inUse = new Set([
    state.updateRevision,
    textAt(status, "currentRevision") ?? "",
    ...pods.map(podRevision),
  ]);
  return {
    writes: [...writeStatus(set, status), ...trimHistory(set, history, inUse)],
    ...untilAvailable(pods, state.minReadySeconds, view.now),
  };
}

/** @see https://kubernetes.io/docs/reference/kubernetes-api/workload-resources/stateful-set-v1/#StatefulSetStatus */
function statusOf(state: StatefulSetState): JsonObject {
  const { set, replicas, isOnDelete, currentRevision, updateRevision, minReadySeconds } = state;
  const pods = [...state.pods.values()];
  const notTerminating = pods.filter((pod) => !isTerminating(pod));
  const updated = notTerminating.filter((pod) => podRevision(pod) === updateRevision).length;
  const current = notTerminating.filter((pod) => podRevision(pod) === currentRevision).length;
  const ready = pods.filter(isReady).length;
  const isComplete = [pods.length, updated, ready].every((count) => count === replicas);
  const advancesRevision = isComplete && !isOnDelete;
  const conditions = conditionsOf(set);
  const counts = definedOnly({
    observedGeneration: numberAt(set, "metadata", "generation") ?? 1,
    replicas: pods.length,
    readyReplicas: omitZero(ready),
    currentReplicas: omitZero(advancesRevision ? updated : current),
    updatedReplicas: omitZero(updated),
    availableReplicas: pods.filter((pod) => isAvailable(pod, minReadySeconds, state.now)).length,
    currentRevision: advancesRevision ? updateRevision : currentRevision,
    updateRevision,
    collisionCount: numberAt(set, "status", "collisionCount") ?? 0,
  });
  return conditions.length === 0 ? counts : { ...counts, conditions };
}

function reportError(
  location: ObjectLocation,
  view: ClusterView,
  error: StatusError,
): readonly Write[] {
  const set = view.get(location);
  if (set === undefined) return [];
  const history = readHistory(set, view, STYLE);
  if (error.reason === "AlreadyExists" && history.present === undefined) {
    const collisionCount = (numberAt(set, "status", "collisionCount") ?? 0) + 1;
    return writeStatus(set, { ...statusOf(statefulSetState(set, history, view)), collisionCount });
  }
  if (error.code === 409) return [];
  const text = `create Pod in StatefulSet ${idOf(set).name} failed error: ${error.message}`;
  const status = statusOf(statefulSetState(set, history, view));
  return [warningEvent(set, "FailedCreate", text), ...writeStatus(set, status)];
}

/** The inputs for reconciling one StatefulSet. */
interface StatefulSetState {
  readonly set: JsonObject;
  readonly replicas: number;
  /** The lowest ordinal. */
  readonly start: number;
  readonly isParallel: boolean;
  readonly isOnDelete: boolean;
  /** Pods with an ordinal below `start + partition` are not updated. */
  readonly partition: number;
  readonly minReadySeconds: number;
  /** The StatefulSet's pods, by ordinal. */
  readonly pods: ReadonlyMap<number, JsonObject>;
  readonly history: RevisionHistory;
  /** Name of the revision that all pods had when the last rollout ended. */
  readonly currentRevision: string;
  /** Name of the revision of the current template. */
  readonly updateRevision: string;
  readonly now: number;
}

function statefulSetState(
  set: JsonObject,
  history: RevisionHistory,
  view: ClusterView,
): StatefulSetState {
  const updateRevision = history.present === undefined ? "" : idOf(history.present).name;
  const current = textAt(set, "status", "currentRevision");
  const isKept = history.all.some((each) => idOf(each).name === current);
  return {
    set,
    replicas: numberAt(set, "spec", "replicas") ?? 1,
    start: numberAt(set, "spec", "ordinals", "start") ?? 0,
    isParallel: textAt(set, "spec", "podManagementPolicy") === "Parallel",
    isOnDelete: textAt(set, "spec", "updateStrategy", "type") === "OnDelete",
    partition: numberAt(set, "spec", "updateStrategy", "rollingUpdate", "partition") ?? 0,
    minReadySeconds: numberAt(set, "spec", "minReadySeconds") ?? 0,
    pods: podsByOrdinal(set, view),
    history,
    currentRevision: current !== undefined && isKept ? current : updateRevision,
    updateRevision,
    now: view.now,
  };
}

/** The name of a pod's ControllerRevision. */
function podRevision(pod: JsonObject): string {
  return labelOf(pod, "controller-revision-hash") ?? "";
}

function podsByOrdinal(set: JsonObject, view: ClusterView): ReadonlyMap<number, JsonObject> {
  const prefix = `${idOf(set).name}-`;
  const owned = controlledObjects(set, "Pod", view);
  return new Map(owned.map((pod) => [Number(idOf(pod).name.slice(prefix.length)), pod]));
}

/** The most pods of a `Parallel` set created or deleted in one reconcile. */
const BURST = 50;

/**
 * The next pod writes. Missing pods are created in ascending order. Excess pods and then outdated
 * pods are deleted in descending order.
 * @see
 * https://kubernetes.io/docs/concepts/workloads/controllers/statefulset/#deployment-and-scaling-guarantees
 */
function statefulSetSteps(state: StatefulSetState, view: ClusterView): readonly Write[] {
  const filled = scaleUp(state, view);
  if (!filled.mayContinue) return filled.writes;
  const shrunk = scaleDown(state);
  const writes = [...filled.writes, ...shrunk.writes].slice(0, BURST * 4);
  if (!shrunk.mayContinue || writes.length > 0 || state.isOnDelete) return writes;
  return update(state);
}

interface Steps {
  readonly writes: readonly Write[];
  /** Whether the next phase may run in this reconcile. */
  readonly mayContinue: boolean;
}

function scaleUp(state: StatefulSetState, view: ClusterView): Steps {
  const { replicas, start, pods, isParallel } = state;
  const writes: Write[] = [];
  for (let ordinal = start; ordinal < start + replicas; ordinal += 1) {
    const pod = pods.get(ordinal);
    writes.push(
      ...(pod === undefined ? createMember(state, ordinal, view) : replaceEnded(state, pod)),
    );
    if (!isParallel && !isRunningAndAvailable(state, pod)) return { writes, mayContinue: false };
    if (writes.length > BURST * 4) break;
  }
  return { writes, mayContinue: true };
}

function replaceEnded({ set }: StatefulSetState, pod: JsonObject): readonly Write[] {
  if (!isFinished(pod) || isTerminating(pod)) return [];
  const { namespace, name } = idOf(pod);
  const text = `StatefulSet ${namespace}/${idOf(set).name} is recreating failed Pod ${name}`;
  return [remove(pod), warningEvent(set, "RecreatingFailedPod", text)];
}

/** Whether the controller may move on from this pod to the next ordinal. */
function isRunningAndAvailable(state: StatefulSetState, pod: JsonObject | undefined): boolean {
  return (
    pod !== undefined &&
    textAt(pod, "status", "phase") === "Running" &&
    !isTerminating(pod) &&
    isAvailable(pod, state.minReadySeconds, state.now)
  );
}

function scaleDown(state: StatefulSetState): Steps {
  const { set, replicas, start, pods, isParallel } = state;
  const condemned = [...pods]
    .filter(([ordinal]) => ordinal < start || ordinal >= start + replicas)
    .toSorted(([a], [b]) => b - a)
    .map(([, pod]) => pod);
  const firstUnhealthy = condemned.findLast((pod) => !isRunningAndAvailable(state, pod));
  const writes: Write[] = [];
  for (const pod of condemned) {
    if (isTerminating(pod)) {
      if (isParallel) continue;
      return { writes, mayContinue: false };
    }
    if (!isParallel && !isRunningAndAvailable(state, pod) && pod !== firstUnhealthy) {
      return { writes, mayContinue: false };
    }
    writes.push(...deleteMember(set, pod));
    if (!isParallel) return { writes, mayContinue: false };
  }
  return { writes, mayContinue: condemned.length === 0 };
}

/** Replaces outdated pods one at a time, from the highest ordinal down to the partition. */
function update(state: StatefulSetState): readonly Write[] {
  const { set, replicas, start, partition, pods, updateRevision } = state;
  for (let ordinal = start + replicas - 1; ordinal >= start + partition; ordinal -= 1) {
    const pod = pods.get(ordinal);
    if (pod === undefined) return [];
    if (podRevision(pod) !== updateRevision && !isTerminating(pod)) return deleteMember(set, pod);
    if (!isRunningAndAvailable(state, pod)) return [];
  }
  return [];
}

function deleteMember(set: JsonObject, pod: JsonObject): readonly Write[] {
  const text = `delete Pod ${idOf(pod).name} in StatefulSet ${idOf(set).name} successful`;
  return [remove(pod), normalEvent(set, "SuccessfulDelete", text)];
}

/** Creates one pod of a StatefulSet, after any of its claims that are missing. */
function createMember(
  state: StatefulSetState,
  ordinal: number,
  view: ClusterView,
): readonly Write[] {
  const { set } = state;
  const { name } = idOf(set);
  const podName = `${name}-${ordinal}`;
  const claims = listAt(set, "spec", "volumeClaimTemplates").map((each) =>
    claimOf(set, each, ordinal),
  );
  const missing = claims.filter(
    (claim) => view.get(locationIn(VOLUME_CLAIMS, claim)) === undefined,
  );
  return [
    ...missing.flatMap((claim) => [
      create(claim),
      normalEvent(
        set,
        "SuccessfulCreate",
        `create Claim ${idOf(claim).name} Pod ${podName} in StatefulSet ${name} success`,
      ),
    ]),
    create(memberOf(state, ordinal)),
    normalEvent(set, "SuccessfulCreate", `create Pod ${podName} in StatefulSet ${name} successful`),
  ];
}

function memberOf(state: StatefulSetState, ordinal: number): JsonObject {
  const { set, start, partition, isOnDelete, currentRevision, updateRevision, history } = state;
  const { name } = idOf(set);
  const isKept = !isOnDelete && ordinal < start + partition;
  const revision = isKept ? currentRevision : updateRevision;
  const source = history.all.find((each) => idOf(each).name === revision);
  const pod = podFromTemplate(set, templateOfRevision(source) ?? podTemplateOf(set) ?? {}, {
    name: `${name}-${ordinal}`,
    generateName: `${name}-`,
    labels: {
      "apps.kubernetes.io/pod-index": `${ordinal}`,
      "controller-revision-hash": revision,
      "statefulset.kubernetes.io/pod-name": `${name}-${ordinal}`,
    },
  });
  return { ...pod, spec: memberSpec(set, objectAt(pod, "spec") ?? {}, ordinal) };
}

/** Sets the pod's hostname, and mounts its claims in place of volumes with the same name. */
function memberSpec(set: JsonObject, spec: JsonObject, ordinal: number): JsonObject {
  const { name } = idOf(set);
  const own = listAt(set, "spec", "volumeClaimTemplates").map((each) => {
    const volume = textAt(each, "metadata", "name") ?? "";
    const claimName = `${volume}-${name}-${ordinal}`;
    return { name: volume, persistentVolumeClaim: { claimName } };
  });
  const others = listAt(spec, "volumes").filter(
    (each) => !own.some((volume) => volume.name === textAt(each, "name")),
  );
  const volumes = [...own, ...others];
  return definedOnly({
    ...spec,
    hostname: `${name}-${ordinal}`,
    subdomain: textAt(set, "spec", "serviceName"),
    volumes: volumes.length === 0 ? undefined : volumes,
  });
}

function claimOf(set: JsonObject, template: Json, ordinal: number): JsonObject {
  const { namespace, name } = idOf(set);
  const labels = {
    ...objectAt(template, "metadata", "labels"),
    ...objectAt(set, "spec", "selector", "matchLabels"),
  };
  return {
    apiVersion: "v1",
    kind: "PersistentVolumeClaim",
    metadata: definedOnly({
      name: `${textAt(template, "metadata", "name") ?? ""}-${name}-${ordinal}`,
      namespace,
      labels: omitEmpty(labels),
      annotations: objectAt(template, "metadata", "annotations"),
    }),
    spec: objectAt(template, "spec") ?? {},
  };
}
