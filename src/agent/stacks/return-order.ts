import type { StackConfig } from "../../core/config/agent-config.ts";
import { haveSameItems } from "../../core/model/base/memoize.ts";
import type { ObjectKey } from "../../core/model/object/object-id.ts";
import { createStackWait } from "../../core/plan/stacks/rollout.ts";
import type { Blocker } from "../../core/rollout/verdict.ts";
import { withoutReady } from "../../core/state/status/status-predicates.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { StackRegistry } from "./registry.ts";
import { listDependentStacks, REPORT_WAIT_MS } from "./rollback-order.ts";
import { catchUp } from "./shared-inputs.ts";
import type { StackReader } from "./stack-reader.ts";

/** When a commit returns several stacks to earlier images, makes each wait for its dependents. */
export class ReturnOrder {
  readonly #setup: StackSetup;
  readonly #registry: StackRegistry;
  readonly #reader: StackReader;
  #wait: { readonly change: readonly unknown[]; readonly startMs: number } | undefined;

  constructor(setup: StackSetup, registry: StackRegistry, reader: StackReader) {
    this.#setup = setup;
    this.#registry = registry;
    this.#reader = reader;
  }

  /** See `ForeignObjects.findReturnWaits`. */
  findWaits(dependents: readonly ObjectKey[]): readonly Blocker[] | undefined {
    const { config, ports, stacks } = this.#setup;
    const candidates = [
      ...listDependentStacks(this.#setup).map((stack) => ({ stack, key: undefined })),
      ...dependents.flatMap((key) =>
        [...this.#registry.objects.find(key, config.name)]
          .flatMap((name) => (name === config.name ? [] : (stacks.current.get(name) ?? [])))
          .map((stack) => ({ stack, key })),
      ),
    ];
    if (candidates.length === 0) return undefined;
    const own = this.#registry.get(config.name);
    const change = [own?.source.desired?.revision, own?.source.inputs.current];
    // The limits do not run while the stack is suspended or waits for approval.
    if (
      !this.#wait ||
      !haveSameItems(this.#wait.change, change) ||
      own?.holds.allowsWrites === false
    ) {
      this.#wait = { change, startMs: ports.clock.now() };
    }
    const waitedMs = ports.clock.now() - this.#wait.startMs;
    const waits = candidates.flatMap(
      ({ stack, key }) => this.#findWait(stack, key, waitedMs) ?? [],
    );
    // The dependents stop waiting for this stack only once they see `DependentFirst`.
    return [waits.find(({ reason }) => reason === "DependentFirst") ?? waits[0] ?? []].flat();
  }

  /** @param key The one object to wait for, if it is not the whole stack. */
  #findWait(stack: StackConfig, key: ObjectKey | undefined, waitedMs: number): Blocker | undefined {
    const { name } = stack;
    const local = this.#reader.localOf(stack);
    if (local === undefined && !this.#registry.isInTransition(name)) return undefined;
    const { fault, isAtTip } = this.#reader.cachedViewOf(stack);
    if (fault !== undefined || local?.holds.allowsWrites === false) return undefined;
    const isGoingBack = withoutReady(local?.status.objects ?? []).some(
      ({ goingBack, id, phase }) =>
        goingBack === true &&
        (key ?? id) === id &&
        // A rollout has its own deadline. A change that is still held by then may be waiting for this stack.
        (phase === "ApplyingChanges" || waitedMs < this.#setup.rules.progressDeadlineMs),
    );
    if (isGoingBack) return createStackWait(name, "DependentFirst", "it is not back yet").blocker;
    const hasReported =
      local?.status.rollout !== undefined && catchUp(this.#setup, this.#registry, local);
    if ((isAtTip && hasReported) || waitedMs >= REPORT_WAIT_MS) return undefined;
    return createStackWait(name, "NotObserved", "it has not shown whether it goes back too")
      .blocker;
  }
}
