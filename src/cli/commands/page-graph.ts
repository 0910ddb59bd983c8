import type { StackRegistry } from "../../agent/stacks/registry.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import { describeGraph, type GraphDocument } from "../../core/rollout/graph/document.ts";
import type { Cycle } from "../../core/rollout/graph/model/edge.ts";
import { modeInStack } from "../context/checkouts.ts";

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

/** The graphs that the running stacks have rendered. They name only the stacks in `visible`. */
export function describeRunningGraphs(
  selected: readonly StackConfig[],
  running: StackRegistry,
  visible: ReadonlySet<string>,
): RunningGraphs {
  function desiredOf(name: string) {
    return running.get(name)?.source.desired;
  }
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
    const outside = graph.edges
      .map(({ target }) => objectKey(target))
      .flatMap((id) => (graph.tiers.has(id) ? [] : [[id, owners.get(id)] as const]));
    const document = describeGraph(graph, new Map(modes), new Map(outside));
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
