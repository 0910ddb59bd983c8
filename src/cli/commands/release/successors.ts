import { withArgoSettings } from "../../../agent/operations/release/argo-settings.ts";
import type { SuccessorsByStack } from "../../../agent/operations/release/stack.ts";
import { findSuccessors } from "../../../core/children/successors.ts";
import { readRecordedChild } from "../../../core/state/records/child-record.ts";
import { listChildStates } from "../../context/children/recorded.ts";
import type { Invocation } from "../../invocation/invocation.ts";
import type { ReleaseTarget } from "./targets.ts";

/**
 * Finds the objects of Flux or Argo CD that apply the target's objects next.
 * @throws {ClusterError}
 */
export async function readSuccessors(
  target: ReleaseTarget,
  { loaded, context }: Invocation,
): Promise<SuccessorsByStack> {
  const { config, childStates, children = new Map() } = loaded;
  if (target.kind === "nothing") return new Map();
  const { name, parent, ports } = target.stack;
  const hasChildren = target.kind === "stack" && target.children.length > 0;
  const states = childStates ?? (hasChildren ? await listChildStates(config, context) : undefined);
  const root = parent?.lineage[0] ?? name;
  const successors = findSuccessors(root, {
    stacks: config.stacks,
    children,
    recorded: [...(states?.values() ?? [])].flatMap(({ live }) => readRecordedChild(live) ?? []),
  });
  return withArgoSettings(successors, ports.agentCluster, config.cluster.argocd);
}
