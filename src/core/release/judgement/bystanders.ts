import { findReachable, sortedUnique } from "../../model/base/collections.ts";
import { type JsonObject, numberAt } from "../../model/object/json.ts";
import { createdAt, generationOf, idOf, isTerminating } from "../../model/object/live-object.ts";
import { type ObjectId, objectKey } from "../../model/object/object-id.ts";
import { hasNeverRolledOut } from "../../plan/policy/claimed-data.ts";
import { stayUpMsOf } from "../../rollout/crashes/recovery.ts";
import {
  isLongRunning,
  isScaledToZero,
  listWorkloads,
  readinessChangeMsOf,
} from "../../rollout/crashes/runs.ts";
import type { Edge } from "../../rollout/graph/model/edge.ts";
import { listContainers } from "../../rollout/pods/containers.ts";
import { findLivePods } from "../../rollout/pods/owned-pods.ts";
import { findPodRevisions } from "../../rollout/pods/revisions.ts";
import type { RolloutStatus } from "../../rollout/rollout-status.ts";
import { conditionStatus } from "../../rollout/status-fields.ts";
import { findWriteTime } from "../../rollout/write-times.ts";
import type { WatchedWorkload } from "../../state/status/judgement.ts";
import type { ObjectStatus } from "../../state/status/status-document.ts";
import { indexCallees } from "./callers.ts";
import type { EmptyService } from "./empty-services.ts";
import { mayRunPods } from "./kinds.ts";

/** An earlier pod is well once it has been ready for this long. In an outage, probes end a run sooner. */
export const WELL_MS = 60_000;
/** A controller creates the first pods of a workload, or the slices of a Service, within this time. */
const CREATED_WITH_MS = 10_000;

/** What the last pass of a stack has seen. */
export interface NearbyStack {
  /** `dependency`: the judged stack has it in `dependsOn`. */
  readonly relation: "own" | "dependency" | "other";
  readonly edges: readonly Edge[];
  readonly rollouts: ReadonlyMap<string, RolloutStatus>;
  readonly objects: readonly ObjectStatus[];
  /** Its objects as Git declares them. */
  readonly manifests: readonly { readonly id: ObjectId; readonly body: JsonObject }[];
  /** The workloads that its newest rollout watches. */
  readonly watched: readonly WatchedWorkload[];
  /** The workloads that its own recent rollouts have changed. */
  readonly changed: ReadonlySet<string>;
  readonly releases: readonly NearbyRelease[];
}

/** A rollout that has changed a workload. */
export interface NearbyRelease {
  readonly id: string;
  /** The name of its commit. */
  readonly by: string;
  readonly atMs: number;
}

interface Trouble {
  readonly id: string;
  /** When it may have begun. A new leader knows only the last crash and an estimate of the first. */
  readonly onsetsMs: readonly number[];
  /** Absent until it has recovered. */
  readonly upAtMs?: number;
  /** It wants pods and has no ready one, or its operator reports a failure. */
  readonly isOut?: boolean;
  /**
   * Set if it has stalled with pods that have never been ready.
   * - `first`: it has had no others.
   * - `beside-ready`: they are those of a rollout, and the earlier ones still serve.
   * - `later`: they have taken the place of others.
   */
  readonly failedStart?: "first" | "beside-ready" | "later";
}

/** Another workload or a Service that is in trouble, or was so in the last minutes. */
export interface Bystander extends Trouble {
  /** `earlier`: a pod of the judged workload's earlier version. */
  readonly relation: "dependency" | "neighbour" | "earlier";
}

/** What has happened around some workloads. */
export interface Nearby {
  readonly bystanders: readonly Bystander[];
  /** Those of their dependencies. */
  readonly releases: readonly NearbyRelease[];
  /** What their settings name as an address. */
  readonly calls: readonly string[];
}

/**
 * Returns a function that lists the bystanders of some workloads. Their dependents are none, because a
 * bad release breaks them. A neighbour is in the same stack, or is an unchanged workload in the same namespace.
 */
