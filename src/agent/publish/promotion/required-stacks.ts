import { rootNameOf, type StackConfig } from "../../../core/config/agent-config.ts";
import type { StackSet } from "../../../core/config/stack-set.ts";

/**
 * The stacks that are promoted together, with their children and what all of them depend on. Only
 * the first of them promotes, so the result is empty for the others. No environment of a pull request counts.
 */
export function findRequiredStacks(stacks: StackSet, config: StackConfig): readonly StackConfig[] {
  const promoted = stacks.findPromotedTogether(config);
  if (promoted[0]?.name !== config.name) return [];
  const names = new Set(promoted.map(({ name }) => name));
  const children = stacks.all.filter(
    (each) => each.parent !== undefined && !each.parent.environment && names.has(rootNameOf(each)),
  );
  return stacks
    .withDependencies([...promoted, ...children])
    .filter(({ parent }) => !parent?.environment);
}
