import { findNeeds } from "../../graph/structure/needs.ts";
import { type JsonObject, numberAt, objectAt, valueAt } from "../../object/json.ts";
import { podShapeOf, workloadFamilyOf } from "../../object/kind-family.ts";
import { generationOf, idOf, isTerminating, uidOf } from "../../object/live-object.ts";
import { kindKey, type ObjectId, type ObjectKey, objectKey } from "../../object/object-id.ts";
import { findPodReferences } from "../../references/pod-references.ts";
import { findKeptPods } from "../../rollout/owned/workloads.ts";
import { isFinished } from "../../rollout/pods/owned.ts";
import { conditionStatus, statusCount } from "../../rollout/status.ts";
import { ask, type World } from "../context/world.ts";
import type { ListedPods, PodUser } from "../model/look.ts";
import type { OrphanPlan } from "../model/plan.ts";
import type { Orphan } from "./dependents.ts";

/** Kinds that a pod names in its spec if it uses them. */
export const USED_BY_PODS: ReadonlySet<string> = new Set([
  "ConfigMap",
  "PersistentVolumeClaim",
  "Secret",
  "ServiceAccount",
]);

/** How often a hold is checked again if no watch reports its end. */
export const POD_USE_RECHECK_MS = 15_000;

type PodHold = Pick<OrphanPlan, "reason" | "user" | "endsByItself" | "lookAgainAtMs">;

/**
 * Holds an orphan while a pod that exists, or that a controller is about to create, uses it. It does not matter who owns
 * the pod. A user from an earlier pass keeps the hold, but only a list of this pass ends it.
 */
export function findPodUse(
  orphan: Orphan,
  orphans: ReadonlyMap<ObjectKey, Orphan>,
  world: World,
): PodHold | undefined {
  const lookAgainAtMs = world.look.nowMs + POD_USE_RECHECK_MS;
  let user = world.look.podUsers?.get(orphan.key);
  for (const id of user === undefined ? findUsedIds(orphan, orphans) : []) {
    const listed = listPods(id.namespace, orphan.ref, world);
    if (listed === "unreadable") {
      const reason = `the pods in namespace ${id.namespace} cannot be listed, and may use it`;
      return { reason, lookAgainAtMs };
    }
    if (listed === "forbidden") continue;
    user ??= world.look.memos.call(indexUsers, listed).get(objectKey(id));
  }
  if (user === undefined) return undefined;
  const who = user.key.startsWith("Pod/") ? "which" : "whose next pod";
  const endsByItself =
    user.isTerminating || [...world.select(selectKeptPods).values()].flat().includes(user.key);
  return { reason: `waits for ${user.key}, ${who} uses it`, user, endsByItself, lookAgainAtMs };
}

function selectKeptPods(key: ObjectKey, { look }: World): readonly ObjectKey[] | undefined {
  const reading = look.readings.get(key);
  return reading?.owned && findKeptPods(reading).map((pod) => objectKey(idOf(pod)));
}

/** The pods of a namespace and their controllers. Unreadable until the query is answered. */
export function listPods(namespace: string, ref: Orphan["ref"], world: World): ListedPods {
  const listed = world.look.pods?.get(namespace);
  if (listed === undefined) ask(world, { ask: "pods", ref, key: namespace });
  return listed ?? "unreadable";
}

/**
 * What a pod's spec names if it uses the orphan. A binding is used through a ServiceAccount that is dropped with it.
 * Dropping the binding alone revokes a permission, which must not wait.
 */
function findUsedIds(
  { ref: { id }, object }: Orphan,
  orphans: ReadonlyMap<ObjectKey, Orphan>,
): readonly ObjectId[] {
  if (USED_BY_PODS.has(kindKey(id))) return [id];
  if (id.group !== "rbac.authorization.k8s.io") return [];
  return findNeeds({ id, body: object, where: "" }, new Map())
    .map((need) => need.id)
    .filter((target) => {
      const account = target.kind === "ServiceAccount" ? orphans.get(objectKey(target)) : undefined;
      return account !== undefined && account.keep === undefined;
    });
}

/** The first user of each object that the pods and controllers name. */
export function indexUsers(objects: readonly JsonObject[]): ReadonlyMap<ObjectKey, PodUser> {
  const users = new Map<ObjectKey, PodUser>();
  for (const object of objects.filter(runsOrCreatesPods)) {
    const user = {
      key: objectKey(idOf(object)),
      uid: uidOf(object),
      isTerminating: isTerminating(object),
    };
    for (const key of findUsedKeys(object)) if (!users.has(key)) users.set(key, user);
  }
  return users;
}

/** What a pod, or the pod template of a workload, refers to. */
export function findUsedKeys(workload: JsonObject): readonly ObjectKey[] {
  const { namespace } = idOf(workload);
  return findPodReferences(objectAt(podShapeOf(workload), "spec") ?? {}).map((each) =>
    objectKey({ ...each, namespace: each.isNamespaced ? namespace : "" }),
  );
}

/** A terminating pod still runs, and a suspended Job starts when its queue admits it. */
function runsOrCreatesPods(object: JsonObject): boolean {
  const family = workloadFamilyOf(object);
  if (family === "Pod") return !isFinished(object);
  if (isTerminating(object)) return false;
  if (family === "CronJob") return valueAt(object, "spec", "suspend") !== true;
  if (family === "Job") {
    return !["Complete", "Failed"].some((type) => conditionStatus(object, type) === "True");
  }
  const isObserved = statusCount(object, "observedGeneration") === generationOf(object);
  return numberAt(object, "spec", "replicas") !== 0 || !isObserved;
}
