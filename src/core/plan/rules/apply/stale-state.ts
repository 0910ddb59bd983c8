import { wordsOf } from "../../../rollout/messages/message.ts";
import { PASS } from "../rule.ts";
import { type ApplyCheck, blockSelf, type ObjectSubject, type WriteSubject } from "./subject.ts";

/** A revision from a stale state may bring back what a later one has removed or changed. */
export function checkStaleState({ item, context }: ObjectSubject): ApplyCheck {
  const why = context.snapshot.staleState;
  if (why === undefined) return PASS;
  const have = wordsOf(why);
  return why.code === "StateRefused"
    ? blockSelf(item, { reason: "StateRefused", want: "a stored record", have })
    : blockSelf(item, { reason: "StaleState", want: "the newest commit", have });
}

/** Reverts and restarts go on, because they keep a live object at the manifest that it runs. */
export function checkStaleWrite(subject: WriteSubject): ApplyCheck {
  const { context, item, write } = subject;
  const keepsManifest = write.kind === "revert" || write.why === "restart";
  // A state that only cannot be written still tells a deleted object from a pruned one.
  const isWanted = item.live !== undefined || context.snapshot.staleState?.code === "StateRefused";
  return isWanted && keepsManifest ? PASS : checkStaleState(subject);
}
