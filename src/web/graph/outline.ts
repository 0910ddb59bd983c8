import { findStronglyConnectedComponents } from "../../core/rollout/graph/order/components.ts";

/** What a graph consists of, without its states. */
export interface Outline {
  /** In an order that does not depend on their states. */
  readonly items: readonly Item[];
  /** Both ends are among the items. */
  readonly links: readonly Link[];
}

/** An object or a stack. */
export interface Item {
  readonly key: string;
  /** Items of one family, such as a kind, are folded together first. */
  readonly family: string;
  /** It only supports others, like a ConfigMap, and is folded early. */
  readonly isMinor: boolean;
}

/** `to` comes after `from`. */
interface Link {
  readonly from: string;
  readonly to: string;
  /** Empty for a link that is only structural, such as that to a Namespace. */
  readonly gate: string;
}

/** The items with these keys, their direct neighbours, and the links between the two. */
export function narrowOutline({ items, links }: Outline, keys: ReadonlySet<string>): Outline {
  const near = links.filter(({ from, to }) => keys.has(from) || keys.has(to));
  const shown = new Set([...keys, ...near.flatMap(({ from, to }) => [from, to])]);
  return { items: items.filter(({ key }) => shown.has(key)), links: near };
}

interface Structure {
  readonly items: readonly Pick<Item, "key">[];
  readonly links: readonly Omit<Link, "gate">[];
}

/** The length of the longest chain before each item. The members of a cycle share a depth. */
export function findDepths({ items, links }: Structure): ReadonlyMap<string, number> {
  const incoming = Map.groupBy(links, ({ to }) => to);
  const before = new Map(
    items.map(({ key }) => [key, (incoming.get(key) ?? []).map(({ from }) => from)]),
  );
  const depths = new Map<string, number>();
  for (const component of findStronglyConnectedComponents(before)) {
    const depth = component
      .flatMap((key) => before.get(key) ?? [])
      .reduce((deepest, key) => Math.max(deepest, (depths.get(key) ?? -1) + 1), 0);
    for (const key of component) depths.set(key, depth);
  }
  return depths;
}
