import type { StackStatus } from "./status-document.ts";

/**
 * Whether the stack's own rollback or window, not an inherited one, keeps it at
 * another revision than its newest commit.
 */
export function isPinned({ rollback, window }: StackStatus): boolean {
  return [rollback, window].some((each) => each !== undefined && each.inheritedFrom === undefined);
}
