/** A directed graph as adjacency lists. Successors that are not keys of the map are ignored. */
export type Successors<Node> = ReadonlyMap<Node, readonly Node[]>;

interface Visit<Node> {
  readonly node: Node;
  readonly successors: Iterator<Node>;
  readonly index: number;
  /** Tarjan's low-link: the lowest `index` reachable from here through nodes on the stack. */
  lowLink: number;
  /** The node is not yet assigned to a component. */
  isOnStack: boolean;
}

/**
 * Finds the strongly connected components in reverse topological order, in linear time. It is
 * iterative, so that a long chain cannot overflow the stack.
 *
 * @see https://doi.org/10.1137/0201010 (Tarjan 1972)
 */
export function findStronglyConnectedComponents<Node>(
  graph: Successors<Node>,
): readonly (readonly Node[])[] {
  const visits = new Map<Node, Visit<Node>>();
  const stack: Visit<Node>[] = [];
  const components: (readonly Node[])[] = [];
  for (const root of graph.keys()) {
    const path = visits.has(root) ? [] : [enter(root)];
    for (let current = path.at(-1); current !== undefined; current = path.at(-1)) {
      const next = current.successors.next();
      if (next.done === true) {
        path.pop();
        leave(current, path.at(-1));
      } else visitSuccessor(current, next.value, path);
    }
  }
  return components;

  function enter(node: Node): Visit<Node> {
    const index = visits.size;
    const successors = (graph.get(node) ?? [])[Symbol.iterator]();
    const visit = { node, successors, index, lowLink: index, isOnStack: true };
    visits.set(node, visit);
    stack.push(visit);
    return visit;
  }

  function visitSuccessor(from: Visit<Node>, node: Node, path: Visit<Node>[]): void {
    if (!graph.has(node)) return;
    const visited = visits.get(node);
    if (visited === undefined) path.push(enter(node));
    else if (visited.isOnStack) from.lowLink = Math.min(from.lowLink, visited.index);
  }

  function leave(visit: Visit<Node>, parent: Visit<Node> | undefined): void {
    if (parent !== undefined) parent.lowLink = Math.min(parent.lowLink, visit.lowLink);
    if (visit.lowLink < visit.index) return;
    const members = stack.splice(stack.lastIndexOf(visit));
    for (const member of members) member.isOnStack = false;
    components.push(members.map(({ node }) => node));
  }
}
