import { objectKey } from "../../../model/object/object-id.ts";
import type { Blocker } from "../../../rollout/verdict.ts";
import type { PlanContext } from "../../context/plan-context.ts";
import type { ObjectState } from "../../desired/object-state.ts";
import { PASS } from "../rule.ts";
import { type ApplyCheck, blockWith, type GateSubject, isRestartOnlyWrite } from "./subject.ts";

/**
 * Holds a restart while a Secret or ConfigMap that causes it cannot be read. A change from Git does
 * not wait for that.
 */
export function checkUnreadableConfigSources(subject: GateSubject): ApplyCheck {
  return isRestartOnlyWrite(subject)
    ? blockWith(findUnreadableSources(subject.item, subject.context), "event")
    : PASS;
}

function findUnreadableSources(
  { restart }: ObjectState,
  { snapshot }: PlanContext,
): readonly Blocker[] {
  return restart.changedLiveSources.flatMap((id): Blocker[] => {
    const read = snapshot.sources?.read.get(objectKey(id));
    if (read?.isFresh !== true || read.observation.kind !== "unreadable") return [];
    const { reason } = read.observation;
    return [
      {
        to: id,
        gate: "exists",
        origin: `structure:${id.kind}`,
        reason: "Unreadable",
        want: "readable content for the restart",
        have: reason,
        ...(read.observation.isForbidden === true && { denied: true }),
      },
    ];
  });
}
