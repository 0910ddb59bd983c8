import { withArgoSettings } from "../../../agent/operations/release/argo-settings.ts";
import type { SuccessorsByStack } from "../../../agent/operations/release/stack.ts";
import { findSuccessors } from "../../../core/config/children/successors.ts";
import { readRecordedChild } from "../../../core/plan/inventory/child-record.ts";
import { listChildStates } from "../../context/children/recorded.ts";
import type { CommandContext } from "../../context/command-context.ts";
import type { LoadedConfig } from "../../context/config.ts";
import type { ReleaseTarget } from "./targets.ts";

/**
 * Finds the objects of Flux or Argo CD that apply the target's objects next.
 * @throws {ClusterError}
 */
export async function readSuccessors(
  target: ReleaseTarget,
  { config, childStates, children = new Map() }: LoadedConfig,
  context: CommandContext,
): Promise<SuccessorsByStack> {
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
  return withArgoSettings(successors, ports.agentCluster);
}
