import type { StackConfig } from "../../core/config/agent-config.ts";
import { listPromotionSources } from "../../core/config/promotions.ts";
import type { StackSetup } from "../runtime/setup.ts";

/**
 * The base branch for a top-level stack's pull requests. If its own branch is the target of a promotion, this is the
 * source branch, because a commit on the target would block the next promotion. Promotions by other clusters are read
 * from their status files.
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
