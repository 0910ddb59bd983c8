import { ClusterError, tolerate } from "../../core/model/base/errors.ts";
import type { Slots } from "../../core/model/base/slots.ts";
import type { ChildStacks } from "../children/child-stacks.ts";
import type { WokenChildren } from "../children/woken-children.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { untilAborted } from "../runtime/timers.ts";

interface Run {
  readonly signal: AbortSignal;
  readonly slots: Slots | undefined;
}

/**
 * Passes a new commit on before the parent's pass. If it changes nothing else of the parent, that pass would
 * only read all children and record their progress. So it waits for them, and one pass records the outcome.
 */
export async function letChildrenGoFirst(
  stack: Reconciler,
  woken: WokenChildren,
  run: Run,
): Promise<void> {
  const { ownStatus, queue, setup, source, status } = stack;
  const before = source.active;
  if (!ownStatus.inSync || before?.desired.revision !== ownStatus.revision) return;
  if (source.tip === ownStatus.revision || (status.children?.total ?? 0) === 0) return;
  await activateBeforePass(stack, run);
  const { active, loader, target } = source;
  const changesOnlyChildren =
    target.kind === "tip" &&
    active !== undefined &&
    active.declarations === before.declarations &&
    loader.digestContent(active.desired) === loader.digestContent(before.desired);
  if (changesOnlyChildren) await woken.wait(setup.ports.clock, run.signal);
  queue.clearRequest();
}

/**
 * Call it before the first pass. A new Application may write nothing until its relatives have shown what they
 * declare, so all of them render before any plans.
 */
export async function letRelativesRenderFirst(
  stack: Reconciler,
  children: ChildStacks,
  run: Run,
): Promise<void> {
  const { config, ports } = stack.setup;
  if (!children.isNewApplication(config)) return;
  await activateBeforePass(stack, run);
  await untilAborted(children.starting.wait(config, ports.clock), run.signal);
  await children.takeTurn(ports.clock);
}

async function activateBeforePass(stack: Reconciler, { signal, slots }: Run): Promise<void> {
  async function activate(): Promise<void> {
    if (signal.aborted) return;
    await stack.restore();
    await stack.source.activate();
  }
  await stack.watchdog
    .guard("reconcile", async () => slots?.run(activate) ?? activate())
    // The pass reports API errors.
    .catch(tolerate(ClusterError));
}
