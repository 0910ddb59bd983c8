import type { JsonObject } from "../../../model/object/json.ts";
import type { Message } from "../../../rollout/messages/message.ts";
import type { Snapshot } from "../../model/snapshot.ts";
import { isNeededBy } from "../../policy/account-rights.ts";
import { holdsData } from "../../policy/data-loss.ts";
import { couldOwn, type StackWithLoadProblem } from "../../stacks/possible-scope.ts";
import { holdWith, PASS } from "../rule.ts";
import type { PruneCheck, PruneHold, PruneSubject } from "./subject.ts";

/** How often another stack is checked while its manifests or live objects are not loaded. */
const RECHECK_MS = 30_000;

/** Holds the prune of an account and its rights while a removed child still prunes with them. */
export function checkLeavingAccounts({ orphan, context }: PruneSubject): PruneCheck {
  const account = context.snapshot.leavingAccounts?.find((each) => isNeededBy(orphan.object, each));
  if (account === undefined) return PASS;
  const { name, namespace, stack } = account;
  const why = { code: "LeavingAccount", stack, name: `${namespace}/${name}` } as const;
  return holdWith({ why, blockingStacks: [stack] }, "event");
}

/**
 * Holds a prune until the other stacks' repositories were checked in this pass. One commit may move
 * an object to another stack, which may not have fetched that commit yet.
 */
export function checkOtherStacks({ orphan, context }: PruneSubject): PruneCheck {
  const { otherStacks, stackChecks, nowMs } = context.snapshot;
  if (otherStacks.all().length === 0) return PASS;
  const lastCheck = stackChecks.get(orphan.key);
  const hold = findHold(orphan.object, otherStacks.all(), context.snapshot);
  // A check from an earlier pass can keep the hold, but not end it.
  if (
    lastCheck === undefined ||
    !(lastCheck.isFromThisPass || (hold !== undefined && nowMs - lastCheck.atMs < RECHECK_MS))
  ) {
    return holdWith({ why: { code: "CheckingStacks" } }, "event", [
      { type: "other-stacks", ref: orphan.ref },
    ]);
  }
  return hold === undefined ? PASS : holdWith(hold, lastCheck.atMs + RECHECK_MS);
}

/**
 * The hold for another stack whose manifests or live objects are not loaded. A broken stack is
 * named before one that is loading, which may only be waiting for the broken one.
 */
function findHold(
  object: JsonObject,
  otherStacks: readonly StackWithLoadProblem[],
  { family, rules }: Snapshot,
): PruneHold | undefined {
  const hasData = holdsData(object, rules);
  // No commit has removed a closed environment's objects, so a possible move matters only if data would go.
  const { closing } = family?.removal ?? {};
  const mayBeMoving = closing === undefined || (closing === "deletes-claims" && hasData);
  const brokenStack = otherStacks.find(
    ({ loadProblem }) =>
      mayBeMoving && loadProblem !== undefined && couldOwn(loadProblem, object, hasData),
  );
  const blockingStack =
    brokenStack ??
    otherStacks.find(({ loadProblem, keys, rollouts }) =>
      keys === undefined ? loadProblem === undefined : rollouts === undefined,
    );
  if (blockingStack === undefined) return undefined;
  const { name: stack, keys, loadProblem } = blockingStack;
  const why: Message =
    brokenStack === undefined && keys !== undefined
      ? { code: "MayBeUsed", stack }
      : { code: "MayBeMoving", stack, parts: [{ code: loadProblem?.code ?? "NotLoaded" }] };
  return { why, blockingStacks: [stack] };
}
