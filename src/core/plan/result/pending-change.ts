import { appliedDigestOf, isSensitive } from "../../inputs/render-digest.ts";
import { type ObjectCase } from "../desired/object-case.ts";
import { bodyToTry } from "../desired/request-body.ts";
import { type Look } from "../model/look.ts";
import { isBeside, type PendingChange } from "../model/plan.ts";
import { type Decision } from "./decision.ts";

/** The change that an object is about to get or waits for. A running agent needs it only while the change is held. */
export function findPendingChange(
  item: ObjectCase,
  decision: Decision,
  look: Look,
): PendingChange | undefined {
  const { live, manifest, lastApplied } = item;
  const isHeld = item.isPending && (decision.blockers.length > 0 || decision.refusal !== undefined);
  if (decision.isSkipped || decision.isAsking || item.sighting?.kind === "unreadable") {
    return undefined;
  }
  const step = look.isOnlyLook === true ? changingStep(decision) : undefined;
  if (step === undefined && !(isHeld && live !== undefined)) return undefined;
  return {
    step: step && {
      ...step,
      intent: bodyToTry(item, {
        ...item.wanted,
        body: step.intent,
        created: step.intent,
        expected: step.expected,
      }),
    },
    live,
    applied: lastApplied.kind === "known" ? lastApplied.intent.body : undefined,
    wanted: item.wanted.body,
    isSensitive: isSensitive(manifest.digest, appliedDigestOf(live), item.memory.appliedDigest),
    generated: manifest.rendering?.generated ?? [],
  };
}

function changingStep({ heldStep, step }: Decision): PendingChange["step"] {
  return heldStep ?? (step === undefined || isBeside(step) ? undefined : step);
}
