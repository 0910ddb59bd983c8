import { auditSince, isFinalPodDelete } from "../cluster/audit-log.ts";
import type { TestStack } from "../stack/test-stack.ts";

/**
 * The events in the stack's namespace since a position in the audit log, in order: `db written` for
 * each workload write by the agent, and `a pod of db gone` when a node reports a pod as stopped.
 */
export async function rolloutEvents(
  stack: TestStack,
  auditPosition: number,
): Promise<readonly string[]> {
  const entries = await auditSince(auditPosition, { namespace: stack.namespace, isWrite: true });
  const stoppedPods = new Set<string>();
  return entries.flatMap((entry) => {
    if (entry.user === stack.user.name && entry.group === "apps") return [`${entry.name} written`];
    if (!isFinalPodDelete(entry) || stoppedPods.has(entry.name)) return [];
    stoppedPods.add(entry.name);
    return [`a pod of ${entry.name.split("-")[0]} gone`];
  });
}
