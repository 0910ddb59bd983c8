import type { Reconciler } from "../../agent/reconcile/reconciler.ts";
import type { StackStatus } from "../../core/documents/status-document.ts";
import { isRemoteUrl } from "../../core/source/address.ts";

/**
 * The status of a stack that no agent has looked at: whether its repository is there is all that can be said. A remote one is
 * not asked: `status` needs the cluster alone.
 */
export async function describeUnseen(stack: Reconciler): Promise<StackStatus> {
  if (!isRemoteUrl(stack.setup.config.source.url)) await stack.source.fetch();
  return { ...stack.status, refusals: stack.errors.list() };
}
