import { declaresChildren } from "../../core/children/settings/names.ts";
import { mayReadStack } from "../../core/config/access/policy.ts";
import type { ObjectKey } from "../../core/model/object/object-id.ts";
import { type Verdict, waiting } from "../../core/rollout/verdict.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { Timer } from "../runtime/timers.ts";
import { findInstabilities, type StackRegistry } from "./registry.ts";

/** How long a gate waits for the first pass of its target's stack, and how often it looks. */
const START_WAIT_MS = 60_000;
const START_POLL_MS = 1_000;

const STARTING = waiting("NotObserved", "its stack is starting");
const HIDDEN = waiting("NotStable", "see the status of its stack");

/** Asks the stack of a gate's target whether the target counts as rolled out while it looks ready. */
export class ForeignInstability {
  readonly #setup: StackSetup;
  readonly #registry: StackRegistry;
  readonly #timer: Timer;
  /** By stack: when a gate began to wait for its start. */
  readonly #waitingSinceMs = new Map<string, number>();

  constructor(setup: StackSetup, registry: StackRegistry) {
    this.#setup = setup;
    this.#registry = registry;
    this.#timer = new Timer(setup.ports.clock);
  }

  /** @param owner The stack that the live object's label names. */
  find(key: ObjectKey, owner: string): Verdict | undefined {
    const { config, ports } = this.#setup;
    const registry = this.#registry;
    if (owner === config.name) return undefined;
    // The lookup asks for a pass when the answer changes.
    registry.objects.find(key, config.name);
    if (this.#isStarting(owner)) {
      const sinceMs = this.#waitingSinceMs.get(owner) ?? ports.clock.now();
      this.#waitingSinceMs.set(owner, sinceMs);
      if (ports.clock.now() < sinceMs + START_WAIT_MS) {
        this.#timer.set(START_POLL_MS, () => registry.get(config.name)?.queue.requestPass());
        return STARTING;
      }
    } else this.#waitingSinceMs.delete(owner);
    const stack = registry.get(owner);
    const verdict = findInstabilities(stack).get(key);
    return stack && verdict && (mayReadStack(config, stack.setup.config) ? verdict : HIDDEN);
  }

  stop(): void {
    this.#timer.stop();
  }

  /** An unknown stack may be the child of a parent that is starting. */
  #isStarting(name: string): boolean {
    const { config, stacks } = this.#setup;
    const registry = this.#registry;
    const candidates = stacks.current.get(name)
      ? [name]
      : stacks.current.all.filter(declaresChildren).map((each) => each.name);
    return candidates.some(
      (each) =>
        each !== config.name &&
        (registry.isInTransition(each) ||
          (registry.get(each) !== undefined && registry.waitsOf(each) === undefined)),
    );
  }
}
