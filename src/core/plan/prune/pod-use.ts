import { type JsonObject, numberAt, objectAt, valueAt } from "../../model/object/json.ts";
import { podTemplateOrPodOf, workloadFamilyOf } from "../../model/object/kind-family.ts";
import { generationOf, idOf, isTerminating, uidOf } from "../../model/object/live-object.ts";
import { type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { isPodFinished } from "../../rollout/pods/owned-pods.ts";
import { findPodReferences } from "../../rollout/references/pod-references.ts";
import { conditionStatus, statusCount } from "../../rollout/status-fields.ts";
import { type PlanContext, type Queried, withoutQueries } from "../context/plan-context.ts";
import type { ListedPods, PodUser } from "../model/snapshot.ts";
import type { Orphan } from "./dependents.ts";

/** Kinds that a pod names in its spec if it uses them. */
export const USED_BY_PODS: ReadonlySet<string> = new Set([
  "ConfigMap",
  "PersistentVolumeClaim",
  "Secret",
  "ServiceAccount",
]);

/** How often to recheck whether pods use an orphan, in case no watch reports that they are gone. */
export const POD_USE_RECHECK_MS = 15_000;

/**
 * The pods of a namespace and their controllers. If they have not been listed yet, it returns
 * `unreadable` and a query.
 */
export function findListedPods(
  namespace: string,
  ref: Orphan["ref"],
  context: PlanContext,
): Queried<ListedPods> {
  const listed = context.snapshot.pods?.get(namespace);
  return listed === undefined
    ? { value: "unreadable", queries: [{ type: "pods", ref, key: namespace }] }
    : withoutQueries(listed);
}

/** Maps each referenced object to the first active pod or controller that uses it. */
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
  const spec = objectAt(podTemplateOrPodOf(workload), "spec") ?? {};
  return findPodReferences(spec, idOf(workload).namespace).map(objectKey);
}

/**
 * Whether the object runs pods or may create some. A terminating pod still runs, and a suspended
 * Job may be resumed at any time, for example by Kueue.
 */
function runsOrCreatesPods(object: JsonObject): boolean {
  const family = workloadFamilyOf(object);
  if (family === "Pod") return !isPodFinished(object);
  if (isTerminating(object)) return false;
  if (family === "CronJob") return valueAt(object, "spec", "suspend") !== true;
  if (family === "Job") {
    return !["Complete", "Failed"].some((type) => conditionStatus(object, type) === "True");
  }
  const isStatusCurrent = statusCount(object, "observedGeneration") === generationOf(object);
  return numberAt(object, "spec", "replicas") !== 0 || !isStatusCurrent;
}
