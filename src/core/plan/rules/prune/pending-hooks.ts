import { causesOutage } from "../../webhooks/repair.ts";
import { PASS } from "../rule.ts";
import { holdFor, type PruneCheck, type PruneSubject } from "./subject.ts";

/**
 * Holds a prune until all hook Jobs and Pods, except post hooks, have completed. An orphaned
 * webhook configuration or APIService that causes an outage does not wait, as it may block them.
 */
export function checkPendingHooks({ orphan, inputs, context }: PruneSubject): PruneCheck {
  if (inputs.pendingHook === undefined || causesOutage(orphan.object, context)) return PASS;
  return holdFor({ code: "PendingHook", object: inputs.pendingHook }, "event");
}
