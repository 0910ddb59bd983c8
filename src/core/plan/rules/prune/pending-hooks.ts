import { causesOutage } from "../../webhooks/repair.ts";
import { PASS } from "../rule.ts";
import { holdFor, type PruneCheck, type PruneSubject } from "./subject.ts";

/** Holds a prune until the hooks before the rollout have completed, unless it ends an outage that may keep them from completing. */
export function checkPendingHooks({ orphan, inputs, context }: PruneSubject): PruneCheck {
  if (inputs.hookHold === undefined || causesOutage(orphan.object, context)) return PASS;
  return holdFor(inputs.hookHold, "event");
}
