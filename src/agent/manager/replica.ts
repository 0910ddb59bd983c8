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
  Opened extends { readonly stack: Reconciler; readonly lease: LeasePort },
>(
  opened: readonly Opened[],
  { signal, webhooks }: ReplicaOptions,
  run: (each: Opened, balancer?: StackBalancer) => Promise<void>,
): Promise<void> {
  const [first] = opened;
  if (first === undefined) return;
  if (opened.length === 1) return run(first);
  const stacks = opened.map(({ stack }) => stack);
  const names = stacks.map(({ setup }) => setup.config.name).toSorted();
  const { clock, digest, log } = first.stack.setup.ports;
  const members = new Membership({
    lease: first.lease,
    clock,
    log,
    group: digest(names.join(" ")).slice(0, 16),
    countReadable: () =>
      stacks.filter(({ errors, source }) => source.desired !== undefined && !errors.has("source"))
        .length,
    onPeerWebhook() {
      for (const { source } of stacks) source.fetches.fire();
      webhooks.refreshPreviews();
    },
  });
  webhooks.onAccepted = () => members.relayWebhook();
  const balancer = new StackBalancer(members, stacks.length, clock);
  const ended = new AbortController();
  await members.beat();
  if (signal.aborted) return members.run(signal);
  try {
    await Promise.all([
      members.run(AbortSignal.any([signal, ended.signal])),
      ...opened.map(async (each) => run(each, balancer)),
    ]);
  } finally {
    ended.abort();
  }
}
