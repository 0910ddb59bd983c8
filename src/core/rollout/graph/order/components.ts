/** A directed graph as adjacency lists. Successors that are not keys of the map are ignored. */
export type Successors<Node> = ReadonlyMap<Node, readonly Node[]>;

interface Visit<Node> {
  readonly node: Node;
  readonly successors: Iterator<Node>;
  readonly order: number;
  /** Tarjan's low-link: the lowest `index` reachable from here through nodes on the stack. */
  low: number;
  /** The node is not yet assigned to a component. */
  isOpen: boolean;
}

/**
 * Finds the strongly connected components in reverse topological order, in linear time. It is
 * iterative, so that a long chain cannot overflow the stack.
 *
 * @see https://doi.org/10.1137/0201010 (Tarjan 1972)
 */
export function findComponents<Node>(graph: Successors<Node>): readonly (readonly Node[])[] {
  const visits = new Map<Node, Visit<Node>>();
  const open: Visit<Node>[] = [];
  const components: (readonly Node[])[] = [];
  for (const root of graph.keys()) {
    const path = visits.has(root) ? [] : [enter(root)];
    for (let current = path.at(-1); current !== undefined; current = path.at(-1)) {
      const next = current.successors.next();
      if (next.done === true) {
        path.pop();
        leave(current, path.at(-1));
      } else follow(current, next.value, path);
    }
  }
  return components;

  function enter(node: Node): Visit<Node> {
    const order = visits.size;
    const successors = (graph.get(node) ?? [])[Symbol.iterator]();
    const visit = { node, successors, order, low: order, isOpen: true };
    visits.set(node, visit);
    open.push(visit);
    return visit;
  }

  function follow(from: Visit<Node>, node: Node, path: Visit<Node>[]): void {
    if (!graph.has(node)) return;
    const seen = visits.get(node);
    if (seen === undefined) path.push(enter(node));
    else if (seen.isOpen) from.low = Math.min(from.low, seen.order);
  }

  function leave(visit: Visit<Node>, parent: Visit<Node> | undefined): void {
    if (parent !== undefined) parent.low = Math.min(parent.low, visit.low);
    if (visit.low < visit.order) return;
    const members = open.splice(open.lastIndexOf(visit));
    for (const member of members) member.isOpen = false;
    components.push(members.map(({ node }) => node));
  }
}
