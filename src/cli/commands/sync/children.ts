import { SyncWithChildren } from "../../../agent/operations/sync-children.ts";
import type { Reconciler } from "../../../agent/reconcile/reconciler.ts";
import { pause } from "../../../agent/runtime/timers.ts";
import { findChildrenFromState } from "../../../core/children/recorded.ts";
import { declaresChildren } from "../../../core/children/settings/names.ts";
import { rootNameOf, type StackConfig } from "../../../core/config/agent-config.ts";
import { ClusterError } from "../../../core/model/base/errors.ts";
import { readStoredState } from "../../../core/state/objects/state-config-map.ts";
import { readStatus } from "../../../core/state/records/stored-status.ts";
import type { StackStatus } from "../../../core/state/status/status-document.ts";
import { listChildStates } from "../../context/children/recorded.ts";
import { type LoadedConfig } from "../../context/config.ts";
import { type Invocation, type InvocationOf } from "../../invocation/invocation.ts";
import type { ProgressDisplay } from "../../progress/display.ts";

/**
 * Removes child stacks from the configuration, because a running parent starts its own children
 * from its tip. If the user selected a child without its parent, only that child's descendants are
 * removed from its family. The rest of the family stays, pinned to the commits already read.
 */
export function withoutChildrenStartedByParents(invocation: Invocation): LoadedConfig {
  const { loaded } = invocation;
  const topmost = invocation.topmost.loaded.stacks;
  const selectedDescendants = new Set(loaded.stacks.filter((each) => !topmost.includes(each)));
  const rootsOfSelectedChildren = new Set(
    topmost.filter(({ parent }) => parent !== undefined).map(rootNameOf),
  );
  const stacks = loaded.config.stacks.filter(
    (each) =>
      each.parent === undefined ||
      (rootsOfSelectedChildren.has(rootNameOf(each)) && !selectedDescendants.has(each)),
  );
  const pinned = stacks.filter((each) => rootsOfSelectedChildren.has(rootNameOf(each)));
  const names = new Set(pinned.map(({ name }) => name));
  const byStack = new Map([...(loaded.preview?.byStack ?? [])].filter(([name]) => names.has(name)));
  const preview = { ...loaded.preview, byStack };
  return { ...loaded, config: { ...loaded.config, stacks }, stacks: topmost, preview };
}

export async function openManagedSync(
  { command, loaded, context }: InvocationOf<"sync">,
  progress: ProgressDisplay,
): Promise<SyncWithChildren> {
  const { config, preview = {} } = loaded;
  return new SyncWithChildren({
    ...(await context.openManagerPorts(config)),
    agentNamespace: config.agent.namespace,
    stacks: config.stacks,
    signal: context.signal,
    isOnePass: command.isOnePass,
    deadlineMs: context.now() + command.timeoutMs,
    open: async (stack, place) => context.openStack(config, stack, preview, place),
    onStatus: (_, status, outcome) => progress.show(status, outcome?.steps),
    onStopped: (name) => progress.remove(name),
  });
}

/**
 * Fails if syncing a child on its own would undo a newer commit. The child is pinned to the commit that
 * declared it, and an agent may have applied a newer one before this process got the Lease.
 * @throws {AgentError}
 */
export async function requireNoNewerRevision(
  { setup, state }: Reconciler,
  { loaded, context }: Invocation,
): Promise<void> {
  if (setup.config.parent === undefined) return;
  state.invalidate();
  const { revision } = (await state.read()).content;
  const declaringCommit = await setup.ports.source.findTip();
  if (revision === "" || revision === declaringCommit) return;
  const source = context.openSource(loaded.config, setup.config);
  try {
    if ((await source.findTip()) === declaringCommit) return;
    if ((await source.relate(revision, declaringCommit)) === "ancestor") return;
  } finally {
    await source.close();
  }
  const message = `stack ${setup.config.name}: an agent has applied a newer commit meanwhile; run sync again`;
  throw new ClusterError("conflict", message);
}

/** The stored statuses of the stack's descendants. @throws {ClusterError} */
export async function readDescendantStatuses(
  stack: StackConfig,
  { loaded: { config }, context }: Invocation,
): Promise<readonly StackStatus[]> {
  if (!declaresChildren(stack)) return [];
  const states = await listChildStates(config, context);
  return findChildrenFromState([stack], states, config.agent.namespace).flatMap(({ name }) => {
    const live = states.get(name)?.live;
    return (live && readStatus(readStoredState(live).status)) ?? [];
  });
}

/** How long the stored statuses of children may lag behind their parent's. */
const STATUS_LAG_MS = 10_000;
const STATUS_POLL_MS = 250;

/**
 * Like `readDescendantStatuses`, but retries while the parent is in sync and a child is not. The agent
 * may store a child's status a moment after the parent has counted that child as in sync.
 * @throws {ClusterError}
 */
export async function readFinalDescendantStatuses(
  { setup: { config, ports } }: Reconciler,
  { inSync: isParentInSync }: StackStatus,
  invocation: Invocation,
): Promise<readonly StackStatus[]> {
  const { context } = invocation;
  const deadlineMs = ports.clock.now() + STATUS_LAG_MS;
  for (;;) {
    const statuses = await readDescendantStatuses(config, invocation);
    const isLagging = isParentInSync && statuses.some((each) => !each.inSync);
    if (!isLagging || ports.clock.now() >= deadlineMs || context.signal.aborted) return statuses;
    await pause(ports.clock, STATUS_POLL_MS, context.signal);
  }
}
