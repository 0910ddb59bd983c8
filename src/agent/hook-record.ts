import { RETRY_KEY } from "../core/hooks/state.ts";
import { annotationOf } from "../core/object/live-object.ts";
import type { Look } from "../core/plan/look.ts";
import type { Plan } from "../core/plan/plan.ts";
import type { Stack } from "./stack.ts";
import { readStackParent, stillConfirmed, writeParent } from "./write-parent.ts";

export async function readHookRecord(stack: Stack): Promise<NonNullable<Look["hooks"]>> {
  const { content, live } = await readStackParent(stack);
  return { state: content.hooks, retry: live && annotationOf(live, RETRY_KEY) };
}

/**
 * Records the hook state that a plan rests on, so that no outcome is lost with a deleted task. A superseded plan records
 * nothing. Returns whether the plan's steps may be executed.
 */
export async function recordHooks(
  stack: Stack,
  { hookState, revision }: Plan,
  isCurrent: boolean,
): Promise<boolean> {
  if (hookState === undefined || hookState === stack.parent?.content.hooks) return true;
  if (!isCurrent) return false;
  // Without the revision, a restarted agent would begin at older content and take that for a change.
  await writeParent(stack, (newest) => ({
    hooks: hookState,
    revision,
    confirmedPrune: stillConfirmed(stack, newest),
  }));
  return true;
}
