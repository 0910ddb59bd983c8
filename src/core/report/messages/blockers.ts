import { afterName, joinSentences } from "../../model/base/sentences.ts";
import { reasonInfo } from "../../rollout/reasons.ts";
import { isSelfBlocker } from "../../rollout/verdict.ts";
import type { BlockerStatus } from "../../state/status/status-document.ts";
import type { ObjectNamer } from "../../state/wording/objects.ts";
import { explainInferredWait } from "./calls.ts";

/** Explains a closed gate in terms of its target: `it runs 8.19.2 and must reach 9.1.0 first`. */
export function explainBlocker(blocker: BlockerStatus): string {
  return reasonInfo(blocker.reason).message(blocker);
}

/** Explains what a held object waits for: `waits for Deployment/shop/db, which is rolling out`. */
export function explainHeld(blocker: BlockerStatus, name: ObjectNamer): string {
  return heldSentence(blocker, name).join("");
}

/** Like `explainHeld`, but in parts, so that the caller can render the target as a link. */
export function heldSentence<Target>(
  blocker: BlockerStatus,
  target: (id: string) => Target,
): readonly (string | Target)[] {
  const { note } = blocker;
  const text = joinSentences([explainBlocker(blocker), note, explainInferredWait(blocker)]);
  if (reasonInfo(blocker.reason).isWholeSentence === true) return [text];
  if (isSelfBlocker(blocker)) return [`is held because ${text}`];
  return ["waits for ", target(blocker.to), afterName(text)];
}
