import type { Suspension } from "../../core/inventory/suspension.ts";
import type { Stack } from "../reconcile/reconciler.ts";
import { refreshTip } from "../source/tracker.ts";
import { readStackParent, writeParent } from "../state/store.ts";

/**
 * Notes in the stack's parent that a person holds the stack still, or does so no more (`undefined`). Whoever holds the stack
 * reads it there.
 *
 * @throws {ClusterError} when the parent cannot be written.
 */
export async function suspendStack(
  stack: Stack,
  suspension: Pick<Suspension, "reason" | "until"> | undefined,
): Promise<void> {
  const since = new Date(stack.setup.ports.clock.now()).toISOString();
  stack.parent = undefined;
  await writeParent(stack, () => ({
    suspension: suspension === undefined ? undefined : { ...suspension, since },
  }));
}

/**
 * Notes in the stack's parent that a person wants what the brake holds up at the tip deleted. Whoever holds the stack reads it
 * there.
 *
 * @param revision The tip, or how it begins.
 * @returns whether that is the tip.
 * @throws {ClusterError} when the parent cannot be written.
 */
export async function confirmPrune(stack: Stack, revision: string): Promise<boolean> {
  await refreshTip(stack);
  if (stack.tip === "" || !stack.tip.startsWith(revision)) return false;
  await readStackParent(stack);
  await writeParent(stack, () => ({ confirmedPrune: stack.tip }));
  return true;
}
