import { causesOutage } from "../../webhooks/repair.ts";
import { PASS } from "../rule.ts";
import { holdFor, type PruneCheck, type PruneSubject } from "./subject.ts";

/**
 * Holds a prune until the pre-rollout hooks have completed. An orphaned webhook configuration or
 * APIService that causes an outage does not wait, because it may block those hooks.
 */
export function checkPendingHooks({ orphan, inputs, context }: PruneSubject): PruneCheck {
  if (inputs.hookHold === undefined || causesOutage(orphan.object, context)) return PASS;
  return holdFor(inputs.hookHold, "event");
}
