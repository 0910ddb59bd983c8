import { findProducedSecret } from "../../../catalogue/security/secret-producers.ts";
import { idOf } from "../../../model/object/live-object.ts";
import {
  kindKey,
  type ObjectId,
  type ObjectKey,
  objectKey,
} from "../../../model/object/object-id.ts";
import { findPrerequisites } from "../../../rollout/graph/structure/prerequisites.ts";
import { findRollbackPods } from "../../../rollout/owned/workloads.ts";
import type { PlanContext } from "../../context/plan-context.ts";
import type { Orphan } from "../../prune/dependents.ts";
import {
  findListedPods,
  indexUsers,
  POD_USE_RECHECK_MS,
  USED_BY_PODS,
} from "../../prune/pod-use.ts";
import { holdWith, PASS } from "../rule.ts";
import type { PruneCheck, PruneSubject } from "./subject.ts";

/**
 * Holds the prune of an orphan while any pod uses it, including a pod that a controller is about to
 * create. A use found in an earlier pass keeps the hold; only a pod list from this pass ends it.
 * Without permission to list pods, the rule passes.
 */
export function checkPodUse({ orphan, inputs: { orphans }, context }: PruneSubject): PruneCheck {
  const untilMs = context.snapshot.nowMs + POD_USE_RECHECK_MS;
  let user = context.snapshot.podUsers?.get(orphan.key);
  for (const id of user === undefined ? findUsedIds(orphan, orphans) : []) {
    const { value: pods, queries } = findListedPods(id.namespace, orphan.ref, context);
    if (pods === "unreadable") {
      return holdWith({ why: { code: "PodsUnlisted", name: id.namespace } }, untilMs, queries);
    }
    if (pods === "forbidden") continue;
    user ??= context.snapshot.memos.call(indexUsers, pods).get(objectKey(id));
  }
  if (user === undefined) return PASS;
  const endsByItself =
    user.isTerminating ||
    [...context.select(selectRollbackPods).values()].flat().includes(user.key);
  return holdWith({ why: { code: "UsedByPod", object: user.key }, user, endsByItself }, untilMs);
}

/** The pods that an operator keeps for a rollback, and later removes itself. */
function selectRollbackPods(
  key: ObjectKey,
  { snapshot }: PlanContext,
): readonly ObjectKey[] | undefined {
  const rollout = snapshot.rollouts.get(key);
  return rollout?.owned && findRollbackPods(rollout).map((pod) => objectKey(idOf(pod)));
}

/**
 * The objects to look for in pod specs, to tell whether a pod uses the orphan. For a role binding,
 * those are the ServiceAccounts that are pruned with it. A binding that is removed alone does not
 * wait, so that the permission is revoked at once.
 */
function findUsedIds(
  { ref: { id }, object }: Orphan,
  orphans: ReadonlyMap<ObjectKey, Orphan>,
): readonly ObjectId[] {
  if (USED_BY_PODS.has(kindKey(id))) return [id];
  const secret = findProducedSecret(id, object);
  if (secret !== undefined) return [secret];
  if (id.group !== "rbac.authorization.k8s.io") return [];
  return findPrerequisites({ id, body: object, where: "" }, new Map())
    .map((prerequisite) => prerequisite.id)
    .filter((target) => {
      const account = target.kind === "ServiceAccount" ? orphans.get(objectKey(target)) : undefined;
      return account !== undefined && account.keepReason === undefined;
    });
}
