import { isPinned } from "../../state/status/holds.ts";
import type { StackStatus } from "../../state/status/status-document.ts";
import { assess } from "../../state/verdict/assessment.ts";
import type { StackWait } from "../model/snapshot.ts";
import type { Dependency } from "./rollout.ts";

/**
 * Returns the wait for a stack in an earlier Argo CD sync wave, or `undefined` if it no longer
 * applies.
 *
 * In Argo CD, waves only order the creation and change of Applications, so a broken Application
 * never holds the commits of the others. To match that, an earlier stack that will not progress by
 * itself holds only the first installation of the waiting stack. An installed earlier stack holds
 * nothing if its new commit is invalid or its last pass failed.
 */
export function limitWaveWait(
  wait: StackWait,
  { status, tip }: Pick<Dependency, "status" | "tip">,
  waitingStatus: StackStatus,
): StackWait | undefined {
  const { reason, have } = wait.blocker;
  const isInvalidOrUnreadable = reason === "Refused" || reason === "Unreadable";
  const hasCurrentRolloutState =
    (status.revision === tip || isPinned(status)) && status.rollout !== undefined;
  const isStuck =
    isInvalidOrUnreadable ||
    (reason !== "Cycle" && hasCurrentRolloutState && assess(status).isQuiescent);
  if ((isStuck && isInstalled(waitingStatus)) || (isInvalidOrUnreadable && isInstalled(status))) {
    return undefined;
  }
  return {
    ...wait,
    blocker: { ...wait.blocker, have: `it is in an earlier sync wave, and ${have}` },
  };
}

function isInstalled({ objects }: StackStatus): boolean {
  return objects.some(({ appliedRevision }) => appliedRevision !== "");
}
