import { findStatusQueries } from "../../context/endpoints.ts";
import { findNarrowing } from "../../crds/narrowing.ts";
import { holdWith, PASS } from "../rule.ts";
import type { ApplyCheck, ObjectSubject, WriteSubject } from "./subject.ts";

/** A CRD that the stack only uses is not written. It has no blocker, so it holds nothing up. */
export function checkSharedCrd({ item, context }: ObjectSubject): ApplyCheck {
  if (item.sharedCrd?.isLeftAlone !== true) return PASS;
  return holdWith({}, "event", findStatusQueries(context, [item.manifest.id]));
}

/** While a change of a shared CRD is held, a revert to the last applied state could narrow it. */
export function checkCrdRevert({ item: { sharedCrd, live }, write }: WriteSubject): ApplyCheck {
  if (sharedCrd === undefined || live === undefined || write.kind !== "revert") return PASS;
  return findNarrowing(live, write.desired.expected) === undefined ? PASS : holdWith({}, "event");
}
