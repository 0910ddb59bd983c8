import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import { once } from "../../model/base/memoize.ts";
import {
  type Json,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../model/object/json.ts";
import {
  isBuiltInKind,
  podTemplateOrPodOf,
  workloadFamilyOf,
} from "../../model/object/kind-family.ts";
import { annotationOf, idOf, isTerminating } from "../../model/object/live-object.ts";
import {
  groupOf,
  kindKey,
  type ObjectId,
  type ObjectKey,
  objectKey,
} from "../../model/object/object-id.ts";
import { isGenerationObserved } from "../../rollout/observed-generation.ts";
import {
  findLivePods,
  findOwnedReplicaSets,
  isPodFinished,
} from "../../rollout/pods/owned-pods.ts";
import { mayRunOlderSpec } from "../../rollout/pods/revisions.ts";
import type { RolloutStatus } from "../../rollout/rollout-status.ts";
import { statusCount } from "../../rollout/status-fields.ts";
import { isSameVersion } from "../../rollout/versions/version.ts";
import { findFreshQueries, findStatusQueries, isLiveRolledOut } from "../context/endpoints.ts";
import {
  findEarlierManifest,
  isAdmissionKind,
  type PlanContext,
  type Queried,
  withoutQueries,
} from "../context/plan-context.ts";
import { isBlocked, type ObjectPlan, type Query } from "../model/plan.ts";
import { needsResourceOf } from "./contention.ts";
import { findListedPods, indexUsers, USED_BY_PODS } from "./pod-use.ts";

/**
 * Finds a workload or custom resource whose unfinished rollout may use an orphan in a way that no
 * pod spec shows: its older pods may connect to it, or read it through the API. Cached state is
 * enough to hold a prune. Before a prune is allowed, the objects that this commit changed and the
 * unhealthy ones are read again, all in one round.
 *
 * @param plansAwaitingDelete Objects whose change waits for a delete, and which therefore must not
 * hold that delete.
 * @returns A function that gives the object that an orphan waits for.
 */
export function createUnfinishedRolloutFinder(
  context: PlanContext,
  plansAwaitingDelete: ReadonlySet<ObjectPlan>,
): (orphan: JsonObject) => Queried<ObjectPlan | undefined> {
  const podOwners = context
    .findPlans(mayRunPods)
    .filter((plan) => mayHaveOwnPods(plan, context) && !plansAwaitingDelete.has(plan));
  const rollingOut = podOwners.filter((plan) => !isQuiescent(plan, context));
  // Only custom resources can pass both tests.
  const unreadyResources = podOwners.filter(
    (plan) => isUnreadyButUpToDate(plan, context) && mayRunOutdatedSpec(plan, context),
  );
  const findAwaitingReadOnce = once(() => findChangedAwaitingRead(podOwners, context));
  const observeModeIds = podOwners.filter(isInObserveMode).map(({ ref }) => ref.id);
  const statusQueries = findStatusQueries(context, observeModeIds);
  return (orphan) => {
    const { value, queries } = findRolloutToWaitFor(orphan);
    return { value, queries: [...statusQueries, ...queries] };
  };

  function findRolloutToWaitFor(orphan: JsonObject): Queried<ObjectPlan | undefined> {
    const id = idOf(orphan);
    if (isAdmissionKind(id) || RESTRICTING_KINDS.has(kindKey(id))) return withoutQueries(undefined);
    // If a use cannot be ruled out, the orphan waits even for rollouts that do not refer to it.
    const canRuleOutUse =
      UNUSED_BY_PODS.has(kindKey(id)) ||
      (USED_BY_PODS.has(kindKey(id)) && context.snapshot.pods?.get(id.namespace) !== "forbidden");
    const firstRollingOut = canRuleOutUse
      ? undefined
      : findFirstIndependentOf(orphan, rollingOut, context);
    if (firstRollingOut !== undefined) return withoutQueries(firstRollingOut);
    // All candidates are checked, so that their queries are sent in one round.
    const users = [...(canRuleOutUse ? rollingOut : []), ...unreadyResources].flatMap((plan) => {
      const use = findPossibleUse(plan, orphan, context);
      return use === undefined ? [] : [{ plan, ...use }];
    });
    if (users.length === 0) return findAwaitingReadOnce();
    return { value: users[0]?.plan, queries: users.flatMap(({ queries }) => queries) };
  }
}

/** The first rollout that neither needs the orphan's volume or port, nor is held behind one that does. */
function findFirstIndependentOf(
  orphan: JsonObject,
  plans: readonly ObjectPlan[],
  context: PlanContext,
): ObjectPlan | undefined {
  const heldBehind = once(() => {
    const contenders = plans.filter((plan) => needsResourceOf(plan, orphan, context));
    return findHeldBehind(
      context,
      contenders.map(({ ref }) => objectKey(ref.id)),
    );
  });
  return plans.find(
    (plan) =>
      !needsResourceOf(plan, orphan, context) && !(isBlocked(plan) && heldBehind().has(plan)),
  );
}

/** Kinds that only restrict pods. A rollout may be waiting for their removal. */
const RESTRICTING_KINDS: ReadonlySet<string> = new Set([
  "LimitRange",
  "PodDisruptionBudget.policy",
  "ResourceQuota",
]);

/**
 * Whether the object may run pods of this stack. An object of another stack does not. Nor does an
 * absent object, unless this plan restores it from an earlier commit.
 */
function mayHaveOwnPods({ ref, step }: ObjectPlan, { states, snapshot }: PlanContext): boolean {
  const item = states.get(objectKey(ref.id));
  if (item === undefined || item.isOwnedByOther) return false;
  return (
    item.live !== undefined || (step !== undefined && step.revision !== snapshot.desired.revision)
  );
}

/** The objects that wait for one of the targets, directly or through other held objects. */
export function findHeldBehind(
  context: PlanContext,
  targets: Iterable<ObjectKey>,
): ReadonlySet<ObjectPlan> {
  const keys = new Set<ObjectKey>(targets);
  const held = new Set<ObjectPlan>();
  const blocked = context.findPlans(isBlocked);
  for (let previousSize = -1; previousSize < held.size;) {
    previousSize = held.size;
    for (const plan of blocked) {
      if (!plan.blockers.some(({ to }) => keys.has(objectKey(to)))) continue;
      keys.add(objectKey(plan.ref.id));
      held.add(plan);
    }
  }
  return held;
}

function mayRunPods({ ref }: ObjectPlan): boolean {
  const { group, kind } = ref.id;
  const body = { apiVersion: `${group}/v1`, kind };
  return workloadFamilyOf(body) !== undefined || !isBuiltInKind(body);
}

/** Whether no rollout is pending or in progress. The object may still be unhealthy. */
function isQuiescent(plan: ObjectPlan, context: PlanContext): boolean {
  if (isInObserveMode(plan)) return isLiveRolledOut(plan.ref.id, context);
  if (plan.step !== undefined) return false;
  return ["Ready", "Done", "Skipped"].includes(plan.phase) || isUnreadyButUpToDate(plan, context);
}

function mayRunOutdatedSpec({ ref }: ObjectPlan, { snapshot }: PlanContext): boolean {
  const rollout = snapshot.rollouts.get(objectKey(ref.id));
  return rollout !== undefined && mayRunOlderSpec(rollout);
}

/**
 * Whether the object is applied and unhealthy, with no older spec or version known to run.
 * `findPossibleUse` checks custom resources further.
 */
function isUnreadyButUpToDate(
  { ref, phase, error, version }: ObjectPlan,
  { snapshot }: PlanContext,
): boolean {
  if ((phase !== "ApplyingChanges" && phase !== "Stalled") || error !== undefined) return false;
  const rollout = snapshot.rollouts.get(objectKey(ref.id));
  return (
    rollout !== undefined &&
    (!isBuiltInKind(rollout.object) || !mayRunOlderSpec(rollout)) &&
    version.running.every((each) => isSameVersion(each, version.declared ?? each))
  );
}

/** The first object that needs a fresh read and is unhealthy or was changed by this commit. */
function findChangedAwaitingRead(
  plans: readonly ObjectPlan[],
  context: PlanContext,
): Queried<ObjectPlan | undefined> {
  const { revision } = context.snapshot.desired;
  const changedPlans = plans.filter(
    (plan) =>
      (plan.appliedRevision === revision && plan.phase === "Ready") ||
      isUnreadyButUpToDate(plan, context),
  );
  const enforcedPlans = changedPlans.filter((plan) => !isInObserveMode(plan));
  return findFirstNeedingFreshRead(enforcedPlans, context);
}

/** The first of these objects that was not read in this pass, with the queries for all of them. */
export function findFirstNeedingFreshRead(
  plans: readonly ObjectPlan[],
  context: PlanContext,
): Queried<ObjectPlan | undefined> {
  const reads = plans.map(({ ref }) => findFreshQueries(context, [ref]));
  return { value: plans.find((_, index) => reads[index]?.length !== 0), queries: reads.flat() };
}

/**
 * Whether the object is in mode `observe` and this pass does not write it. Its live state then
 * shows what it uses.
 */
function isInObserveMode({ mode, step }: ObjectPlan): boolean {
  return mode.mode === "observe" && step === undefined;
}

/** Kinds that pods neither mount nor connect to. */
const UNUSED_BY_PODS: ReadonlySet<string> = new Set([
  "CronJob.batch",
  "HorizontalPodAutoscaler.autoscaling",
  "Ingress.networking.k8s.io",
  "Job.batch",
]);

/** A rollout's possible use of an orphan. The results of `queries` may rule it out. */
interface PossibleUse {
  readonly queries: readonly Query[];
}

const IN_USE: PossibleUse = { queries: [] };

/** Whether an unfinished rollout may use an orphan that no listed pod refers to. */
function findPossibleUse(
  plan: ObjectPlan,
  orphan: JsonObject,
  context: PlanContext,
): PossibleUse | undefined {
  const id = idOf(orphan);
  const rollout = context.snapshot.rollouts.get(objectKey(plan.ref.id));
  if (rollout === undefined) return IN_USE;
  if (isBuiltInKind(rollout.object)) return findWorkloadUse(plan, rollout, orphan, context);
  // A custom resource's operator may still run an older spec, so check the live spec, the earlier
  // manifest and the pods.
  if (mayReferTo(rollout.object, orphan, context)) return IN_USE;
  if (UNUSED_BY_PODS.has(kindKey(id))) return findUseInEarlierManifest(plan, orphan, context);
  if (!isGenerationObserved(rollout)) return IN_USE;
  return findUseInEarlierManifest(plan, orphan, context) ?? findOperatorPodUse(plan, id, context);
}

function findWorkloadUse(
  plan: ObjectPlan,
  rollout: RolloutStatus,
  orphan: JsonObject,
  context: PlanContext,
): PossibleUse | undefined {
  const id = idOf(orphan);
  if (UNUSED_BY_PODS.has(kindKey(id))) return undefined;
  if (plan.ref.id.namespace === id.namespace && mayCreateOlderPod(rollout)) return IN_USE;
  const templates = [
    rollout.object,
    ...findOwnedReplicaSets(rollout).filter((each) => statusCount(each, "replicas") !== 0),
  ];
  if (templates.some((each) => mayReferTo(each, orphan, context))) return IN_USE;
  return mayRunOlderSpec(rollout) ? findUseInEarlierManifest(plan, orphan, context) : undefined;
}

/**
 * Whether a workload may still create a pod from an older template. A StatefulSet recreates a
 * missing pod from its previous revision, whose template no listed object shows.
 */
function mayCreateOlderPod(rollout: RolloutStatus): boolean {
  const { object } = rollout;
  if (!isGenerationObserved(rollout)) return true;
  return (
    textAt(object, "status", "currentRevision") !== textAt(object, "status", "updateRevision") &&
    findLivePods(rollout).filter((pod) => !isTerminating(pod)).length <
      (numberAt(object, "spec", "replicas") ?? 1)
  );
}

/** Whether the object's manifest mentioned the orphan at the orphan's last applied commit. */
function findUseInEarlierManifest(
  { ref }: ObjectPlan,
  orphan: JsonObject,
  context: PlanContext,
): PossibleUse | undefined {
  const commit = annotationOf(orphan, CONTROL_KEYS.revision);
  if (commit === undefined) return undefined;
  const { value: earlierManifest, queries } = findEarlierManifest(ref, commit, context);
  if (earlierManifest === undefined || earlierManifest === "unreachable") return { queries };
  // `lost`: the commit is gone or lacks the resource.
  if (earlierManifest === "lost") return undefined;
  return mayReferTo(earlierManifest.body, orphan, context) ? IN_USE : undefined;
}

function mayReferTo(body: JsonObject, orphan: JsonObject, { snapshot }: PlanContext): boolean {
  return snapshot.memos.call(possibleReferencesIn, body).has(idOf(orphan).name);
}

/**
 * Every word that could be a reference, such as `db` in `postgres://db.shop:5432`. Of a pod
 * template, only commands, arguments and `env` values count: the pods show what else they use.
 */
function possibleReferencesIn(body: JsonObject): ReadonlySet<string> {
  const spec = isBuiltInKind(body) ? commandsAndEnvOf(body) : body["spec"];
  const strings = [...stringsIn(spec), annotationOf(body, CONTROL_KEYS.after) ?? ""];
  return new Set(
    strings.flatMap((each) => [each, each.split(/[^\w.-]/), each.split(/[^\w-]/)].flat()),
  );
}

function commandsAndEnvOf(workload: JsonObject): Json {
  return ["containers", "initContainers"]
    .flatMap((list) => listAt(podTemplateOrPodOf(workload), "spec", list))
    .flatMap((container) => [
      ...listAt(container, "command"),
      ...listAt(container, "args"),
      ...listAt(container, "env").map((each) => textAt(each, "value") ?? ""),
    ]);
}

function stringsIn(value: Json | undefined): readonly string[] {
  if (typeof value === "string") return [value];
  return typeof value === "object" && value !== null ? Object.values(value).flatMap(stringsIn) : [];
}

function findOperatorPodUse(
  { ref, version }: ObjectPlan,
  orphan: ObjectId,
  context: PlanContext,
): PossibleUse | undefined {
  const namespaces = [...new Set([ref.id.namespace, orphan.namespace])].filter(Boolean);
  const results = namespaces.map((namespace) => findListedPods(namespace, ref, context));
  const lists = results.map(({ value }) => value);
  if (lists.length === 0 || !lists.every((each) => typeof each !== "string")) {
    return { queries: results.flatMap(({ queries }) => queries) };
  }
  const key = objectKey(orphan);
  if (lists.some((each) => context.snapshot.memos.call(indexUsers, each).has(key))) return IN_USE;
  const pods = lists.flat().filter((each) => idOf(each).kind === "Pod" && !isPodFinished(each));
  // A pod's spec shows what it mounts, but not what it connects to.
  if (pods.some((pod) => mayBelongTo(pod, ref.id, context))) {
    return USED_BY_PODS.has(kindKey(orphan)) ? undefined : IN_USE;
  }
  // The resource has no pods in these namespaces. If it reports a running version, its pods run
  // elsewhere and may use the orphan.
  return version.running.length > 0 ? IN_USE : undefined;
}

/**
 * Whether a pod may belong to a custom resource. Not every operator sets owner references, but pods
 * are named or labelled after their resource.
 */
function mayBelongTo(pod: JsonObject, resource: ObjectId, { states }: PlanContext): boolean {
  const { name, namespace } = idOf(pod);
  const owners = listAt(pod, "metadata", "ownerReferences").map((each) =>
    objectKey(workloadOf(each, namespace)),
  );
  if (owners.includes(objectKey(resource))) return true;
  const strings = [name, ...stringsIn(objectAt(pod, "metadata", "labels"))];
  return (
    strings.some((each) => each.includes(resource.name)) && !owners.some((key) => states.has(key))
  );
}

function workloadOf(owner: Json, namespace: string): ObjectId {
  const [apiVersion = "", kind = "", name = ""] = ["apiVersion", "kind", "name"].map((field) =>
    textAt(owner, field),
  );
  return kind === "ReplicaSet"
    ? { group: "apps", kind: "Deployment", namespace, name: name.slice(0, name.lastIndexOf("-")) }
    : { group: groupOf(apiVersion), kind, namespace, name };
}
