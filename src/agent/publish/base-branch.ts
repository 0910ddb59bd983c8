import type { StackConfig } from "../../core/config/agent-config.ts";
import { listPromotionSources } from "../../core/config/promotions.ts";
import type { StackSetup } from "../runtime/setup.ts";

/**
 * The branch that people write a top-level stack's files to. Nobody may commit to a branch that is promoted to, or the
 * next promotion would fail. The other clusters' status files tell of their promotions.
 * @throws {SourceError}
 */
export async function findBaseBranch(
  { config, ports, stacks }: Pick<StackSetup, "config" | "ports" | "stacks">,
  root: StackConfig = stacks.current.lineageOf(config)[0] ?? config,
): Promise<string> {
  const { base } = root.reports.pullRequest ?? {};
  if (base !== undefined) return base;
  const reported = ((await ports.pullRequests?.readStatusFiles()) ?? []).flatMap(
    ({ branch, promotion }) => (branch && promotion ? { from: branch, to: promotion.branch } : []),
  );
  return listPromotionSources(root, stacks.current.all, reported).at(-1) ?? root.source.branch;
}
