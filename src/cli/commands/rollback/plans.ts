import {
  planDescendantRollbacks,
  planRollback,
  type RollbackPlan,
} from "../../../agent/operations/rollback-plan.ts";
import { Reconciler } from "../../../agent/reconcile/reconciler.ts";
import { withDeadline } from "../../../agent/runtime/timers.ts";
import { StackRegistry } from "../../../agent/stacks/registry.ts";
import { restoreChild } from "../../../core/children/recorded.ts";
import { findLastingHolds } from "../../../core/report/diff/lasting-holds.ts";
import type { RollbackDocument } from "../../../core/report/documents/rollback-document.ts";
import { listIfAllKept, listKeptForData } from "../../../core/report/history/rollback-result.ts";
import type { StoredRollback } from "../../../core/state/holds/stored-rollback.ts";
import type { StackStatus } from "../../../core/state/status/status-document.ts";
import { rollbackPlanTimeoutMs } from "../../context/overrun.ts";
import type { InvocationOf } from "../../invocation/invocation.ts";
import { type ChildStates, findChildRollbacks, findRestoredChildren } from "./children.ts";

interface PlanRequest {
  readonly stack: Reconciler;
  readonly rollback: StoredRollback;
  readonly states: ChildStates | undefined;
}

/**
 * Plans the rollback on this machine. A failure is returned as `planError` and does not stop the
 * rollback, because the agent may be able to read a commit that this machine cannot. Only a dry run
 * plans the children, so that they do not delay the request.
 */
export async function addPlans(
  document: RollbackDocument,
  request: PlanRequest,
  invocation: InvocationOf<"rollback">,
): Promise<RollbackDocument> {
  const { setup } = request.stack;
  const { childStates, config: agent } = invocation.loaded;
  const config =
    childStates && restoreChild(setup.config, agent.stacks, childStates, setup.agentNamespace);
  if (config === undefined) return planFamily(document, request, invocation);
  const stack = new Reconciler({ ...setup.readOnlySetupOf(config), config }, new StackRegistry());
  // A plan that has timed out must not delay the request while it closes.
  return planFamily(document, { ...request, stack }, invocation).finally(() => void stack.close());
}

async function planFamily(
  document: RollbackDocument,
  { stack, rollback, states }: PlanRequest,
  { command, context }: InvocationOf<"rollback">,
): Promise<RollbackDocument> {
  const { setup, source } = stack;
  const rollbacks = findChildRollbacks(document, command.isDryRun ? states : undefined);
  const results = new Map<string, RollbackPlan>();
  const limit = { timeoutMs: rollbackPlanTimeoutMs(command.timeoutMs), signal: context.signal };
  await withDeadline(setup.ports.clock, limit, async (signal) => {
    results.set(document.name, await planRollback(stack, rollback));
    if (rollbacks.size === 0) return;
    await planDescendantRollbacks(stack, {
      rollbacks,
      signal,
      onPlan: (name, plan) => results.set(name, plan),
    });
  });
  function planOf(name: string): Pick<RollbackPlan, "plan" | "planError"> {
    const { plan, planError = "planning took too long" } = results.get(name) ?? {};
    return plan === undefined ? { planError } : { plan };
  }
  const own = planOf(document.name);
  const children = document.children?.map((each) =>
    rollbacks.has(each.name) ? { ...each, ...planOf(each.name) } : each,
  );
  const planned = {
    ...document,
    ...(children && { children }),
    ...(own.plan && findRestoredChildren(setup, source.active?.declarations, states)),
    ...own,
  };
  return withObstacles(planned, [...results.values()]);
}

/** For a rollback that is under way, the stored statuses show what holds it. */
export function withStoredObstacles(
  document: RollbackDocument,
  statuses: readonly StackStatus[],
): RollbackDocument {
  const begun = statuses.filter(({ rollback }) => rollback?.since === document.rollback.since);
  return withObstacles(
    document,
    begun.map((plan) => ({ plan })),
  );
}

function withObstacles(
  document: RollbackDocument,
  results: readonly RollbackPlan[],
): RollbackDocument {
  const { children = [], restoredChildren = [] } = document;
  const changing = new Set(children.flatMap(({ versions }) => versions.map(({ id }) => id)));
  const plans = results.flatMap(({ plan }) => plan ?? []);
  const keptVersions = [...listIfAllKept(document, plans)];
  const keptForData = [...listKeptForData(plans)];
  const obstacles = [
    ...results.flatMap(({ refusedDowngrades = [] }) => refusedDowngrades),
    ...findLastingHolds(
      plans,
      // The objects of a child that comes back are unknown.
      (id) => changing.has(id) || restoredChildren.length > 0,
      // What an upgrade holds has not moved forward.
    ).filter(({ code }) => code !== "HeldAfterUpgrade"),
  ];
  return {
    ...document,
    ...(obstacles.length > 0 && { obstacles }),
    ...(keptVersions.length > 0 && { keptVersions }),
    ...(keptForData.length > 0 && { keptForData }),
  };
}
