import { holdWith, PASS } from "../rule.ts";
import { holdFor, type PruneCheck, type PruneSubject } from "./subject.ts";

/**
 * How often a held prune checks again whether a related stack has planned its commit, in case that
 * stack fails to start.
 */
const RECHECK_MS = 5_000;

/**
 * Holds a prune until all stacks in the family (a configured stack and its descendants) have
 * planned their commits. They share one prune limit, and the first child to plan must not prune
 * before the total is known.
 */
export function checkFamilyPlans({ orphan: { key, ref }, context }: PruneSubject): PruneCheck {
  const { family, otherStacks, stackChecks, nowMs } = context.snapshot;
  if (family?.unplanned === undefined) return PASS;
  // Check the other stacks now, because an orphan that only moves to one of them must not count
  // towards the shared prune limit.
  const needsStackCheck = otherStacks.all().length > 0 && !stackChecks.has(key);
  return holdWith(
    { reason: "waits until the other stacks of its parent are planned", endsByItself: true },
    nowMs + RECHECK_MS,
    needsStackCheck ? [{ type: "other-stacks", ref }] : [],
  );
}

/**
 * Holds the prunes of a removed child until its removal may proceed, for example until no stack
 * depends on it. Also holds any child's prunes until the state ConfigMap records the Secrets that
 * are kept because they may have the password of remaining data.
 */
export function checkChildRemoval({ context, inputs }: PruneSubject): PruneCheck {
  const { removal } = context.snapshot.family ?? {};
  const recordHold = inputs.hasUnrecordedPassword
    ? "recording that its data stays in the cluster"
    : undefined;
  return holdFor(removal?.hold ?? recordHold, "event");
}
