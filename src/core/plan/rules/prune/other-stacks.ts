import { holdWith, PASS } from "../rule.ts";
import type { PruneCheck, PruneSubject } from "./subject.ts";

/** How often another stack is checked while its manifests or live objects are not loaded. */
const RECHECK_MS = 30_000;

/**
 * Holds a prune until the other stacks' repositories were checked in this pass. One commit may move an object to another stack,
 * which may not have fetched that commit yet.
 */
export function checkOtherStacks({ orphan: { key, ref }, context }: PruneSubject): PruneCheck {
  const { otherStacks, stackChecks, nowMs } = context.snapshot;
  if (otherStacks.all().length === 0) return PASS;
  const lastCheck = stackChecks.get(key);
  const unloadedStack = otherStacks
    .all()
    .find(({ keys, rollouts }) => keys === undefined || rollouts === undefined);
  // A check from an earlier pass can keep the hold, but not end it.
  if (
    lastCheck === undefined ||
    !(
      lastCheck.isFromThisPass ||
      (unloadedStack !== undefined && nowMs - lastCheck.atMs < RECHECK_MS)
    )
  ) {
    return holdWith({ reason: "checking whether another stack uses it" }, "event", [
      { type: "other-stacks", ref },
    ]);
  }
  if (unloadedStack === undefined) return PASS;
  const { name, keys } = unloadedStack;
  const reason =
    keys === undefined
      ? `it may be moving to stack ${name}, whose manifests are not loaded yet`
      : `it may be used by stack ${name}, which has not read the cluster yet`;
  return holdWith({ reason, blockingStacks: [name] }, lastCheck.atMs + RECHECK_MS);
}
