import { memoize } from "../../core/model/base/memoize.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { nameGate } from "../../core/rollout/graph/diagram.ts";
import { isInferred } from "../../core/rollout/graph/model/origin.ts";
import { OTHER_TEAM } from "../../core/state/status/other-team.ts";
import type { ObjectStatus } from "../../core/state/status/status-document.ts";

type Edge = PageStack["edges"][number];

/** How the stacks that a visitor sees depend on each other. Any other is `OTHER_TEAM`. */
export interface Relations {
  readonly byName: ReadonlyMap<string, PageStack>;
  readonly dependencies: readonly Dependency[];
  /** The stack of each object that one in another stack depends on. */
  readonly owners: ReadonlyMap<string, string>;
}

/** `dependent` comes after `target`, because of `dependsOn` or of an edge between their objects. */
interface Dependency {
  readonly dependent: string;
  readonly target: string;
  readonly edge?: Edge;
}

const listOutgoingEdges = memoize((edges: PageStack["edges"], objects: readonly ObjectStatus[]) => {
  const ids = new Set(objects.map(({ id }) => id));
  return edges.filter(({ from, to }) => ids.has(from) && !ids.has(to));
});

export const findRelations = memoize((stacks: readonly PageStack[]): Relations => {
  const byName = new Map(stacks.map((each) => [each.status.name, each]));
  const outgoing = stacks.flatMap(({ edges, status }) =>
    listOutgoingEdges(edges, status.objects).map((edge) => ({ dependent: status.name, edge })),
  );
  const targets = new Set(outgoing.map(({ edge }) => edge.to));
  const owners = new Map([[OTHER_TEAM, OTHER_TEAM]]);
  for (const { status } of targets.size === 0 ? [] : stacks) {
    for (const { id } of status.objects) if (targets.has(id)) owners.set(id, status.name);
  }
  const dependencies = [
    ...stacks.flatMap(({ status, dependsOn = [] }) =>
      dependsOn.map((target) => ({ dependent: status.name, target })),
    ),
    ...outgoing.map((each) => ({ ...each, target: owners.get(each.edge.to) ?? "" })),
  ].filter(
    ({ dependent, target }) =>
      (byName.has(target) || target === OTHER_TEAM) && target !== dependent,
  );
  return { byName, dependencies, owners };
});

/** An edge's gate as a graph shows it: nothing if the edge only sets the order of creation. */
export function gateOf(edge: Edge): string {
  const { gate, informational } = edge;
  if (isInferred(edge)) return informational ? "goes together" : "inferred";
  return informational || gate === "exists" ? "" : nameGate(gate);
}
