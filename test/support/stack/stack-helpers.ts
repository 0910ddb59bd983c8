import type { StackStatus } from "../../../src/core/state/status/status-document.ts";
import { type AuditEntry, auditSince } from "../cluster/audit-log.ts";
import { eventually } from "../runner/eventually.ts";
import type { TestStack } from "./test-stack.ts";

/** Runs passes until the status satisfies the check. */
export async function passUntil(
  stack: TestStack,
  description: string,
  check: (status: StackStatus) => boolean,
): Promise<StackStatus> {
  return eventually(description, async () => {
    const status = await stack.pass();
    return check(status) ? status : undefined;
  });
}

/** Runs a fixed number of passes, usually to show that they write nothing. */
export async function runPasses(stack: TestStack, count: number): Promise<void> {
  for (let index = 0; index < count; index += 1) {
    await stack.pass();
  }
}

/**
 * The agent's writes in the stack's namespace since a position in the audit log, excluding dry runs
 * and Events.
 */
export async function writesSince(
  stack: TestStack,
  auditPosition: number,
): Promise<readonly AuditEntry[]> {
  const { namespace, user } = stack;
  const entries = await auditSince(auditPosition, { user: user.name, namespace, isWrite: true });
  return entries.filter((each) => each.resource !== "events");
}

/**
 * The closed gates of an object, one line each: `Elasticsearch/logs VersionBehind wants 9.1.0 has
 * 8.19.2`.
 */
export function blockersOf(stack: TestStack, id: string): readonly string[] {
  const { blockers = [] } = stack.object(id) ?? {};
  return blockers.map(
    ({ to, reason, want, have }) => `${shortId(to)} ${reason} wants ${want} has ${have}`,
  );
}

/** Kind and name: `Elasticsearch/logs`. */
export function shortId(id: string): string {
  const parts = id.split("/");
  return `${(parts[0] ?? "").split(".")[0]}/${parts.at(-1)}`;
}
