import type { ObjectId } from "../../model/object/object-id.ts";
import type { AgentConfig } from "../agent-config.ts";
import { installName, roleName } from "./manifests.ts";
import { userRoleNamesOf } from "./page.ts";
import { RBAC_GROUP } from "./rbac.ts";

/** Whether the object is a role or a binding that `install` prints. */
export function isOwnRole(id: ObjectId, agent: AgentConfig["agent"]): boolean {
  if (id.group !== RBAC_GROUP) return false;
  const name = installName({ agent });
  return id.name === roleName({ name, namespace: agent.namespace }) || isUserRole(id, agent);
}

/** Whether the object is one of the status page's ClusterRoles. */
export function isUserRole({ kind, name }: ObjectId, agent: AgentConfig["agent"]): boolean {
  const names = agent.auth ? userRoleNamesOf(installName({ agent })) : [];
  return kind === "ClusterRole" && names.includes(name);
}
