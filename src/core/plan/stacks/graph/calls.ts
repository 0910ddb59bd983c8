import { arePeers } from "../../../config/access/policy.ts";
import type { StackConfig } from "../../../config/agent-config.ts";
import { StackSet } from "../../../config/stack-set.ts";
import { once } from "../../../model/base/memoize.ts";
import type { ObjectKey } from "../../../model/object/object-id.ts";
import { orderCalls } from "../../../rollout/graph/calls/calls.ts";
import { resolveOpenCalls } from "../../../rollout/graph/calls/open-addresses.ts";
import { type Edge, edgeKey, type Graph } from "../../../rollout/graph/model/edge.ts";

export interface StackGraph {
  readonly config: StackConfig;
  readonly graph: Graph;
}

/**
 * By name, the calls of each stack, with those into other stacks. A cycle or a declared
 * edge through several stacks counts as it does within one. Pass only stacks that the reader may see.
 */
export function joinCalls(stacks: readonly StackGraph[]): ReadonlyMap<string, readonly Edge[]> {
  const owners = new Map<ObjectKey, StackGraph[]>();
  for (const stack of stacks) {
    for (const key of stack.graph.calls.backends.keys()) owners.getOrInsert(key, []).push(stack);
  }
  const configs = once(() => new StackSet(stacks.map(({ config }) => config)));
  function findOwner(service: ObjectKey, caller: StackConfig): StackGraph | undefined {
    const [owner, ...rivals] =
      owners.get(service)?.filter(({ config }) => arePeers(caller, config)) ?? [];
    if (owner === undefined || rivals.length > 0) return undefined;
    // `dependsOn` wins over a call, in either direction.
    const isOrdered =
      configs().withDependencies([caller]).includes(owner.config) ||
      configs().withDependencies([owner.config]).includes(caller);
    return isOrdered ? undefined : owner;
  }
  const found = stacks.map(({ config, graph }) => {
    const outgoing = [...graph.calls.addresses.keys()].flatMap((key) =>
      resolveOpenCalls(key, graph, (service) => findOwner(service, config)?.graph),
    );
    return { name: config.name, own: graph.calls.edges, outgoing };
  });
  if (found.every(({ outgoing }) => outgoing.length === 0)) {
    return new Map(found.map(({ name, own }) => [name, own]));
  }
  const { edges } = orderCalls(
    found.flatMap(({ own, outgoing }) => [...own, ...outgoing]),
    stacks.flatMap(({ graph }) => graph.edges),
  );
  const ordered = new Map(edges.map((each) => [edgeKey(each), each]));
  return new Map(
    found.map(({ name, own, outgoing }) => [
      name,
      [...own, ...outgoing].flatMap((each) => ordered.get(edgeKey(each)) ?? []),
    ]),
  );
}
