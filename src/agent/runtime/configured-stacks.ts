import { isDeepStrictEqual } from "node:util";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { haveSameItems } from "../../core/model/base/memoize.ts";
import { StackSet } from "../../core/plan/stacks/stack-set.ts";

/**
 * The stacks of the configuration, which can be replaced while they run. The stacks of a process
 * share one instance, and read it at each use, so a change causes no work for the others.
 */
export class ConfiguredStacks {
  /**
   * Looks for a change that has been made but not noticed yet, and applies it. A stack calls this
   * before it prunes, because the objects may be moving to a stack that it does not know.
   */
  readonly refresh: () => Promise<void>;
  #current: StackSet;

  constructor(stacks: readonly StackConfig[], refresh = async (): Promise<void> => undefined) {
    this.#current = new StackSet(stacks);
    this.refresh = refresh;
  }

  /** The set and each stack in it keep their identity until they change. */
  get current(): StackSet {
    return this.#current;
  }

  replace(stacks: readonly StackConfig[]): void {
    const previous = this.#current;
    const next = stacks.map((stack) => {
      const known = previous.get(stack.name);
      return known !== undefined && isDeepStrictEqual(known, stack) ? known : stack;
    });
    if (!haveSameItems(next, previous.all)) this.#current = new StackSet(next);
  }
}
