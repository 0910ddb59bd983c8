import { objectKey } from "../../../model/object/object-id.ts";
import type { Blocker } from "../../../rollout/verdict.ts";
import { PASS } from "../rule.ts";
import { type ApplyCheck, blockWith, type GateSubject, isRestartOnlyWrite } from "./subject.ts";

/**
 * Holds a restart while a Secret or ConfigMap that causes it cannot be read. A change from Git does
 * not wait for that.
 */
export function checkUnreadableConfigSources(subject: GateSubject): ApplyCheck {
  if (!isRestartOnlyWrite(subject)) return PASS;
  const { item, context } = subject;
  const blockers = item.restart.changedLiveSources.flatMap((id): Blocker | [] => {
    const read = context.snapshot.sources?.read.get(objectKey(id));
    if (read?.isFresh !== true || read.observation.kind !== "unreadable") return [];
    return {
      to: id,
      gate: "exists",
      origin: `structure:${id.kind}`,
      reason: "Unreadable",
      want: "readable content for the restart",
      have: read.observation.reason,
      ...(read.observation.isForbidden === true && { denied: true }),
    };
  });
  return blockWith(blockers, "event");
}
