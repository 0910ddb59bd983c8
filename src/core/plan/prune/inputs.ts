import { once } from "../../model/base/memoize.ts";
import type { ObjectKey } from "../../model/object/object-id.ts";
import { type PlanContext, type Queried, withoutQueries } from "../context/plan-context.ts";
import { findPendingHook } from "../hooks/cleanup.ts";
import type { ObjectPlan, Query } from "../model/plan.ts";
import { findAddressSuccessors, withoutDependentsAwaitingSuccessor } from "./address-successors.ts";
import { findCycleBreakers, findOrphanCycles } from "./cycles.ts";
import { explainUnconfirmedHooks, isUninstall } from "./delete-hooks.ts";
import {
  findLiveDependents,
  mayBePruned,
  type Orphan,
  withFinalizerWaits,
  withoutOrderingEdgesOf,
} from "./dependents.ts";
import { findUnreadySuccessor } from "./handover.ts";
import { withoutKeptDependents } from "./kept-dependents.ts";
import { findLastWorkload } from "./last-workload.ts";
import { type ConfirmationRequest, countPrunes, findConfirmationRequest } from "./limit.ts";
import { findOtherStackUses } from "./other-stacks.ts";
import { hasUnrecordedPassword } from "./removal.ts";
import { createUnfinishedRolloutFinder, findHeldBehind } from "./unfinished-rollouts.ts";
import { findOrphanWaits, type OrphanGraph } from "./waits.ts";

/** What the prune rules need to know about all orphans, computed once for a plan. */
export interface PruneInputs extends OrphanGraph {
  /** Set if an orphan's targets are unknown because an order annotation or reference is invalid. */
  readonly orderError: string | undefined;
  /** Outstanding queries. Until they are answered, `dependents` is provisional. */
  readonly queries: readonly Query[];
  /** A hook that has not completed, and so holds prunes. */
  readonly pendingHook: string | undefined;
  /** Whether the orphans are those of a removal that runs delete hooks. */
  readonly isUninstall: boolean;
  /** Set if the delete hooks need a user's confirmation. */
  readonly hookConfirmationRequest: string | undefined;
  /** Set if the prune needs a user's confirmation, for example because it exceeds the prune limit. */
  readonly confirmationRequest: ConfirmationRequest | undefined;
  /** Set if the prune would leave the stack without a workload. */
  readonly lastWorkload: ObjectKey | undefined;
  /**
   * Whether the state ConfigMap has yet to record a kept Secret. Such a Secret may hold the
   * password of data that stays in the cluster.
   */
  readonly hasUnrecordedPassword: boolean;
  /** The object in Git whose rollout may use the orphan. */
  readonly findUsingRollout: (orphan: Orphan) => Queried<ObjectPlan | undefined>;
  /** The object in Git that replaces the orphan and cannot serve yet. */
  readonly findSuccessor: (orphan: Orphan) => Queried<ObjectPlan | undefined>;
  /** The orphans that are deleted first to break a cycle across stacks. Computed on first use. */
  readonly cycleBreakers: () => ReadonlySet<ObjectKey>;
}

export function buildPruneInputs(
  orphans: readonly Orphan[],
  orphansUsedByPods: ReadonlySet<ObjectKey>,
  context: PlanContext,
): PruneInputs {
  const orphansByKey = new Map(orphans.map((each) => [each.key, each]));
  const dependents = findLiveDependents(context, orphansByKey);
  const prunable = orphans.filter(({ keepReason }) => keepReason === undefined);
  const { value: addressSuccessors, queries } = findAddressSuccessors(prunable, context);
  const blockingDependents = withFinalizerWaits(
    withoutDependentsAwaitingSuccessor(
      withoutOrderingEdgesOf(
        orphansUsedByPods,
        withoutKeptDependents(dependents.byOrphan, orphansByKey, context.snapshot),
      ),
      addressSuccessors,
      context,
    ),
    prunable,
  );
  const heldBehindOrphans = once(() => findHeldBehind(context, orphansByKey.keys()));
  const rolloutFinder = once(() => createUnfinishedRolloutFinder(context, heldBehindOrphans()));
  const lastWorkload = findLastWorkload(orphans, context.snapshot);
  const graph = {
    context,
    orphans: orphansByKey,
    dependents: blockingDependents,
    uses: Map.groupBy(findOtherStackUses(context, orphansByKey), ({ target }) => target),
    cyclicComponents: findOrphanCycles(
      new Map(prunable.map(({ key, ref }) => [key, ref.id])),
      blockingDependents,
    ),
  };
  return {
    ...graph,
    cycleBreakers: once(() => {
      const waits = prunable.map(
        ({ key }) => [key, findOrphanWaits(key, graph)?.waits ?? []] as const,
      );
      return findCycleBreakers(new Map(waits), context.snapshot.otherStacks.all());
    }),
    orderError: dependents.problem,
    queries: [
      ...queries,
      ...lastWorkload.queries,
      ...countPrunes(orphans.filter(mayBePruned), context.snapshot).queries,
    ],
    ...describeHookHolds(orphans, context),
    findUsingRollout: ({ key, object }) =>
      addressSuccessors.has(key)
        ? createUnfinishedRolloutFinder(
            context,
            findHeldBehind(context, [...orphansByKey.keys(), ...addressSuccessors.values()]),
          )(object)
        : rolloutFinder()(object),
    findSuccessor: (orphan) =>
      addressSuccessors.has(orphan.key)
        ? withoutQueries(undefined)
        : findUnreadySuccessor(orphan, prunable, heldBehindOrphans(), context),
    confirmationRequest: findConfirmationRequest(orphans, context.snapshot),
    lastWorkload: lastWorkload.value?.key,
    hasUnrecordedPassword: hasUnrecordedPassword(orphans, context.snapshot),
  };
}

function describeHookHolds(
  orphans: readonly Orphan[],
  context: PlanContext,
): Pick<PruneInputs, "pendingHook" | "isUninstall" | "hookConfirmationRequest"> {
  const { snapshot } = context;
  return {
    pendingHook: findPendingHook(context),
    isUninstall:
      snapshot.deleteHooks !== undefined && isUninstall(snapshot.deleteHooks, orphans, snapshot),
    hookConfirmationRequest: explainUnconfirmedHooks(orphans, snapshot),
  };
}

/** The orphans in the same dependency cycle as this one, or only this one if it is in no cycle. */
export function findCycleMembers(
  key: ObjectKey,
  { cyclicComponents, orphans }: PruneInputs,
): readonly Orphan[] {
  return (cyclicComponents.get(key)?.keys ?? [key]).flatMap((each) => orphans.get(each) ?? []);
}
