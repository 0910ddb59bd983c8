import type { StackConfig } from "../../core/config/agent-config.ts";
import { isPinned } from "../../core/state/status/holds.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { readStoredStatus } from "./stored-status.ts";

/**
 * The commits that a stack's stored status is known to describe: its revision, then those of its
 * ancestors as long as each confirms its child's status. A child stays at the last commit that
 * touched it, so only the parent knows that a newer commit does not affect the child.
 *
 * @throws {ClusterError}
 */
export async function readCoveredCommits(
  setup: StackSetup,
  status: StackStatus,
  stack: StackConfig = setup.config,
): Promise<readonly string[]> {
  if (stack.parent?.sharesCommit !== true || isPinned(status)) return [status.revision];
  const parent = setup.stacks.current.get(stack.parent.name);
  if (parent === undefined) return [status.revision];
  const { status: parentStatus } = await readStoredStatus(setup, parent.name);
  return parentConfirmsChildStatus(parentStatus, status)
    ? [status.revision, ...(await readCoveredCommits(setup, parentStatus, parent))]
    : [status.revision];
}

/**
 * Whether a status is the stack's last word on `tip`. Unlike in `readCoveredCommits`, the tip need not
 * be applied: a rollback or window of the stack or of an ancestor may hold it.
 *
 * @throws {ClusterError}
 */
export async function isStatusOfTip(
  setup: StackSetup,
  ownStatus: StackStatus,
  tip: string,
): Promise<boolean> {
  if (ownStatus.tip === tip) return true;
  let status = ownStatus;
  for (let { parent } = setup.config; parent?.sharesCommit === true;) {
    const { status: parentStatus } = await readStoredStatus(setup, parent.name);
    if (!parentAgreesOnSync(parentStatus, status)) return false;
    status = parentStatus;
    const isHeld = (status.rollback ?? status.window) !== undefined;
    if (status.revision === tip || (isHeld && status.tip === tip)) return true;
    parent = setup.stacks.current.get(parent.name)?.parent;
  }
  return false;
}

/** Like `parentAgreesOnSync`, but the statuses must also agree on whether the child has rolled out. */
function parentConfirmsChildStatus(parent: StackStatus, child: StackStatus): boolean {
  const { inSync = 0, rolledOut = 0 } = parent.children ?? {};
  // "Rolled out" is trusted only if the parent counts more rolled-out children than children in sync.
  const agreesOnRollout = child.inSync || child.rollout === "incomplete" || rolledOut > inSync;
  return agreesOnRollout && parentAgreesOnSync(parent, child);
}

/**
 * Whether the parent's status shows that the child has stopped progressing, and agrees with the
 * child's stored status on whether it is in sync.
 */
function parentAgreesOnSync({ children, rollout }: StackStatus, child: StackStatus): boolean {
  if (children === undefined || rollout === undefined) return false;
  const { total, inSync, progressing, notInSync } = children;
  const childEntry = notInSync.find(({ name }) => name === child.name);
  if (childEntry === undefined && notInSync.length === total - inSync) return child.inSync;
  // The child is in `notInSync`, or may be missing only because that list is truncated. If the
  // child's stored status says "in sync", it is therefore outdated.
  const hasStoppedProgressing =
    childEntry === undefined ? progressing === 0 : !childEntry.isProgressing;
  return hasStoppedProgressing && !child.inSync;
}
