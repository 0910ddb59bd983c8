import { ClusterError, tolerate } from "../../core/model/base/errors.ts";
import type { Slots } from "../../core/model/base/slots.ts";
import type { WokenChildren } from "../children/woken-children.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";

/**
 * Passes a new commit on before the parent's pass. If it changes nothing else of the parent, that pass would
 * only read all children and record their progress. So it waits for them, and one pass records the outcome.
 */
export async function letChildrenGoFirst(
  { ownStatus, queue, setup, source, status, watchdog }: Reconciler,
  woken: WokenChildren,
  { signal, slots }: { readonly signal: AbortSignal; readonly slots: Slots | undefined },
): Promise<void> {
  const before = source.active;
  if (!ownStatus.inSync || before?.desired.revision !== ownStatus.revision) return;
  if (source.tip === ownStatus.revision || (status.children?.total ?? 0) === 0) return;
  async function activate(): Promise<void> {
    // The pass reports API errors.
    if (!signal.aborted) await source.activate().catch(tolerate(ClusterError));
  }
  await watchdog.guard("reconcile", async () => slots?.run(activate) ?? activate());
  const { active, loader, target } = source;
  const changesOnlyChildren =
    target.kind === "tip" &&
    active !== undefined &&
    active.declarations === before.declarations &&
    loader.digestContent(active.desired) === loader.digestContent(before.desired);
  if (changesOnlyChildren) await woken.wait(setup.ports.clock, signal);
  queue.clearRequest();
}
