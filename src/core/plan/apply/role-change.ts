import { type Json, type JsonObject, listAt, textAt } from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import { kindKey } from "../../model/object/object-id.ts";
import type { Writer } from "../model/snapshot.ts";

const BINDING_KINDS: ReadonlySet<string> = new Set([
  "RoleBinding.rbac.authorization.k8s.io",
  "ClusterRoleBinding.rbac.authorization.k8s.io",
]);

/**
 * Whether a binding gets another role, and may be recreated for that without a setting, as
 * `kubectl auth reconcile` and Argo CD do. A binding that may give Lockstep its own rights is
 * excluded, because after the delete Lockstep could not create it again.
 */
export function isSafeRoleChange(
  live: JsonObject,
  desired: JsonObject,
  writer: Writer | undefined,
): boolean {
  const id = idOf(live);
  return (
    writer !== undefined &&
    BINDING_KINDS.has(kindKey(id)) &&
    ["kind", "name"].some(
      (key) => textAt(live, "roleRef", key) !== textAt(desired, "roleRef", key),
    ) &&
    !listAt(live, "subjects").some((subject) => mayBeWriter(subject, id.namespace, writer))
  );
}

function mayBeWriter(subject: Json, bindingNamespace: string, writer: Writer): boolean {
  const name = textAt(subject, "name") ?? "";
  if (textAt(subject, "kind") !== "ServiceAccount") {
    // A service account's user name and groups all start with `system:`.
    return !writer.isInCluster || name.startsWith("system:");
  }
  const namespace = textAt(subject, "namespace") || bindingNamespace;
  const { account } = writer;
  return (
    namespace === writer.agentNamespace ||
    (namespace === account?.namespace && name === account.name)
  );
}
