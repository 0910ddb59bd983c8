import { StackSet } from "../../../config/stack-set.ts";
import { formatLocation } from "../../../manifests/manifest.ts";
import { indexOfKey } from "../../../manifests/parsing/reassembly.ts";
import { objectKey } from "../../../model/object/object-id.ts";
import type { Edge } from "../../../rollout/graph/model/edge.ts";
import type { RenderedStack } from "./definition.ts";
import type { GraphFinding } from "./finding.ts";

/** An edge whose target is not in the dependent's stack. */
export interface OutgoingEdge {
  readonly edge: Edge;
  readonly stack: string;
  /** `undefined` if none of the stacks defines the target. */
  readonly targetStack: string | undefined;
}

/**
 * Warns about edges that run against `dependsOn`. Such a gate stays open while its target exists
 * and needs no other version, so it is no error.
 */
export function findReversedEdges(
  outgoing: readonly OutgoingEdge[],
  stacks: readonly RenderedStack[],
): readonly GraphFinding[] {
  const configs = new StackSet(stacks.map(({ config }) => config));
  const manifestsByStack = new Map(
    stacks.map((each) => [each.config.name, each.desired.manifests]),
  );
  const gated = outgoing.filter(({ edge }) => !edge.informational);
  return [...Map.groupBy(gated, ({ targetStack }) => configs.get(targetStack ?? ""))].flatMap(
    ([later, edges]) => {
      if (later === undefined) return [];
      const earlierNames = new Set(configs.withDependencies([later]).map(({ name }) => name));
      return edges.flatMap(({ edge, stack }): GraphFinding | [] => {
        const key = objectKey(edge.dependent);
        const manifests = earlierNames.has(stack) ? (manifestsByStack.get(stack) ?? []) : [];
        const manifest = manifests[indexOfKey(manifests, key)];
        if (manifest === undefined) return [];
        const what = `${key} waits for ${objectKey(edge.target)}, but stack ${later.name} waits for stack ${stack}, so a new cluster gets neither; remove that dependency or dependsOn`;
        const problem = { where: formatLocation(manifest.location), what, expected: "" };
        return { kind: "cycle", severity: "warning", key, stacks: [stack, later.name], problem };
      });
    },
  );
}
