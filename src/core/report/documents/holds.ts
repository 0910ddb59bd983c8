import type { StackStatus } from "./status-document.ts";

/**
 * Whether the stack's own rollback, window or upgrade hold, not an inherited one, keeps it at
 * another revision than its newest commit.
 */
export function isPinned({ heldAfterUpgrade, rollback, window }: StackStatus): boolean {
  if (heldAfterUpgrade === true) return true;
  return [rollback, window].some((each) => each !== undefined && each.inheritedFrom === undefined);
}
