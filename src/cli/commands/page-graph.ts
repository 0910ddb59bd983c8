import type { Replica } from "../../agent/manager/replica.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import { joinCalls } from "../../core/plan/stacks/graph/calls.ts";
import type { DesiredState } from "../../core/revisions/desired-state.ts";
import { describeGraph, type GraphDocument } from "../../core/rollout/graph/document.ts";
import type { Cycle, Graph } from "../../core/rollout/graph/model/edge.ts";
import { modeInStack } from "../context/checkouts.ts";
import type { LoadedConfig } from "../context/config.ts";

/** What `graph --server` prints. */
export interface RunningGraphs {
  readonly stacks: readonly (GraphDocument & {
    readonly name: string;
    readonly revision: string;
    readonly dependsOn: readonly string[];
  })[];
  readonly cycles: readonly Cycle[];
  /** The names of the selected stacks that have no valid commit yet. */
  readonly unrendered: readonly string[];
}

/** The graphs of the revisions that the stacks run. They name only the stacks in `visible`. */
export async function describeRunningGraphs(
  { config: agent, stacks: selected }: LoadedConfig,
  replica: Pick<Replica, "readDesired">,
  visible: ReadonlySet<string>,
): Promise<RunningGraphs> {
  const revisions = new Map<string, DesiredState | undefined>();
  async function read(names: readonly string[]): Promise<void> {
    await Promise.all(
      names.map(async (name) => revisions.set(name, await replica.readDesired(name))),
    );
  }
  function desiredOf(name: string): DesiredState | undefined {
    return revisions.get(name);
  }
  await read(selected.map(({ name }) => name));
  if ([...revisions.values()].some((each) => each && leadsOutside(each.graph))) {
    await read([...visible]);
  }
  const callsByStack = joinCalls(
    agent.stacks.flatMap((config) => {
      const graph = desiredOf(config.name)?.graph;
      return graph === undefined ? [] : { config, graph };
    }),
  );
  const owners = new Map(
    [...visible].flatMap((name) =>
      [...(desiredOf(name)?.graph.tiers.keys() ?? [])].map((id) => [id, name] as const),
    ),
  );
  const stacks = selected.flatMap((stack) => {
    const { name, dependsOn = [] } = stack;
    const desired = desiredOf(name);
    if (desired === undefined) return [];
    const { graph, manifests, revision } = desired;
    const modes = manifests
      .map((each) => [objectKey(each.id), modeInStack(each, stack)] as const)
      .filter(([, mode]) => mode !== "enforce");
    const calls = callsByStack.get(name) ?? [];
    const outside = [...graph.edges, ...calls]
      .map(({ target }) => objectKey(target))
      .flatMap((id) => (graph.tiers.has(id) ? [] : [[id, owners.get(id)] as const]));
    const document = describeGraph(graph, new Map(modes), new Map(outside), calls);
    return {
      name,
      revision,
      ...document,
      dependsOn: dependsOn.filter((each) => visible.has(each)),
    };
  });
  return {
    stacks,
    cycles: selected.flatMap(({ name }) => desiredOf(name)?.graph.cycles ?? []),
    unrendered: selected.flatMap(({ name }) => (desiredOf(name) === undefined ? name : [])),
  };
}

function leadsOutside({ calls, edges, tiers }: Graph): boolean {
  const services = [...calls.addresses.values()].flat().map(({ service }) => service);
  return [...edges.map(({ target }) => target), ...services].some(
    (id) => !tiers.has(objectKey(id)),
  );
}
