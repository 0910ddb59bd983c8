import { type ObjectRef, objectKey } from "../../model/object/object-id.ts";
import type { Blocker } from "../../rollout/verdict.ts";
import type { PlanContext, Queried } from "../context/plan-context.ts";
import type { ObjectState } from "../desired/object-state.ts";

const NO_BLOCKERS: Queried<readonly Blocker[]> = { value: [], queries: [] };

/**
 * The stacks of `dependsOn` that hold an object's change or prune, or a query if their state has
 * not been read yet.
 */
export function findStackBlockers(
  ref: ObjectRef,
  context: PlanContext,
): Queried<readonly Blocker[]> {
  const { stackWaits = [] } = context.snapshot;
  if (stackWaits === "unread") return { value: [], queries: [{ type: "stacks", ref }] };
  const waits = stackWaits.filter(({ exempt }) => exempt?.has(objectKey(ref.id)) !== true);
  return { value: waits.map(({ blocker }) => blocker), queries: [] };
}

/**
 * The stacks of `dependsOn` that hold the object's change. A restart waits for them only if a commit
 * has caused it.
 */
export function findStackBlockersOfChange(
  { ref, restart }: ObjectState,
  context: PlanContext,
): Queried<readonly Blocker[]> {
  const isFromGit = restart.isFromCommit || !(restart.isDue && restart.isRestartOnly);
  return isFromGit ? findStackBlockers(ref, context) : NO_BLOCKERS;
}
