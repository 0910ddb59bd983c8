import { textAt } from "../../../src/core/model/object/json.ts";
import { type AuditEntry, auditSince, summarizeEntry } from "../cluster/audit-log.ts";
import type { TestStack } from "./test-stack.ts";

const READ_VERBS: ReadonlySet<string> = new Set(["get", "list", "watch"]);

/**
 * Lists the agent's writes and dry runs on Secrets and ConfigMaps that it must not touch.
 * It may write those in Git and its state ConfigMap, and may create the Secret
 * `lockstep-digest-keys`.
 *
 * @param auditPosition The offset in the audit log to start from.
 * @param declaredInGit Such as `secrets/db`.
 */
export async function strayWrites(
  stack: TestStack,
  auditPosition: number,
  declaredInGit: readonly string[],
): Promise<readonly string[]> {
  const { agentNamespace, name, namespace, user } = stack;
  const allowed = new Set([
    ...declaredInGit.map((each) => `${namespace} ${each}`),
    `${agentNamespace} configmaps/lockstep-${name}`,
  ]);
  const entries = await auditSince(auditPosition, { user: user.name });
  return entries
    .filter(({ resource, verb }) => isSecretOrConfigMap(resource) && !READ_VERBS.has(verb))
    .filter((entry) => !allowed.has(`${entry.namespace} ${entry.resource}/${entry.name}`))
    .filter((entry) => !isDigestKeysCreate(entry, agentNamespace) && !isDryRunProbe(entry))
    .map(summarizeEntry);
}

function isSecretOrConfigMap(resource: string): boolean {
  return resource === "secrets" || resource === "configmaps";
}

/** A dry-run create with a generated name, which cannot affect an existing object. */
function isDryRunProbe({ body, isDryRun, verb }: AuditEntry): boolean {
  const name = textAt(body, "metadata", "generateName");
  return isDryRun && verb === "create" && name === "lockstep-probe-";
}

function isDigestKeysCreate(
  { namespace, verb, resource, body }: AuditEntry,
  agentNamespace: string,
): boolean {
  // A create that RBAC denies is logged without its body. Assume that it was for the digest keys.
  const metadataText =
    body === undefined ? "lockstep-digest-keys" : JSON.stringify(body["metadata"]);
  return (
    namespace === agentNamespace &&
    verb === "create" &&
    resource === "secrets" &&
    metadataText.includes("lockstep-digest-keys")
  );
}
