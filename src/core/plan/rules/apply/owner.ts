import type { TakeOver } from "../../policy/owner.ts";
import { PASS } from "../rule.ts";
import { type ApplyCheck, blockSelf, type ObjectSubject, type WriteSubject } from "./subject.ts";

/** Holds an object that belongs to another stack, unless Git takes it over. */
export function checkOwner(subject: ObjectSubject): ApplyCheck {
  return subject.item.lastApplied.kind === "known" ? PASS : holdForOwner(subject);
}

/** Of another stack's objects, only those of a former name have a last applied state. They may be reverted. */
export function checkOwnerOfWrite(subject: WriteSubject): ApplyCheck {
  return subject.write.kind === "revert" ? PASS : holdForOwner(subject);
}

function holdForOwner({ item }: ObjectSubject): ApplyCheck {
  if (!item.isOwnedByOther || item.owner.kind !== "other") return PASS;
  const { name } = item.owner;
  const want = explainTakeOver(item.takeOver, name);
  return blockSelf(item, { reason: "OwnedByOther", want, have: name });
}

function explainTakeOver({ kind }: TakeOver, owner: string): string {
  if (kind === "awaits-removal") return `its removal from ${owner}`;
  if (kind === "awaits-resume") return `the end of the suspension of ${owner}`;
  // The take-over annotation works only once, so it is not suggested again after it was used.
  return kind === "already-used"
    ? `its removal from ${owner}: lockstep.dev/take-over was already used once, and ${owner} has reclaimed it`
    : `lockstep.dev/take-over: ${owner} in Git, or its removal from that owner`;
}
