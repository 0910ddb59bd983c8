import type { LeasePort } from "../../ports/lease-port.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { StackBalancer } from "./balancer.ts";
import { Membership } from "./membership.ts";
import type { WebhookRouter } from "./webhooks.ts";

interface ReplicaOptions {
  readonly signal: AbortSignal;
  readonly webhooks: WebhookRouter;
}

/**
 * Runs the process's stacks and balances them with the other replicas. A single stack needs no
 * balancing, only its Lease.
 */
export async function runAsReplica<
  OpenStack extends { readonly stack: Reconciler; readonly lease: LeasePort },
>(
  openStacks: readonly OpenStack[],
  { signal, webhooks }: ReplicaOptions,
  run: (each: OpenStack, balancer?: StackBalancer) => Promise<void>,
): Promise<void> {
  const [first] = openStacks;
  if (first === undefined) return;
  if (openStacks.length === 1) return run(first);
  const stacks = openStacks.map(({ stack }) => stack);
  const names = stacks.map(({ setup }) => setup.config.name).toSorted();
  const { clock, digest, log } = first.stack.setup.ports;
  const membership = new Membership({
    lease: first.lease,
    clock,
    log,
    group: digest(names.join(" ")).slice(0, 16),
    countReadableSources: () =>
      stacks.filter(({ errors, source }) => source.desired !== undefined && !errors.has("source"))
        .length,
    onPeerWebhook() {
      for (const { source } of stacks) source.fetchTrigger.fire();
      webhooks.refreshPreviews();
    },
  });
  webhooks.onAccepted = () => membership.relayWebhook();
  const balancer = new StackBalancer(membership, stacks.length, clock);
  const abortController = new AbortController();
  await membership.sendHeartbeat();
  if (signal.aborted) return membership.run(signal);
  try {
    await Promise.all([
      membership.run(AbortSignal.any([signal, abortController.signal])),
      ...openStacks.map(async (each) => run(each, balancer)),
    ]);
  } finally {
    abortController.abort();
  }
}
