import { objectKey } from "../../../model/object/object-id.ts";
import { findMissingRights } from "../../gates/missing-rights.ts";
import { PASS } from "../rule.ts";
import { holdFor, type PruneCheck, type PruneSubject } from "./subject.ts";

/** Holds the prunes of a commit whose changes wait for a missing right. */
export function checkMissingRights({ context }: PruneSubject): PruneCheck {
  const denied = context.computeOncePerPlan(findMissingRights)?.first;
  if (denied === undefined) return PASS;
  const why = { code: "MissingRight", object: objectKey(denied.id) } as const;
  return holdFor(why, denied.retryAtMs ?? "event");
}
