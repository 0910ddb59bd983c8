import type { StackConfig } from "../../config/agent-config.ts";
import { describeRef } from "../../config/git/ref.ts";
import { repositoryOrFolderKey } from "../../config/values/git.ts";
import { groupBy } from "../../model/base/group-by.ts";
import { once } from "../../model/base/memoize.ts";

/** An immutable set of stacks, indexed so that no stack has to scan it to find those related to it. */
export class StackSet {
  /** In the order of the configuration. */
  readonly all: readonly StackConfig[];
  readonly #indexes = once(() => new Map(this.all.map(({ name }, index) => [name, index])));
  readonly #promotions = once(() => groupBy(this.all, promotionKey));

  constructor(all: readonly StackConfig[]) {
    this.all = all;
  }

  get(name: string): StackConfig | undefined {
    return this.all[this.#indexes().get(name) ?? -1];
  }

  /** The stacks and everything that they depend on, directly or not. */
  withDependencies(stacks: readonly StackConfig[]): readonly StackConfig[] {
    const found = new Set(stacks);
    for (const { dependsOn = [] } of found) {
      const indexes = dependsOn.flatMap((name) => this.#indexes().get(name) ?? []);
      for (const index of indexes.toSorted((a, b) => a - b)) {
        const dependency = this.all[index];
        if (dependency !== undefined) found.add(dependency);
      }
    }
    return [...found];
  }

  /**
   * The stacks that are promoted together with this one. A branch holds the whole repository, so
   * stacks with the same source and promotion branch move at once.
   */
  findPromotedTogether(stack: StackConfig): readonly StackConfig[] {
    if (stack.promote === undefined) return [];
    return this.#promotions().get(promotionKey(stack)) ?? [];
  }
}

/** Whether two stacks follow the same ref of the same repository. */
export function haveSameCommits(a: StackConfig, b: StackConfig): boolean {
  return commitsKey(a) === commitsKey(b);
}

function commitsKey({ source }: StackConfig): string {
  return `${repositoryOrFolderKey(source.url)}\n${describeRef(source)}`;
}

function promotionKey(stack: StackConfig): string {
  return stack.promote === undefined ? "" : `${stack.promote.branch}\n${commitsKey(stack)}`;
}
