import { type Permission, RBAC_GROUP } from "../../../core/config/install/rbac.ts";
import type { Manifest } from "../../../core/manifests/manifest.ts";
import { ClusterError, tolerate } from "../../../core/model/base/errors.ts";
import { type JsonObject, listAt, objectAt, textsAt } from "../../../core/model/object/json.ts";
import { objectKey } from "../../../core/model/object/object-id.ts";
import type { ClusterInspector } from "../../../ports/inspector.ts";
import { readLive } from "../../runtime/reads.ts";

/**
 * Whether a user already has every permission in a role, and so can write or bind it without
 * `escalate` or `bind`.
 *
 * @param deniedPermission The missing `escalate` or `bind`, which names the role.
 * @throws {ClusterError}
 * @see
 * https://kubernetes.io/docs/reference/access-authn-authz/rbac/#privilege-escalation-prevention-and-bootstrapping
 */
export async function hasAllPermissionsOfRole(
  deniedPermission: Permission,
  user: string | undefined,
  manifests: readonly Manifest[],
  inspector: Pick<ClusterInspector, "cluster" | "isAllowed">,
): Promise<boolean> {
  const { namespace, name, resource, verb } = deniedPermission;
  const id =
    resource === "roles"
      ? { group: RBAC_GROUP, kind: "Role", namespace, name }
      : { group: RBAC_GROUP, kind: "ClusterRole", namespace: "", name };
  const ref = { id, apiVersion: `${RBAC_GROUP}/v1` };
  const role =
    manifests.find((each) => objectKey(each.id) === objectKey(id))?.body ??
    (await readLive(inspector.cluster, ref).catch(tolerate(ClusterError, "forbidden")));
  // A role that cannot be read has unknown permissions, so they do not count as held.
  if (role === undefined) return false;
  if (verb === "escalate" && objectAt(role, "aggregationRule") !== undefined) return false;
  const rolePermissions = permissionsIn(role, namespace);
  if (rolePermissions === undefined) return false;
  for (const each of rolePermissions) if (!(await inspector.isAllowed(each, user))) return false;
  return true;
}

/**
 * Expands a role's rules into permissions. Returns `undefined` if it has `nonResourceURLs`, which a
 * `Permission` cannot express.
 */
function permissionsIn(role: JsonObject, namespace: string): readonly Permission[] | undefined {
  const rules = listAt(role, "rules");
  if (rules.some((rule) => textsAt(rule, "nonResourceURLs").length > 0)) return undefined;
  return rules.flatMap((rule) => {
    const names = textsAt(rule, "resourceNames");
    return textsAt(rule, "apiGroups").flatMap((group) =>
      textsAt(rule, "resources").flatMap((resource) =>
        (names.length === 0 ? [""] : names).flatMap((name) =>
          textsAt(rule, "verbs").map((verb) => ({ namespace, group, resource, name, verb })),
        ),
      ),
    );
  });
}
