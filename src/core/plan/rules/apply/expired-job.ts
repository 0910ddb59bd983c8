import { findJobExpiryMs } from "../../desired/job-expiry.ts";
import { PASS } from "../rule.ts";
import { type ApplyCheck, blockSelf, type ObjectSubject } from "./subject.ts";

/** Holds the writes of a Job that this plan deletes for its TTL. A changed manifest then runs as a new Job. */
export function checkExpiredJob({ item, context }: ObjectSubject): ApplyCheck {
  const isExpired = (findJobExpiryMs(item) ?? Infinity) <= context.snapshot.nowMs;
  return isExpired && item.isPending
    ? blockSelf(item, { reason: "TargetTerminating", want: "", have: "its TTL has ended" })
    : PASS;
}
