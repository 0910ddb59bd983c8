import type { Blocker } from "../../../rollout/verdict.ts";
import { findMissingRights, isPartOfChange } from "../../gates/missing-rights.ts";
import { PASS } from "../rule.ts";
import { type ApplyCheck, blockWith, type GateSubject, isRestartOnlyWrite } from "./subject.ts";

/**
 * Holds every change of a commit while one of its objects lacks a right. Reverts, restarts and take-overs
 * go on, and so do the attempts of the denied objects themselves.
 */
export function checkMissingRights(subject: GateSubject): ApplyCheck {
  const { item, write, context } = subject;
  const isTakeOver =
    item.live !== undefined && item.lastApplied.kind === "none" && !item.manifest.hook?.isTask;
  if (write.kind !== "change" || isTakeOver || isRestartOnlyWrite(subject)) return PASS;
  const missing = isPartOfChange(item, context) && context.computeOncePerPlan(findMissingRights);
  if (!missing || missing.keys.has(item.key)) return PASS;
  const { id, message, retryAtMs } = missing.first;
  const blocker: Blocker = {
    to: id,
    gate: "exists",
    origin: "structure:permissions",
    reason: "MissingRight",
    want: "every right that the commit needs",
    have: message,
    denied: true,
  };
  return blockWith([blocker], retryAtMs ?? "event");
}
