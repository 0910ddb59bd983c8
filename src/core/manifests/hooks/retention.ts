import type { Profile } from "../../catalogue/profiles/profiles.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectId } from "../../model/object/object-id.ts";
import { readHooks } from "../hook-annotations.ts";

const DISPOSABLE_KINDS: ReadonlySet<string> = new Set([
  "ConfigMap",
  "ServiceAccount",
  "NetworkPolicy.networking.k8s.io",
  ...["Role", "RoleBinding", "ClusterRole", "ClusterRoleBinding"].map(
    (kind) => `${kind}.rbac.authorization.k8s.io`,
  ),
]);

/**
 * Whether a support hook of this kind may be deleted after success, if its delete policy says so.
 * Other kinds may hold data or generated values.
 */
export function isDisposableKind(id: ObjectId): boolean {
  return DISPOSABLE_KINDS.has(kindKey(id));
}

/**
 * What happens to a hook that is no longer rendered.
 * - `kept`: it stays, as with Helm, because it may hold data such as the only copy of a password.
 * - `disposable`: it served one rollout, so it is pruned without counting towards the prune limit.
 * - `ordinary`: it is pruned like a main object.
 */
export function retentionOf(
  object: JsonObject,
  profile: Profile,
): "kept" | "disposable" | "ordinary" {
  // Argo CD never prunes a hook, so an install hook that it runs on every sync may still hold data.
  const hooks = readHooks(object, { ...profile, helmHooksRun: "by-operation" });
  const [hook] = hooks;
  if (hook === undefined) return "ordinary";
  if (hook.isTask) return "disposable";
  const id = idOf(object);
  if (hook.trigger === "delete" && isDisposableKind(id)) return "disposable";
  if (hook.tool !== "helm") return "ordinary";
  const runsOnUpgrade = hooks.some(
    ({ isTest, trigger, operations }) =>
      isTest === hook.isTest && trigger === hook.trigger && operations.includes("upgrade"),
  );
  const isDeletedOnSuccess = hook.deleteWhen.complete;
  if (kindKey(id) === "Secret") return runsOnUpgrade && isDeletedOnSuccess ? "disposable" : "kept";
  if (isDisposableKind(id)) return runsOnUpgrade || isDeletedOnSuccess ? "disposable" : "kept";
  return runsOnUpgrade ? "ordinary" : "kept";
}
