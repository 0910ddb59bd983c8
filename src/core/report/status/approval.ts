import type { StackConfig } from "../../config/agent-config.ts";
import type { StackStatus } from "../../state/status/status-document.ts";
import { listFailedHooks } from "../../state/status/status-predicates.ts";

/**
 * Says what a manual stack waits for between syncs. A stack that is in sync needs no sync. One that is only
 * unhealthy, or whose hook has failed, gains nothing from an approval.
 * @param heldDeclarations How many changes of its declarations wait.
 * @param readContent Returns the digest of the stack's own content.
 */
export function withApproval(
  status: StackStatus,
  config: StackConfig,
  heldDeclarations: number,
  readContent: () => string,
): StackStatus {
  const { suspended, ...unsuspended } = status;
  if (suspended?.manual !== true) return status;
  if (status.inSync && heldDeclarations === 0) return unsuspended;
  const ownChanges = listFailedHooks(status).length > 0 ? 0 : countChanges(status, config);
  const changes = ownChanges + (config.mode === "observe" ? 0 : heldDeclarations);
  if (changes === 0) return status;
  const { isManualInTool, isRemoved = false } = config.parent ?? {};
  const prunes =
    isManualInTool && (isRemoved || status.orphans.some(({ action }) => action !== "keep"));
  const approval = { changes, stack: approverOf(config), content: readContent() };
  return { ...status, approval: { ...approval, ...(prunes && { prune: true }) } };
}

/** The stack to sync. `--stack` cannot select a removed child, so that is its parent. */
export function approverOf({ name, parent }: StackConfig): string {
  return parent?.isRemoved === true ? parent.name : name;
}

function countChanges({ objects, orphans }: StackStatus, { mode }: StackConfig): number {
  const writes = objects.filter(
    (each) => each.mode !== "observe" && each.action !== "keep" && each.action !== "skip",
  );
  const prunes = mode === "observe" ? [] : orphans.filter(({ action }) => action !== "keep");
  return writes.length + prunes.length;
}
