import { ManagedSync } from "../../../agent/operations/sync-children.ts";
import type { Reconciler } from "../../../agent/reconcile/reconciler.ts";
import { pause } from "../../../agent/runtime/timers.ts";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import { declaresChildren, rootNameOf } from "../../../core/config/children/tree.ts";
import { ClusterError } from "../../../core/model/base/errors.ts";
import { readStoredState } from "../../../core/plan/inventory/state-config-map.ts";
import { readStatus } from "../../../core/plan/inventory/stored-status.ts";
import type { StackStatus } from "../../../core/report/documents/status-document.ts";
import type { CommandOf } from "../../arguments/command.ts";
import { findRecorded, listChildStates } from "../../context/children/recorded.ts";
import { topStacks } from "../../context/children/selection.ts";
import type { CommandContext } from "../../context/command-context.ts";
import { type LoadedConfig } from "../../context/config.ts";
import type { Progress } from "../../progress/display.ts";

/**
 * Limits the configuration to what a sync needs: the stacks that it starts, and the relatives of a
 * selected child. Running parents declare their children themselves, and follow their branch.
 */
export function withoutRunningChildren(loaded: LoadedConfig): LoadedConfig {
  const tops = topStacks(loaded.stacks);
  const below = new Set(loaded.stacks.filter((each) => !tops.includes(each)));
  const pinnedRoots = new Set(tops.filter(({ parent }) => parent !== undefined).map(rootNameOf));
  const stacks = loaded.config.stacks.filter(
    (each) => each.parent === undefined || (pinnedRoots.has(rootNameOf(each)) && !below.has(each)),
  );
  const byStack = new Map(
    stacks.flatMap((each) => {
      const preview = loaded.preview?.byStack?.get(each.name);
      return preview && pinnedRoots.has(rootNameOf(each)) ? [[each.name, preview] as const] : [];
    }),
  );
  const preview = { ...loaded.preview, byStack };
  return { ...loaded, config: { ...loaded.config, stacks }, stacks: tops, preview };
}

export async function openManagedSync(
  { isOnePass, timeoutMs }: CommandOf<"sync">,
  { config, preview = {} }: LoadedConfig,
  context: CommandContext,
  progress: Progress,
): Promise<ManagedSync> {
  return new ManagedSync({
    ...(await context.openManagerPorts(config)),
    agentNamespace: config.agent.namespace,
    stacks: config.stacks,
    signal: context.signal,
    isOnePass,
    deadlineMs: context.now() + timeoutMs,
    open: async (stack, stacks) => context.openStack(config, stack, preview, stacks),
    onStatus: ({ elector }, status, outcome) =>
      progress.show(status, elector.otherHolder, outcome?.steps),
    onStopped: (name) => progress.remove(name),
  });
}

/**
 * A child that is synced alone is pinned to the commit that declared it. An agent may have applied
 * a newer one before this process got the Lease, and that must not be undone.
 * @throws {AgentError}
 */
export async function requireNoNewerRevision(
  { setup, state }: Reconciler,
  { config }: LoadedConfig,
  context: CommandContext,
): Promise<void> {
  if (setup.config.parent === undefined) return;
  state.invalidate();
  const { revision } = (await state.read()).content;
  const commit = await setup.ports.source.findTip();
  if (revision === "" || revision === commit) return;
  const source = context.openSource(config, setup.config);
  try {
    if ((await source.findTip()) === commit) return;
    if ((await source.relate(revision, commit)) === "ancestor") return;
  } finally {
    await source.close();
  }
  const message = `stack ${setup.config.name}: an agent has applied a newer commit meanwhile; run sync again`;
  throw new ClusterError("conflict", message);
}

/** What a running agent has stored about the stacks below this one. @throws {ClusterError} */
export async function readStatusesBelow(
  stack: StackConfig,
  { config }: LoadedConfig,
  context: CommandContext,
): Promise<readonly StackStatus[]> {
  if (!declaresChildren(stack)) return [];
  const states = await listChildStates(config, context);
  return findRecorded([stack], states, config.agent.namespace).flatMap(({ name }) => {
    const live = states.get(name)?.live;
    return (live && readStatus(readStoredState(live).status)) ?? [];
  });
}

/** How long the stored statuses of children may lag behind their parent's. */
const STATUS_LAG_MS = 10_000;
const STATUS_POLL_MS = 250;

/**
 * Like `readStatusesBelow`, but waits if the parent is in sync and a child is not. The agent may store
 * a child's status a moment after the parent has counted it.
 * @throws {ClusterError}
 */
export async function readFinalStatusesBelow(
  { setup: { config, ports } }: Reconciler,
  { inSync }: StackStatus,
  loaded: LoadedConfig,
  context: CommandContext,
): Promise<readonly StackStatus[]> {
  const deadlineMs = ports.clock.now() + STATUS_LAG_MS;
  for (;;) {
    const statuses = await readStatusesBelow(config, loaded, context);
    const isLagging = inSync && statuses.some((each) => !each.inSync);
    if (!isLagging || ports.clock.now() >= deadlineMs || context.signal.aborted) return statuses;
    await pause(ports.clock, STATUS_POLL_MS, context.signal);
  }
}
