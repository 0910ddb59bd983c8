import {
  type Json,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/object/json.ts";
import {
  idOf,
  isTerminating,
  labelOf,
  podTemplateOf,
} from "../../../../src/core/object/live-object.ts";
import { conditionsOf } from "../../base/conditions.ts";
import { definedOnly } from "../../base/fields.ts";
import type { StatusError } from "../../base/status-error.ts";
import { placeIn, STATEFUL_SETS, VOLUME_CLAIMS } from "../../kinds/model/collections.ts";
import type { Place } from "../../store/object-store.ts";
import { claimObjects, podFromTemplate, someOf } from "../pods/pod-control.ts";
import { isAvailable, isFinished, isReady, untilAvailable } from "../pods/pod-facts.ts";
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
  SETTLED,
} from "../runtime/controller.ts";
import { controlledObjects, selfOrController } from "../runtime/ownership.ts";
import { create, orNone, remove, tell, type Write, warn, writeStatus } from "../runtime/writes.ts";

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
    reportRefusal,
  };
}

function decide(place: Place, view: ClusterView): Decision {
  const set = view.get(place);
  if (set === undefined || isTerminating(set)) return SETTLED;
  const claims = claimObjects(set, "Pod", view);
  if (claims.length > 0) return { writes: claims };
  const history = readHistory(set, view, STYLE);
  if (history.present === undefined) return { writes: history.writes };
  const facts = statefulSetFacts(set, history, view);
  const steps = statefulSetSteps(facts, view);
  if (steps.length > 0) return { writes: steps };
  const pods = [...facts.pods.values()];
  const status = statusOf(facts);
  const inUse = new Set([
    facts.updateRevision,
    textAt(status, "currentRevision") ?? "",
    ...pods.map(podRevision),
  ]);
  return {
    writes: [...writeStatus(set, status), ...trimHistory(set, history, inUse)],
    ...untilAvailable(pods, facts.minReadySeconds, view.now),
  };
}

/** @see https://kubernetes.io/docs/reference/kubernetes-api/workload-resources/stateful-set-v1/#StatefulSetStatus */
function statusOf(facts: StatefulSetFacts): JsonObject {
  const { set, replicas, isOnDelete, currentRevision, updateRevision, minReadySeconds } = facts;
  const pods = [...facts.pods.values()];
  const staying = pods.filter((pod) => !isTerminating(pod));
  const updated = staying.filter((pod) => podRevision(pod) === updateRevision).length;
  const current = staying.filter((pod) => podRevision(pod) === currentRevision).length;
  const ready = pods.filter(isReady).length;
  const isComplete = [pods.length, updated, ready].every((count) => count === replicas);
  const isMoved = isComplete && !isOnDelete;
  const conditions = conditionsOf(set);
  const counts = definedOnly({
    observedGeneration: numberAt(set, "metadata", "generation") ?? 1,
    replicas: pods.length,
    readyReplicas: orNone(ready),
    currentReplicas: orNone(isMoved ? updated : current),
    updatedReplicas: orNone(updated),
    availableReplicas: pods.filter((pod) => isAvailable(pod, minReadySeconds, facts.now)).length,
    currentRevision: isMoved ? updateRevision : currentRevision,
    updateRevision,
    collisionCount: numberAt(set, "status", "collisionCount") ?? 0,
  });
  return conditions.length === 0 ? counts : { ...counts, conditions };
}

function reportRefusal(place: Place, view: ClusterView, refusal: StatusError): readonly Write[] {
  const set = view.get(place);
  if (set === undefined) return [];
  const history = readHistory(set, view, STYLE);
  if (refusal.reason === "AlreadyExists" && history.present === undefined) {
    const collisionCount = (numberAt(set, "status", "collisionCount") ?? 0) + 1;
    return writeStatus(set, { ...statusOf(statefulSetFacts(set, history, view)), collisionCount });
  }
  if (refusal.code === 409) return [];
  const text = `create Pod in StatefulSet ${idOf(set).name} failed error: ${refusal.message}`;
  const status = statusOf(statefulSetFacts(set, history, view));
  return [warn(set, "FailedCreate", text), ...writeStatus(set, status)];
}

/** The inputs for reconciling one StatefulSet. */
interface StatefulSetFacts {
  readonly set: JsonObject;
  readonly replicas: number;
  /** The lowest ordinal. */
  readonly start: number;
  readonly isParallel: boolean;
  readonly isOnDelete: boolean;
  /** Pods with an ordinal below `start + partition` are not updated. */
  readonly partition: number;
  readonly minReadySeconds: number;
  /** The pods that it controls, by ordinal. */
  readonly pods: ReadonlyMap<number, JsonObject>;
  readonly history: RevisionHistory;
  /** Name of the revision that all pods had when the last rollout ended. */
  readonly currentRevision: string;
  /** Name of the revision of the current template. */
  readonly updateRevision: string;
  readonly now: number;
}

