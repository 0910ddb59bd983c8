import type { Declarations } from "../../core/children/declarations/declarations.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import type { LastingHold } from "../../core/report/diff/lasting-holds.ts";
import type { StoredRollback } from "../../core/state/holds/stored-rollback.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { resolveTree } from "../children/tree-walk.ts";
import { Reconciler } from "../reconcile/reconciler.ts";
import { StackRegistry } from "../stacks/registry.ts";
import { previewStack } from "./preview.ts";

const CONCURRENT_PLANS_MAX = 8;

/** What a rollback would do to one stack. It has either `plan` or `planError`. */
export interface RollbackPlan {
  readonly plan?: StackStatus;
  readonly planError?: string;
  /** The plan keeps these objects, and shows each refusal only as a warning. */
  readonly refusedDowngrades?: readonly LastingHold[];
}

/** Plans a rollback that need not be stored, and writes nothing. */
export async function planRollback(
  stack: Reconciler,
  rollback: StoredRollback,
): Promise<RollbackPlan> {
  stack.holds.rollback.previewed = rollback;
  const plan = await previewStack(stack, { hasDiffs: true });
  if (plan.revision !== rollback.to || plan.rollback === undefined) {
    const cause = plan.refusals[0]?.message ?? plan.problems[0]?.what;
    return { planError: cause ?? "the commit cannot be rendered here" };
  }
  const refusedDowngrades = [...stack.planning.history.entries].flatMap(
    ([id, { droppedChange }]) =>
      droppedChange?.isRefusedDowngrade === true
        ? { stack: plan.name, id, code: "downgrade-refused", message: "its downgrade is refused" }
        : [],
  );
  return { plan, refusedDowngrades };
}

interface DescendantOptions {
  /** Where each descendant to plan goes back to. It must include the parents in between. */
  readonly rollbacks: ReadonlyMap<string, StoredRollback>;
  readonly signal: AbortSignal;
  readonly onPlan: (name: string, plan: RollbackPlan) => void;
}

/** Plans the descendants of a stack whose rollback has just been planned, as its target declares them. */
export async function planDescendantRollbacks(
  { setup, source }: Reconciler,
  { rollbacks, signal, onPlan }: DescendantOptions,
): Promise<void> {
  const { agentNamespace, config, stacks } = setup;
  const unplanned = new Map(rollbacks);
  async function plan(child: StackConfig): Promise<Declarations | undefined> {
    const rollback = unplanned.get(child.name);
    if (rollback === undefined || signal.aborted) return undefined;
    unplanned.delete(child.name);
    await using stack = new Reconciler(setup.readOnlySetupOf(child), new StackRegistry());
    onPlan(child.name, await planRollback(stack, rollback));
    return stack.source.active?.declarations;
  }
  await resolveTree(
    {
      configured: [config],
      agentNamespace,
      concurrency: CONCURRENT_PLANS_MAX,
      isWanted: (each) => each === config || (rollbacks.has(each.name) && !each.parent?.invalid),
    },
    async (each) => (each === config ? source.active?.declarations : plan(each)),
  );
  // A declaration may need a source from a stack that was not read. Such a child keeps its present settings.
  for (const child of stacks.current.all) await plan(child);
}
