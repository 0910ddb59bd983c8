import type { StackConfig } from "../../config/agent-config.ts";
import { descendsFrom, type StackSet } from "../../config/stack-set.ts";
import { type JsonObject, listAt, textAt } from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import { kindKey } from "../../model/object/object-id.ts";
import type { LeavingAccount } from "../model/snapshot.ts";

/** The accounts that removed children impersonate, as the stack `self` sees them. */
export function listLeavingAccounts(
  self: StackConfig,
  stacks: StackSet,
): readonly LeavingAccount[] {
  const earlier = self.parent?.isRemoved === true ? stacks.withDependencies([self]) : [];
  return stacks.all.flatMap((stack) => {
    const { helm, name, namespace, parent, serviceAccount } = stack;
    if (parent?.isRemoved !== true || serviceAccount === undefined) return [];
    const outlivesSelf = earlier.some(
      (each) =>
        each.name === name ||
        descendsFrom(each, name) ||
        (descendsFrom(stack, each.name) &&
          each.name !== self.name &&
          !descendsFrom(self, each.name)),
    );
    const recordNamespace = helm.storageNamespace ?? namespace;
    return { ...serviceAccount, stack: name, recordNamespace, outlivesSelf };
  });
}

/**
 * Whether the object is the account, a binding that names it, or a Namespace that it needs. Roles
 * are left out, because they already wait for their bindings.
 */
export function isNeededBy(object: JsonObject, account: LeavingAccount): boolean {
  const id = idOf(object);
  switch (kindKey(id)) {
    case "ServiceAccount":
      return id.name === account.name && id.namespace === account.namespace;
    case "Namespace":
      return (
        id.name === account.namespace ||
        (id.name === account.recordNamespace && !account.outlivesSelf)
      );
    case "RoleBinding.rbac.authorization.k8s.io":
    case "ClusterRoleBinding.rbac.authorization.k8s.io":
      return listAt(object, "subjects").some((subject) => {
        const namespace = textAt(subject, "namespace") || id.namespace;
        const name = textAt(subject, "name");
        return textAt(subject, "kind") === "ServiceAccount"
          ? name === account.name && namespace === account.namespace
          : name === `system:serviceaccount:${account.namespace}:${account.name}` ||
              name === `system:serviceaccounts:${account.namespace}`;
      });
    default:
      return false;
  }
}
