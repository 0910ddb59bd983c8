import { findReachable } from "../../../model/base/collections.ts";
import type { ObjectKey } from "../../../model/object/object-id.ts";
import { findOrphanWaits, type OrphanGraph } from "../../prune/waits.ts";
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
    { why: { code: "FamilyUnplanned" }, endsByItself: true },
    nowMs + RECHECK_MS,
    needsStackCheck ? [{ type: "other-stacks", ref }] : [],
  );
}

/**
 * Holds the prunes of a removed child until its removal may proceed, for example until no stack
 * depends on it. Also holds any stack's prunes until the state ConfigMap records the Secrets that
 * are kept because they may have the password of remaining data.
 */
export function checkChildRemoval({ context, inputs }: PruneSubject): PruneCheck {
  const { removal } = context.snapshot.family ?? {};
  if (removal?.hold !== undefined) return holdFor(removal.hold, "event");
  return inputs.hasUnrecordedPassword ? holdFor({ code: "RecordingData" }, "event") : PASS;
}

/** Holds a prune until the stack that seems to replace the orphans is ready, unless it needs this one gone. */
export function checkReplacingStack({ orphan, inputs, context }: PruneSubject): PruneCheck {
  const { family, memos } = context.snapshot;
  if (family?.replacement === undefined) return PASS;
  const { stack, neededKeys } = family.replacement;
  if (memos.call(withDependents, inputs, neededKeys).has(orphan.key)) return PASS;
  return holdFor({ code: "ReplacingStack", stack }, "event");
}

/** These orphans, and the objects that must be deleted before them. */
function withDependents(graph: OrphanGraph, keys: readonly ObjectKey[]): ReadonlySet<ObjectKey> {
  return findReachable(keys, (key) => findOrphanWaits(key, graph)?.waits ?? []);
}
