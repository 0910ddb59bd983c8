import type { StackConfig } from "../../core/config/agent-config.ts";
import { descendsFrom } from "../../core/config/stack-set.ts";
import type { StackWait } from "../../core/plan/model/snapshot.ts";
import { createStackWait } from "../../core/plan/stacks/rollout.ts";
import { reasonInfo } from "../../core/rollout/reasons.ts";
import type { RollbackStatus } from "../../core/state/status/incident-status.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { withoutReady } from "../../core/state/status/status-predicates.ts";
import { assess } from "../../core/state/verdict/assessment.ts";
import type { RunningStack } from "../children/running-stack.ts";
import type { StackSetup } from "../runtime/setup.ts";

/**
 * How long a dependent may take to show the rollback in its status. The wait is limited, because a
 * dependent with its own source may never roll back.
 */
export const REPORT_WAIT_MS = 15_000;

/** When an ancestor rolls back, orders the rollbacks of its descendants: dependents go first. */
export class RollbackOrder {
  readonly #setup: StackSetup;
  readonly #stackOf: (name: string) => RunningStack | undefined;
  /**
   * The wait for one rollback. Once it is over it does not start again, because this stack's rollout may
   * make its dependents unready.
   */
  #wait: { readonly since: string; readonly startMs: number; isOver: boolean } | undefined;

  constructor(setup: StackSetup, stackOf: (name: string) => RunningStack | undefined) {
    this.#setup = setup;
    this.#stackOf = stackOf;
  }

  /**
   * Returns a wait for a dependent that is still rolling back, until the progress deadline. A
   * stalled stack does not wait, because its dependents may stay unready until it has rolled back.
   */
  findDependentWaits(
    rollback: RollbackStatus | undefined,
    ownStatus: StackStatus,
  ): readonly StackWait[] {
    const { ports, rules } = this.#setup;
    if (rollback?.inheritedFrom === undefined) return [];
    const { inheritedFrom, since } = rollback;
    if (this.#wait?.since !== since) {
      this.#wait = { since, startMs: ports.clock.now(), isOver: false };
    }
    const waitedMs = ports.clock.now() - this.#wait.startMs;
    this.#wait.isOver ||=
      waitedMs >= rules.progressDeadlineMs ||
      withoutReady(ownStatus.objects).some(({ phase }) => phase === "Stalled");
    if (this.#wait.isOver) return [];
    const dependents = listDependentStacks(this.#setup).filter((each) =>
      descendsFrom(each, inheritedFrom),
    );
    const unfinishedDependent = dependents.find(({ name }) => {
      const { source, status } = this.#stackOf(name) ?? {};
      if (source?.holds.rollback.ofParent.staysOutOf(since)) return false;
      // A status that was restored after a start of the agent has no `rollout`.
      const hasReported =
        status?.rollout !== undefined &&
        status.rollback?.since === since &&
        [status.tip, status.rollback.to].includes(status.revision);
      if (!hasReported) return waitedMs < REPORT_WAIT_MS;
      return (
        status.rollout === "incomplete" && !assess(status).isQuiescent && !needsTargetChange(status)
      );
    });
    this.#wait.isOver = unfinishedDependent === undefined;
    return unfinishedDependent
      ? [createStackWait(unfinishedDependent.name, "DependentFirst", "it is not back yet")]
      : [];
  }
}

/** The stacks that have this one in `dependsOn`, directly or indirectly. */
export function listDependentStacks({ config, stacks }: StackSetup): readonly StackConfig[] {
  const pairs = stacks.current.all.flatMap((stack) =>
    (stack.dependsOn ?? []).map((target) => ({ stack, target })),
  );
  const byTarget = Map.groupBy(pairs, ({ target }) => target);
  const reachedStacks = new Map([[config.name, config]]);
  for (const name of reachedStacks.keys()) {
    for (const { stack } of byTarget.get(name) ?? []) reachedStacks.set(stack.name, stack);
  }
  return [...reachedStacks.values()].slice(1);
}

/**
 * Whether one of the stack's objects waits for a target to be created or to change its version.
 * Such a stack is not waited for, because its dependency may have to roll back to open the gate.
 */
function needsTargetChange({ objects }: StackStatus): boolean {
  return withoutReady(objects).some(({ blockers }) =>
    blockers.some(({ reason }) => reasonInfo(reason).needsTargetChange === true),
  );
}
