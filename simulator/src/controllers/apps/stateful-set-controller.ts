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
import { omitUndefined } from "../../base/fields.ts";
import type { StatusError } from "../../base/status-error.ts";
import { locationIn, STATEFUL_SETS, VOLUME_CLAIMS } from "../../kinds/model/collections.ts";
import type { ObjectLocation } from "../../store/object-store.ts";
import { claimObjects, omitEmpty, podFromTemplate } from "../pods/pod-control.ts";
import { isAvailable, isFinished, isReady, requeueWhenAvailable } from "../pods/pod-state.ts";
import {
  type RevisionHistory,
  syncRevisionHistory,
  templateOfRevision,
  trimHistory,
} from "../pods/revision-history.ts";
import {
  type ClusterView,
  type Controller,
  NO_WRITES,
  type ReconcileResult,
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

const REVISION_METADATA = { hashLabel: "controller.kubernetes.io/hash" };

/**
 * Keeps the numbered pods of StatefulSets.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/statefulset/
 */
export function statefulSetController(): Controller {
  return {
    name: "statefulset-controller",
    userAgent: "kube-controller-manager",
    affectedObjects: (change) =>
      selfOrController(change, { collection: STATEFUL_SETS, kind: "StatefulSet" }),
    reconcile,
    reportError,
  };
}

function reconcile(location: ObjectLocation, view: ClusterView): ReconcileResult {
  const statefulSet = view.get(location);
  if (statefulSet === undefined || isTerminating(statefulSet)) return NO_WRITES;
  const ownershipWrites = claimObjects(statefulSet, "Pod", view);
  if (ownershipWrites.length > 0) return { writes: ownershipWrites };
  const history = syncRevisionHistory(statefulSet, view, REVISION_METADATA);
  if (history.updateRevision === undefined) return { writes: history.writes };
  const state = statefulSetState(statefulSet, history, view);
  const podWrites = nextPodWrites(state, view);
  if (podWrites.length > 0) return { writes: podWrites };
  const pods = [...state.pods.values()];
  const status = statusOf(state);
  const revisionsInUse = new Set([
    state.updateRevision,
    textAt(status, "currentRevision") ?? "",
    ...pods.map(podRevision),
  ]);
  return {
    writes: [
      ...writeStatus(statefulSet, status),
      ...trimHistory(statefulSet, history, revisionsInUse),
    ],
    ...requeueWhenAvailable(pods, state.minReadySeconds, view.now),
  };
}

/** @see https://kubernetes.io/docs/reference/kubernetes-api/workload-resources/stateful-set-v1/#StatefulSetStatus */
function statusOf(state: StatefulSetState): JsonObject {
  const { statefulSet, replicas, isOnDelete, currentRevision, updateRevision, minReadySeconds } =
    state;
  const pods = [...state.pods.values()];
  const livePods = pods.filter((pod) => !isTerminating(pod));
  const updatedCount = livePods.filter((pod) => podRevision(pod) === updateRevision).length;
  const currentCount = livePods.filter((pod) => podRevision(pod) === currentRevision).length;
  const readyCount = pods.filter(isReady).length;
  const isComplete = [pods.length, updatedCount, readyCount].every((count) => count === replicas);
  const shouldAdvanceCurrentRevision = isComplete && !isOnDelete;
  const conditions = conditionsOf(statefulSet);
  const statusWithoutConditions = omitUndefined({
    observedGeneration: numberAt(statefulSet, "metadata", "generation") ?? 1,
    replicas: pods.length,
    readyReplicas: omitZero(readyCount),
    currentReplicas: omitZero(shouldAdvanceCurrentRevision ? updatedCount : currentCount),
    updatedReplicas: omitZero(updatedCount),
    availableReplicas: pods.filter((pod) => isAvailable(pod, minReadySeconds, state.now)).length,
    currentRevision: shouldAdvanceCurrentRevision ? updateRevision : currentRevision,
    updateRevision,
    collisionCount: numberAt(statefulSet, "status", "collisionCount") ?? 0,
  });
  return conditions.length === 0
    ? statusWithoutConditions
    : { ...statusWithoutConditions, conditions };
}

function reportError(
  location: ObjectLocation,
  view: ClusterView,
  error: StatusError,
): readonly Write[] {
  const statefulSet = view.get(location);
  if (statefulSet === undefined) return [];
  const history = syncRevisionHistory(statefulSet, view, REVISION_METADATA);
  // The new ControllerRevision's name is taken. A higher collision count gives it another name.
  if (error.reason === "AlreadyExists" && history.updateRevision === undefined) {
    const collisionCount = (numberAt(statefulSet, "status", "collisionCount") ?? 0) + 1;
    return writeStatus(statefulSet, {
      ...statusOf(statefulSetState(statefulSet, history, view)),
      collisionCount,
    });
  }
  if (error.code === 409) return [];
  const message = `create Pod in StatefulSet ${idOf(statefulSet).name} failed error: ${error.message}`;
  const status = statusOf(statefulSetState(statefulSet, history, view));
  return [warningEvent(statefulSet, "FailedCreate", message), ...writeStatus(statefulSet, status)];
}

/** The inputs for reconciling one StatefulSet. */
interface StatefulSetState {
  readonly statefulSet: JsonObject;
  readonly replicas: number;
  /** The lowest ordinal. */
  readonly startOrdinal: number;
  readonly isParallel: boolean;
  readonly isOnDelete: boolean;
  /** Pods with an ordinal below `startOrdinal + partition` are not updated. */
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
  statefulSet: JsonObject,
  history: RevisionHistory,
  view: ClusterView,
): StatefulSetState {
  const updateRevision =
    history.updateRevision === undefined ? "" : idOf(history.updateRevision).name;
  const revisionInStatus = textAt(statefulSet, "status", "currentRevision");
  const currentRevisionExists = history.revisions.some(
    (each) => idOf(each).name === revisionInStatus,
  );
  return {
    statefulSet,
    replicas: numberAt(statefulSet, "spec", "replicas") ?? 1,
    startOrdinal: numberAt(statefulSet, "spec", "ordinals", "start") ?? 0,
    isParallel: textAt(statefulSet, "spec", "podManagementPolicy") === "Parallel",
    isOnDelete: textAt(statefulSet, "spec", "updateStrategy", "type") === "OnDelete",
    partition: numberAt(statefulSet, "spec", "updateStrategy", "rollingUpdate", "partition") ?? 0,
    minReadySeconds: numberAt(statefulSet, "spec", "minReadySeconds") ?? 0,
    pods: podsByOrdinal(statefulSet, view),
    history,
    currentRevision:
      revisionInStatus !== undefined && currentRevisionExists ? revisionInStatus : updateRevision,
    updateRevision,
    now: view.now,
  };
}

/** The name of a pod's ControllerRevision. */
function podRevision(pod: JsonObject): string {
  return labelOf(pod, "controller-revision-hash") ?? "";
}

function podsByOrdinal(
  statefulSet: JsonObject,
  view: ClusterView,
): ReadonlyMap<number, JsonObject> {
  const prefix = `${idOf(statefulSet).name}-`;
  const ownedPods = controlledObjects(statefulSet, "Pod", view);
  return new Map(ownedPods.map((pod) => [Number(idOf(pod).name.slice(prefix.length)), pod]));
}

/**
 * The most pods that one reconcile creates or deletes for a StatefulSet with
 * `podManagementPolicy: Parallel`.
 */
const BURST_MAX = 50;

/**
 * The next pod writes. Missing pods are created in ascending order. Excess pods and then outdated
 * pods are deleted in descending order.
 * @see
 * https://kubernetes.io/docs/concepts/workloads/controllers/statefulset/#deployment-and-scaling-guarantees
 */
function nextPodWrites(state: StatefulSetState, view: ClusterView): readonly Write[] {
  const scaleUpResult = scaleUp(state, view);
  if (!scaleUpResult.mayContinue) return scaleUpResult.writes;
  const scaleDownResult = scaleDown(state);
  // `BURST_MAX` counts pods, and each pod takes up to four writes: the pod, a PersistentVolumeClaim, and
  // an Event for each.
  const writes = [...scaleUpResult.writes, ...scaleDownResult.writes].slice(0, BURST_MAX * 4);
  if (!scaleDownResult.mayContinue || writes.length > 0 || state.isOnDelete) return writes;
  return rollingUpdate(state);
}

interface PhaseResult {
  readonly writes: readonly Write[];
  /**
   * Whether the next phase may run in this reconcile. The phases are scale up, scale down and rolling
   * update.
   */
  readonly mayContinue: boolean;
}

function scaleUp(state: StatefulSetState, view: ClusterView): PhaseResult {
  const { replicas, startOrdinal, pods, isParallel } = state;
  const writes: Write[] = [];
  for (let ordinal = startOrdinal; ordinal < startOrdinal + replicas; ordinal += 1) {
    const pod = pods.get(ordinal);
    writes.push(
      ...(pod === undefined
        ? createStatefulPod(state, ordinal, view)
        : deleteIfFinished(state, pod)),
    );
    if (!isParallel && !isRunningAndAvailable(state, pod)) return { writes, mayContinue: false };
    if (writes.length > BURST_MAX * 4) break;
  }
  return { writes, mayContinue: true };
}

function deleteIfFinished({ statefulSet }: StatefulSetState, pod: JsonObject): readonly Write[] {
  if (!isFinished(pod) || isTerminating(pod)) return [];
  const { namespace, name } = idOf(pod);
  const message = `StatefulSet ${namespace}/${idOf(statefulSet).name} is recreating failed Pod ${name}`;
  return [remove(pod), warningEvent(statefulSet, "RecreatingFailedPod", message)];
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

function scaleDown(state: StatefulSetState): PhaseResult {
  const { statefulSet, replicas, startOrdinal, pods, isParallel } = state;
  const excessPods = [...pods]
    .filter(([ordinal]) => ordinal < startOrdinal || ordinal >= startOrdinal + replicas)
    .toSorted(([a], [b]) => b - a)
    .map(([, pod]) => pod);
  // With `OrderedReady`, an unhealthy pod is deleted only if no lower excess pod is unhealthy too.
  const lowestUnhealthyPod = excessPods.findLast((pod) => !isRunningAndAvailable(state, pod));
  const writes: Write[] = [];
  for (const pod of excessPods) {
    if (isTerminating(pod)) {
      if (isParallel) continue;
      return { writes, mayContinue: false };
    }
    if (!isParallel && !isRunningAndAvailable(state, pod) && pod !== lowestUnhealthyPod) {
      return { writes, mayContinue: false };
    }
    writes.push(...deleteStatefulPod(statefulSet, pod));
    if (!isParallel) return { writes, mayContinue: false };
  }
  return { writes, mayContinue: excessPods.length === 0 };
}

/** Replaces outdated pods one at a time, from the highest ordinal down to the partition. */
function rollingUpdate(state: StatefulSetState): readonly Write[] {
  const { statefulSet, replicas, startOrdinal, partition, pods, updateRevision } = state;
  for (
    let ordinal = startOrdinal + replicas - 1;
    ordinal >= startOrdinal + partition;
    ordinal -= 1
  ) {
    const pod = pods.get(ordinal);
    if (pod === undefined) return [];
    if (podRevision(pod) !== updateRevision && !isTerminating(pod)) {
      return deleteStatefulPod(statefulSet, pod);
    }
    if (!isRunningAndAvailable(state, pod)) return [];
  }
  return [];
}

function deleteStatefulPod(statefulSet: JsonObject, pod: JsonObject): readonly Write[] {
  const message = `delete Pod ${idOf(pod).name} in StatefulSet ${idOf(statefulSet).name} successful`;
  return [remove(pod), normalEvent(statefulSet, "SuccessfulDelete", message)];
}

/**
 * Creates one pod of a StatefulSet, preceded by those of its PersistentVolumeClaims that do not exist
 * yet.
 */
function createStatefulPod(
  state: StatefulSetState,
  ordinal: number,
  view: ClusterView,
): readonly Write[] {
  const { statefulSet } = state;
  const { name } = idOf(statefulSet);
  const podName = `${name}-${ordinal}`;
  const claims = listAt(statefulSet, "spec", "volumeClaimTemplates").map((each) =>
    newClaim(statefulSet, each, ordinal),
  );
  const missingClaims = claims.filter(
    (claim) => view.get(locationIn(VOLUME_CLAIMS, claim)) === undefined,
  );
  return [
    ...missingClaims.flatMap((claim) => [
      create(claim),
      normalEvent(
        statefulSet,
        "SuccessfulCreate",
        `create Claim ${idOf(claim).name} Pod ${podName} in StatefulSet ${name} success`,
      ),
    ]),
    create(newStatefulPod(state, ordinal)),
    normalEvent(
      statefulSet,
      "SuccessfulCreate",
      `create Pod ${podName} in StatefulSet ${name} successful`,
    ),
  ];
}

function newStatefulPod(state: StatefulSetState, ordinal: number): JsonObject {
  const {
    statefulSet,
    startOrdinal,
    partition,
    isOnDelete,
    currentRevision,
    updateRevision,
    history,
  } = state;
  const { name } = idOf(statefulSet);
  const usesCurrentRevision = !isOnDelete && ordinal < startOrdinal + partition;
  const revision = usesCurrentRevision ? currentRevision : updateRevision;
  const controllerRevision = history.revisions.find((each) => idOf(each).name === revision);
  const pod = podFromTemplate(
    statefulSet,
    templateOfRevision(controllerRevision) ?? podTemplateOf(statefulSet) ?? {},
    {
      name: `${name}-${ordinal}`,
      generateName: `${name}-`,
      labels: {
        "apps.kubernetes.io/pod-index": `${ordinal}`,
        "controller-revision-hash": revision,
        "statefulset.kubernetes.io/pod-name": `${name}-${ordinal}`,
      },
    },
  );
  return { ...pod, spec: statefulPodSpec(statefulSet, objectAt(pod, "spec") ?? {}, ordinal) };
}

/**
 * Sets the pod's hostname and subdomain, and adds a volume for each claim template. Such a volume
 * replaces one of the same name in the pod template.
 */
function statefulPodSpec(statefulSet: JsonObject, spec: JsonObject, ordinal: number): JsonObject {
  const { name } = idOf(statefulSet);
  const claimVolumes = listAt(statefulSet, "spec", "volumeClaimTemplates").map((each) => {
    const volume = textAt(each, "metadata", "name") ?? "";
    const claimName = `${volume}-${name}-${ordinal}`;
    return { name: volume, persistentVolumeClaim: { claimName } };
  });
  const otherVolumes = listAt(spec, "volumes").filter(
    (each) => !claimVolumes.some((volume) => volume.name === textAt(each, "name")),
  );
  const volumes = [...claimVolumes, ...otherVolumes];
  return omitUndefined({
    ...spec,
    hostname: `${name}-${ordinal}`,
    subdomain: textAt(statefulSet, "spec", "serviceName"),
    volumes: volumes.length === 0 ? undefined : volumes,
  });
}

function newClaim(statefulSet: JsonObject, template: Json, ordinal: number): JsonObject {
  const { namespace, name } = idOf(statefulSet);
  const labels = {
    ...objectAt(template, "metadata", "labels"),
    ...objectAt(statefulSet, "spec", "selector", "matchLabels"),
  };
  return {
    apiVersion: "v1",
    kind: "PersistentVolumeClaim",
    metadata: omitUndefined({
      name: `${textAt(template, "metadata", "name") ?? ""}-${name}-${ordinal}`,
      namespace,
      labels: omitEmpty(labels),
      annotations: objectAt(template, "metadata", "annotations"),
    }),
    spec: objectAt(template, "spec") ?? {},
  };
}
