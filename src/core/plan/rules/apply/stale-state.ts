import { wordsOf } from "../../../rollout/messages/message.ts";
import { PASS } from "../rule.ts";
import { type ApplyCheck, blockSelf, type ObjectSubject, type WriteSubject } from "./subject.ts";

/** A revision from a stale state may bring back what a later one has removed or changed. */
export function checkStaleState({ item, context }: ObjectSubject): ApplyCheck {
  const why = context.snapshot.staleState;
  if (why === undefined) return PASS;
  return blockSelf(item, { reason: "StaleState", want: "the newest commit", have: wordsOf(why) });
}

/** Reverts and restarts go on, because they keep a live object at the manifest that it runs. */
export function checkStaleWrite(subject: WriteSubject): ApplyCheck {
  const { item, write } = subject;
  const keepsManifest = write.kind === "revert" || write.why === "restart";
  return item.live !== undefined && keepsManifest ? PASS : checkStaleState(subject);
}
