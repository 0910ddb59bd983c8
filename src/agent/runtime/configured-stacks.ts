import { isDeepStrictEqual } from "node:util";
import type { StackTree } from "../../core/children/tree.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { StackSet } from "../../core/config/stack-set.ts";
import { haveSameItems } from "../../core/model/base/memoize.ts";

/**
 * The stacks of the configuration, which can be replaced while they run. The stacks of a process share one
 * instance and read it at each use, so replacing one stack causes no work for the others.
 */
export class ConfiguredStacks {
  /**
   * Checks whether the configuration has changed, and loads it if so. A stack calls this before it prunes,
   * because its orphans may be moving to a stack that has just been added.
   */
  readonly refresh: () => Promise<void>;
  /** Set by a command that has read every parent, and keeps each at the commit that it read. */
  pinnedChildren: StackTree["children"] | undefined;
  #current: StackSet;

  constructor(stacks: readonly StackConfig[], refresh = async (): Promise<void> => undefined) {
    this.#current = new StackSet(stacks);
    this.refresh = refresh;
  }

  /** The set, and each stack in it, stays the same object until its content changes. */
  get current(): StackSet {
    return this.#current;
  }

  replace(stacks: readonly StackConfig[]): void {
    const previous = this.#current;
    const next = stacks.map((stack) => {
      const previousStack = previous.get(stack.name);
      return previousStack !== undefined && isDeepStrictEqual(previousStack, stack)
        ? previousStack
        : stack;
    });
    if (!haveSameItems(next, previous.all)) this.#current = new StackSet(next);
  }
}