function statefulSetFacts(
  set: JsonObject,
  history: RevisionHistory,
  view: ClusterView,
): StatefulSetFacts {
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

/** The name of the revision that a pod was made from. */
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
function statefulSetSteps(facts: StatefulSetFacts, view: ClusterView): readonly Write[] {
  const filled = fill(facts, view);
  if (!filled.goesOn) return filled.writes;
  const shrunk = shrink(facts);
  const writes = [...filled.writes, ...shrunk.writes].slice(0, BURST * 4);
  if (!shrunk.goesOn || writes.length > 0 || facts.isOnDelete) return writes;
  return update(facts);
}

interface Steps {
  readonly writes: readonly Write[];
  /** Whether the next phase may run in this reconcile. */
  readonly goesOn: boolean;
}

function fill(facts: StatefulSetFacts, view: ClusterView): Steps {
  const { replicas, start, pods, isParallel } = facts;
  const writes: Write[] = [];
  for (let ordinal = start; ordinal < start + replicas; ordinal += 1) {
    const pod = pods.get(ordinal);
    writes.push(
      ...(pod === undefined ? createMember(facts, ordinal, view) : replaceEnded(facts, pod)),
    );
    if (!isParallel && !isSettled(facts, pod)) return { writes, goesOn: false };
    if (writes.length > BURST * 4) break;
  }
  return { writes, goesOn: true };
}

function replaceEnded({ set }: StatefulSetFacts, pod: JsonObject): readonly Write[] {
  if (!isFinished(pod) || isTerminating(pod)) return [];
  const { namespace, name } = idOf(pod);
  const text = `StatefulSet ${namespace}/${idOf(set).name} is recreating failed Pod ${name}`;
  return [remove(pod), warn(set, "RecreatingFailedPod", text)];
}

/** Whether the controller may move on from this pod to the next ordinal. */
function isSettled(facts: StatefulSetFacts, pod: JsonObject | undefined): boolean {
  return (
    pod !== undefined &&
    textAt(pod, "status", "phase") === "Running" &&
    !isTerminating(pod) &&
    isAvailable(pod, facts.minReadySeconds, facts.now)
  );
}

function shrink(facts: StatefulSetFacts): Steps {
  const { set, replicas, start, pods, isParallel } = facts;
  const condemned = [...pods]
    .filter(([ordinal]) => ordinal < start || ordinal >= start + replicas)
    .toSorted(([a], [b]) => b - a)
    .map(([, pod]) => pod);
  const firstUnhealthy = condemned.findLast((pod) => !isSettled(facts, pod));
  const writes: Write[] = [];
  for (const pod of condemned) {
    if (isTerminating(pod)) {
      if (isParallel) continue;
      return { writes, goesOn: false };
    }
    if (!isParallel && !isSettled(facts, pod) && pod !== firstUnhealthy) {
      return { writes, goesOn: false };
    }
    writes.push(...deleteMember(set, pod));
    if (!isParallel) return { writes, goesOn: false };
  }
  return { writes, goesOn: condemned.length === 0 };
}

/** Replaces outdated pods one at a time, from the highest ordinal down to the partition. */
function update(facts: StatefulSetFacts): readonly Write[] {
  const { set, replicas, start, partition, pods, updateRevision } = facts;
  for (let ordinal = start + replicas - 1; ordinal >= start + partition; ordinal -= 1) {
    const pod = pods.get(ordinal);
    if (pod === undefined) return [];
    if (podRevision(pod) !== updateRevision && !isTerminating(pod)) return deleteMember(set, pod);
    if (!isSettled(facts, pod)) return [];
  }
  return [];
}

function deleteMember(set: JsonObject, pod: JsonObject): readonly Write[] {
  const text = `delete Pod ${idOf(pod).name} in StatefulSet ${idOf(set).name} successful`;
  return [remove(pod), tell(set, "SuccessfulDelete", text)];
}

/** Creates one pod of a StatefulSet, after any of its claims that are missing. */
function createMember(
  facts: StatefulSetFacts,
  ordinal: number,
  view: ClusterView,
): readonly Write[] {
  const { set } = facts;
  const { name } = idOf(set);
  const podName = `${name}-${ordinal}`;
  const claims = listAt(set, "spec", "volumeClaimTemplates").map((each) =>
    claimOf(set, each, ordinal),
  );
  const missing = claims.filter((claim) => view.get(placeIn(VOLUME_CLAIMS, claim)) === undefined);
  return [
    ...missing.flatMap((claim) => [
      create(claim),
      tell(
        set,
        "SuccessfulCreate",
        `create Claim ${idOf(claim).name} Pod ${podName} in StatefulSet ${name} success`,
      ),
    ]),
    create(memberOf(facts, ordinal)),
    tell(set, "SuccessfulCreate", `create Pod ${podName} in StatefulSet ${name} successful`),
  ];
}

function memberOf(facts: StatefulSetFacts, ordinal: number): JsonObject {
  const { set, start, partition, isOnDelete, currentRevision, updateRevision, history } = facts;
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
      labels: someOf(labels),
      annotations: objectAt(template, "metadata", "annotations"),
    }),
    spec: objectAt(template, "spec") ?? {},
  };
}