export function indexBystanders(
  views: readonly NearbyStack[],
  emptyServices: readonly EmptyService[] = [],
): (ids: readonly string[]) => Nearby {
  const edges = views
    .flatMap((view) => view.edges)
    .map((edge): { from: string; to: string } => ({
      from: objectKey(edge.dependent),
      to: objectKey(edge.target),
    }));
  const [byDependent, byTarget] = [
    Map.groupBy(edges, ({ from }) => from),
    Map.groupBy(edges, ({ to }) => to),
  ];
  const troubles = views.flatMap((view) =>
    listTroubles(view).map((trouble) => ({ trouble, view })),
  );
  // The commit itself may have emptied a Service of its own stack.
  const own = new Set(views.find((view) => view.relation === "own")?.objects.map(({ id }) => id));
  const foreign = emptyServices.filter(({ service }) => !own.has(objectKey(idOf(service))));
  const listCallees = indexCallees(
    new Map(views.flatMap((view) => [...view.rollouts])),
    foreign.map(({ service }) => service),
  );
  const callees = new Map<string, readonly string[]>();
  function listNeeded(id: string): readonly string[] {
    const called = callees.get(id) ?? listCallees(id);
    callees.set(id, called);
    return [...(byDependent.get(id) ?? []).map(({ to }) => to), ...called];
  }
  return (ids) => {
    const targets = findReachable(ids, listNeeded);
    const dependents = findReachable(ids, (id) => (byTarget.get(id) ?? []).map(({ from }) => from));
    const namespaces = new Set(ids.map(namespaceOf));
    const workloads = troubles.flatMap(({ trouble, view }): Bystander | [] => {
      const { id } = trouble;
      const isTarget = targets.has(id) || view.relation === "dependency";
      const isNear = namespaces.has(namespaceOf(id)) && !view.changed.has(id);
      if (dependents.has(id) || !(isTarget || isNear || view.relation === "own")) return [];
      const needed = findReachable([id], listNeeded);
      const isCaller = ids.some((each) => needed.has(each));
      if (isCaller && !isTarget) return [];
      // If each names the other, either may have broken the other.
      if (!isTarget || isCaller) return { ...trouble, relation: "neighbour" };
      return trouble.failedStart === "beside-ready" ? [] : { ...trouble, relation: "dependency" };
    });
    const services = foreign.flatMap(({ service, sinceMs }): Bystander | [] => {
      const id = objectKey(idOf(service));
      if (!targets.has(id) || beganWith(service, sinceMs)) return [];
      return { id, relation: "dependency", onsetsMs: [sinceMs] };
    });
    const releases = views.flatMap((view) =>
      view.releases.filter(
        ({ id }) => !ids.includes(id) && (targets.has(id) || view.relation === "dependency"),
      ),
    );
    const calls = sortedUnique(ids.flatMap((id) => callees.get(id) ?? []));
    return { bystanders: [...workloads, ...services], releases, calls };
  };
}

/** The pods of a workload's earlier template that have stopped being ready since a time. */
export function listFailingOldPods(
  rollout: RolloutStatus | undefined,
  sinceMs: number,
): readonly Bystander[] {
  return listOldPods(rollout).flatMap((pod): Bystander | [] => {
    const atMs = readinessChangeMsOf(pod) ?? 0;
    const isDown = conditionStatus(pod, "Ready") === "False";
    const id = objectKey(idOf(pod));
    return isDown && atMs >= sinceMs ? { id, relation: "earlier", onsetsMs: [atMs] } : [];
  });
}

/**
 * Since when a pod from before a change has been ready. A later old pod may be that of the change itself,
 * as after a restart by hand.
 */
export function findEarlierWellTime(
  rollout: RolloutStatus | undefined,
  beforeMs: number,
  nowMs: number,
): number | undefined {
  const timesMs = listOldPods(rollout)
    .filter((pod) => Date.parse(createdAt(pod)) < beforeMs)
    .filter(isReady)
    .flatMap((pod) => readinessChangeMsOf(pod) ?? []);
  const sinceMs = Math.min(...timesMs);
  return nowMs >= sinceMs + WELL_MS ? sinceMs : undefined;
}

/** The old pods that have been ready for long enough to count as recovered. */
export function listRecoveredOldPods(
  rollout: RolloutStatus | undefined,
  nowMs: number,
): readonly { readonly createdAtMs: number; readonly readyAtMs: number }[] {
  return listOldPods(rollout).flatMap((pod) => {
    const readyAtMs = readinessChangeMsOf(pod) ?? nowMs;
    const hasLasted = listContainers(pod).every((each) => nowMs >= readyAtMs + stayUpMsOf(each));
    const hasRecovered = hasLasted && isReady(pod);
    return hasRecovered ? { createdAtMs: Date.parse(createdAt(pod)), readyAtMs } : [];
  });
}

function listOldPods(rollout: RolloutStatus | undefined): readonly JsonObject[] {
  return (rollout ? listWorkloads(rollout) : [])
    .flatMap((each) => findPodRevisions(each).old)
    .filter((pod) => !isTerminating(pod));
}

