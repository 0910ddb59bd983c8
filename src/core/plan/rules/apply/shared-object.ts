import { isCrd } from "../../../model/object/kind-family.ts";
import { idOf } from "../../../model/object/live-object.ts";
import { findStatusQueries } from "../../context/endpoints.ts";
import { findNarrowing } from "../../crds/narrowing.ts";
import { holdWith, PASS } from "../rule.ts";
import { rejectionOf } from "./manifest.ts";
import type { ApplyCheck, ObjectSubject, WriteSubject } from "./subject.ts";

/**
 * Skips the write of a shared CRD or Namespace that is read-only for this stack. The hold names no blocker, so
 * it delays no other object. A change to a CRD that would be lost this way is an error.
 */
export function checkSharedObject({ item, context }: ObjectSubject): ApplyCheck {
  const { isReadOnly, problem } = item.sharing ?? {};
  if (problem !== undefined) return holdWith({ error: rejectionOf([problem]) }, "event");
  if (isReadOnly !== true) return PASS;
  return holdWith({}, "event", findStatusQueries(context, [item.manifest.id]));
}

/**
 * Holds a drift revert that would narrow a shared CRD, that is, remove something that the live CRD
 * accepts.
 */
export function checkCrdRevert({ item: { sharing, live }, write }: WriteSubject): ApplyCheck {
  if (sharing === undefined || live === undefined || write.kind !== "revert") return PASS;
  if (!isCrd(idOf(live))) return PASS;
  return findNarrowing(live, write.desired.expected) === undefined ? PASS : holdWith({}, "event");
}
