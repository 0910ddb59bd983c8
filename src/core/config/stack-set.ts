import { findReachable } from "../model/base/collections.ts";
import { once } from "../model/base/memoize.ts";
import { findStronglyConnectedComponents } from "../rollout/graph/order/components.ts";
import type { StackConfig } from "./agent-config.ts";
import { describeRef } from "./git/ref.ts";
import { repositoryOrFolderKey } from "./values/git.ts";

/** An immutable set of stacks, indexed so that finding related stacks needs no scan. */
export class StackSet {
  /** In the order of the configuration. */
  readonly all: readonly StackConfig[];
  readonly #indexByName = once(() => new Map(this.all.map(({ name }, index) => [name, index])));
  readonly #stacksByPromotionKey = once(() => Map.groupBy(this.all, promotionKey));
  readonly #stacksByParent = once(() => Map.groupBy(this.all, ({ parent }) => parent?.name));

  readonly #namesInCycles = once(() => findNamesInCycles(this));

  constructor(all: readonly StackConfig[]) {
    this.all = all;
  }

  get(name: string): StackConfig | undefined {
    return this.all[this.#indexByName().get(name) ?? -1];
  }

  childrenOf(name: string): readonly StackConfig[] {
    return this.#stacksByParent().get(name) ?? [];
  }

  /** A stack's ancestors from the top down, and then the stack. */
  lineageOf(stack: StackConfig): readonly StackConfig[] {
    return [...(stack.parent?.lineage ?? []).flatMap((name) => this.get(name) ?? []), stack];
  }

  /** The stacks and everything that they depend on, directly or not. */
  withDependencies(stacks: readonly StackConfig[]): readonly StackConfig[] {
    const found = findReachable(stacks, ({ dependsOn = [] }) => {
      const indexes = dependsOn.flatMap((name) => this.#indexByName().get(name) ?? []);
      return indexes.toSorted((a, b) => a - b).flatMap((index) => this.all[index] ?? []);
    });
    return [...found];
  }

  /**
   * Whether the stack is part of a cycle of `dependsOn`. Configured stacks never are, but child
   * stacks may be.
   */
  isInCycle({ name }: StackConfig): boolean {
    return this.#namesInCycles().has(name);
  }

  /**
   * The stacks that are promoted together with this one. A branch holds the whole repository, so
   * stacks with the same source and promotion branch move at once.
   */
  findPromotedTogether(stack: StackConfig): readonly StackConfig[] {
    if (stack.promote === undefined) return [];
    return this.#stacksByPromotionKey().get(promotionKey(stack)) ?? [];
  }
}

/**
 * Whether `stack` is a descendant of the named stack. If it `dependsOn` that ancestor, it waits
 * only for the ancestor's own objects.
 */
export function descendsFrom(stack: StackConfig, ancestorName: string): boolean {
  return stack.parent?.lineage.includes(ancestorName) === true;
}

/** The stack or ancestor that fetches a stack's commits. A user confirms the family's prunes there. */
export function fetcherOf(
  config: StackConfig,
  stacks: Pick<ReadonlyMap<string, StackConfig>, "get">,
): StackConfig {
  const ancestors = (config.parent?.lineage ?? []).flatMap((name) => stacks.get(name) ?? []);
  return [...ancestors, config].findLast(({ parent }) => parent?.sharesCommit !== true) ?? config;
}

/**
 * The stacks that are in a cycle of `dependsOn`. In the graph, the node `name/*` stands for a stack together
 * with its descendants.
 */
function findNamesInCycles(stacks: StackSet): ReadonlySet<string> {
  const graph = new Map<string, readonly string[]>();
  for (const stack of stacks.all) {
    const { name, dependsOn = [] } = stack;
    const targets = dependsOn.map((each) => (descendsFrom(stack, each) ? each : `${each}/*`));
    graph.set(name, targets);
    graph.set(`${name}/*`, [name, ...stacks.childrenOf(name).map((each) => `${each.name}/*`)]);
  }
  const cycles = findStronglyConnectedComponents(graph).filter(({ length }) => length > 1);
  return new Set(cycles.flat());
}

/** Whether two stacks follow the same ref of the same repository. */
export function followSameRef(a: StackConfig, b: StackConfig): boolean {
  return repositoryAndRefKey(a) === repositoryAndRefKey(b);
}

function repositoryAndRefKey({ source }: StackConfig): string {
  return `${repositoryOrFolderKey(source.url)}\n${describeRef(source)}`;
}

/** Stacks with the same key are promoted together. */
export function promotionKey(stack: StackConfig): string {
  return stack.promote === undefined
    ? ""
    : `${stack.promote.branch}\n${repositoryAndRefKey(stack)}`;
}
