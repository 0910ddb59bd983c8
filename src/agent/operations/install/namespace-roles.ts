import { declaresChildren } from "../../../core/children/settings/names.ts";
import type { AgentConfig, StackConfig } from "../../../core/config/agent-config.ts";
import { isOwnRole } from "../../../core/config/install/own-roles.ts";
import { EVERY_KIND, type Permission } from "../../../core/config/install/rbac.ts";
import { inputsSecretId } from "../../../core/state/objects/inputs-secret.ts";
import { stateConfigMapId } from "../../../core/state/objects/state-config-map.ts";
import { APPLY, READ, WATCH } from "./access-rule.ts";
import type { StackContent } from "./permissions.ts";
import { DIGEST_KEYS_NAME } from "./state-access.ts";

/**
 * What `--rbac namespaces` adds to a stack's derived permissions, so that no namespaced kind needs a
 * further right. A stack with a service account or `allow.kinds` keeps those limits.
 */
export function namespaceWidePermissionsOf(
  content: StackContent,
  agent: AgentConfig["agent"],
): readonly Permission[] {
  const { stack } = content;
  if (stack.serviceAccount !== undefined || (stack.allow?.kinds.length ?? 0) > 0) return [];
  const namespaces = listNamespaces(content, agent).filter((each) => mayOpen(each, agent));
  if (namespaces.length === 0) return [];
  return [
    ...namespaces.flatMap((namespace) => expand({ ...EVERY_KIND, namespace }, verbsOf(stack))),
    ...CLUSTER_READS,
    ...stateSecretPermissions(stack, agent.namespace),
  ];
}

/** The namespaces of the stack's objects, and those that the configuration gives it. */
function listNamespaces(
  { desired, stack }: StackContent,
  agent: AgentConfig["agent"],
): readonly string[] {
  // A stack that manages the agent has a role wherever any stack needs a right.
  const inGit = desired.manifests.flatMap(({ id }) => (isOwnRole(id, agent) ? [] : id.namespace));
  if (stack.parent !== undefined) return [...new Set(inGit)];
  const awaitsObjects = inGit.length === 0 && !declaresChildren(stack);
  const configured = [
    ...(awaitsObjects ? [stack.namespace] : []),
    ...(stack.allow?.namespaces ?? []),
  ];
  return [...new Set([...inGit, ...configured])];
}

/**
 * The agent's namespace has its configuration and every stack's secrets. Kubernetes reserves `kube-*`, where the
 * accounts of its controllers have rights in the whole cluster.
 */
function mayOpen(namespace: string, agent: AgentConfig["agent"]): boolean {
  return namespace !== "" && namespace !== agent.namespace && !namespace.startsWith("kube-");
}

/**
 * Never `bind`, `escalate` or `impersonate`. Lockstep sends no `update` or `deletecollection`, but may write a
 * Role only if it has every verb of that Role.
 */
function verbsOf({ mode }: StackConfig): readonly string[] {
  if (mode === "off") return READ;
  if (mode === "observe") return [...READ, ...APPLY];
  return [...READ, ...APPLY, "update", "delete", "deletecollection"];
}

/** What the first custom resource or PersistentVolumeClaim needs outside its namespace. */
const CLUSTER_READS: readonly Permission[] = [
  { group: "apiextensions.k8s.io", resource: "customresourcedefinitions", verbs: ["get", "list"] },
  { group: "apiregistration.k8s.io", resource: "apiservices", verbs: ["list"] },
  { group: "storage.k8s.io", resource: "storageclasses", verbs: WATCH },
].flatMap(({ verbs, ...resource }) => expand({ ...resource, namespace: "", name: "" }, verbs));

/** What the first chart, or the first workload that reads a ConfigMap, needs in the agent's namespace. */
function stateSecretPermissions(stack: StackConfig, namespace: string): readonly Permission[] {
  const secrets = { group: "", resource: "secrets", namespace };
  const { name } = inputsSecretId(stateConfigMapId(stack.name, namespace));
  return [
    ...expand({ ...secrets, name: "" }, ["create"]),
    ...expand({ ...secrets, name }, ["get", "patch"]),
    ...expand({ ...secrets, name: DIGEST_KEYS_NAME }, READ),
  ];
}

function expand(target: Omit<Permission, "verb">, verbs: readonly string[]): readonly Permission[] {
  return verbs.map((verb) => ({ ...target, verb }));
}
