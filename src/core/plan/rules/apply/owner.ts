import { PASS } from "../rule.ts";
import { type ApplyCheck, blockWith, type ObjectSubject, selfBlocker } from "./subject.ts";

/** Holds an object that belongs to another stack, unless Git takes it over. */
export function checkOwner({ item }: ObjectSubject): ApplyCheck {
  if (!item.isOwnedByOther || item.owner.kind !== "other") return PASS;
  const { name } = item.owner;
  // The take-over annotation works only once, so it is not suggested again after it was used.
  const want =
    item.takeOver.kind === "already-used"
      ? `its removal from ${name}: lockstep.dev/take-over was already used once, and ${name} has reclaimed it`
      : `lockstep.dev/take-over: ${name} in Git, or its removal from that owner`;
  return blockWith([selfBlocker(item, { reason: "OwnedByOther", want, have: name })], "event");
}
