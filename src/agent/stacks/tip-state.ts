import { hasTipFailed } from "../../core/target/target.ts";
import type { StackRegistry } from "./registry.ts";

/** The part of the stack registry that previews and pull requests read. */
export type LocalStacks = Pick<StackRegistry, "get" | "isInTransition" | "children">;

/**
 * Whether a stack's active revision is its tip. A stack that is `behind` will catch up. One that is
 * `broken` may never catch up, so nothing should wait for it. That includes a stack that a rollback
 * or window keeps at an earlier commit, and one that does not run in this process.
 */
export function findTipState(
  name: string,
  localStacks: LocalStacks,
): "current" | "behind" | "broken" {
  const stack = localStacks.get(name);
  if (stack === undefined) return localStacks.isInTransition(name) ? "behind" : "broken";
  const { kind, tip } = stack.source.target;
  if (kind === "pinned" || hasTipFailed(tip) || stack.errors.has("cluster")) return "broken";
  return kind === "tip" ? "current" : "behind";
}