function namespaceOf(id: string): string | undefined {
  return id.split("/").at(-2);
}

/** When an object's trouble may have begun. */
export function onsetsOf({ crashes, outage }: ObjectStatus): readonly number[] {
  const times = [outage?.since, crashes && crashes.count > 1 ? crashes.firstAt : undefined];
  return times.flatMap((each) => (each === undefined ? [] : Date.parse(each)));
}

function listTroubles(view: NearbyStack): readonly Trouble[] {
  const statuses = new Map(view.objects.map((each) => [each.id, each]));
  return [...view.rollouts].flatMap(([id, rollout]) => {
    const status = statuses.get(id);
    const trouble = mayRunPods(id) ? readTrouble(id, status, rollout) : undefined;
    if (trouble === undefined || (isScaledToZero(rollout) && isZeroByGit(id, view))) return [];
    const failedStart = status && findFailedStart(status, rollout);
    if (failedStart === undefined) return trouble;
    // What a rollout has stopped is no outage, and matters only to trouble that began with it.
    return { ...trouble, failedStart, ...(hasNeverRolledOut(rollout.object) && { isOut: false }) };
  });
}

/** Whether Git asks for no pods, or a rollout has found or left a workload without any. */
function isZeroByGit(id: string, { manifests, watched }: NearbyStack): boolean {
  // A custom resource has no `replicas`, and any of its fields may tell its operator to stop the pods.
  const { endedAt, idleSince, replicas = 0 } = watched.find((each) => each.id === id) ?? {};
  if (replicas === 0 && idleSince !== undefined && idleSince <= (endedAt ?? idleSince)) return true;
  return manifests.some(
    (each) => numberAt(each.body, "spec", "replicas") === 0 && objectKey(each.id) === id,
  );
}

function findFailedStart(
  { outage, phase }: ObjectStatus,
  rollout: RolloutStatus,
): Trouble["failedStart"] {
  const wasReady = outage !== undefined && outage.symptom !== "cannot-start";
  if (phase !== "Stalled" || wasReady) return undefined;
  const { object } = rollout;
  const pods = listLivePods(rollout);
  if (pods.some(isReady)) return hasNeverRolledOut(object) ? "beside-ready" : undefined;
  // Without pods, only its operator can tell since when it is not ready.
  const timesMs =
    pods.length === 0
      ? [readinessChangeMsOf(object) ?? Infinity]
      : pods.map((pod) => Date.parse(createdAt(pod)));
  return timesMs.every((atMs) => beganWith(object, atMs)) ? "first" : "later";
}

function beganWith(object: JsonObject, atMs: number): boolean {
  return atMs <= Date.parse(createdAt(object)) + CREATED_WITH_MS;
}

function listLivePods(rollout: RolloutStatus): readonly JsonObject[] {
  return listWorkloads(rollout)
    .flatMap((each) => findLivePods(each))
    .filter(isLongRunning);
}

function isReady(pod: JsonObject): boolean {
  return conditionStatus(pod, "Ready") === "True";
}

function readTrouble(
  id: string,
  status: ObjectStatus | undefined,
  rollout: RolloutStatus,
): Trouble | undefined {
  const absence = findAbsence(rollout);
  if (status?.outage === undefined) {
    const isReported = status?.phase === "Stalled" && listWorkloads(rollout).length === 0;
    if (absence !== undefined) return { id, ...absence };
    return isReported ? { id, onsetsMs: [], isOut: true } : undefined;
  }
  const { down, isFailing } = status.outage;
  const isUp = down.to !== undefined && isFailing !== true && absence === undefined;
  return {
    id,
    onsetsMs: onsetsOf(status),
    ...(isUp && { upAtMs: Date.parse(down.to ?? "") }),
    isOut: absence?.isOut === true,
  };
}

/** Set if no pod is ready, as during a drain, or after the workloads were scaled to zero. */
function findAbsence(rollout: RolloutStatus): Omit<Trouble, "id"> | undefined {
  const pods = listLivePods(rollout);
  if (pods.some(isReady)) return undefined;
  if (!isScaledToZero(rollout)) {
    const onsetsMs = pods.flatMap((pod) => readinessChangeMsOf(pod) ?? []);
    return pods.length === 0 ? undefined : { onsetsMs, isOut: true };
  }
  // The controller last wrote the status when the pods went.
  const onsetsMs = listWorkloads(rollout).flatMap(({ object }) =>
    generationOf(object) === 1 ? [] : (findWriteTime(object, "status") ?? []),
  );
  return onsetsMs.length === 0 ? undefined : { onsetsMs };
}
