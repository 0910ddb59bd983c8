import { dequal } from "dequal";
import type { ObjectStatus, StackStatus } from "../documents/status-document.ts";
import { withVerdict } from "../verdict/assessment.ts";

/**
 * What a standby shows: the status that the leader stored. Only the leader knows what it has reverted,
 * promoted or been refused. The standby's own status adds what is not stored.
 *
 * @param hasGit Whether the standby can fetch. If not, the stored status must know of that outage, because
 * its writer may have stopped before it began.
 */
export function statusOnStandby(
  own: StackStatus,
  stored: StackStatus,
  hasGit: boolean,
): StackStatus {
  if (!hasGit && (stored.inSync || !hasErrorsOf(own, stored))) return own;
  const status = { ...withUnstoredParts(stored, own), writes: own.writes };
  // The stored "in sync" may be old, so it counts only while this replica finds the same.
  const isUnconfirmed = status.inSync && !own.inSync;
  return isUnconfirmed ? withVerdict({ ...status, reconciling: true }, false) : status;
}

function hasErrorsOf(own: StackStatus, stored: StackStatus): boolean {
  return own.refusals.every(({ code }) => stored.refusals.some((each) => each.code === code));
}

/** Puts back what `renderStatusText` leaves out: diffs, and the ready objects and lists of a large stack. */
function withUnstoredParts(stored: StackStatus, own: StackStatus): StackStatus {
  if (stored.revision !== own.revision && stored.objects.some(isReady)) return stored;
  const storedById = new Map(stored.objects.map((each) => [each.id, each]));
  const isReduced = !stored.objects.some(isReady);
  const objects = own.objects.flatMap((each) => {
    const leaders = storedById.get(each.id);
    storedById.delete(each.id);
    if (leaders === undefined) return isReduced ? each : [];
    const isPending = leaders.blockers.length > 0 || leaders.phase === "Stalled";
    const diff = isPending && stored.revision === own.revision ? each.diff : undefined;
    const merged = diff === undefined ? leaders : { ...leaders, diff };
    // An unchanged object keeps its identity, and so its rendering.
    return dequal(merged, each) ? each : merged;
  });
  const status = { ...stored, objects: [...objects, ...storedById.values()] };
  if (status.objects.length === stored.objects.length) return status;
  const { lints, leftOut, declined } = own;
  const hasNoLists = stored.objects.length === 0 && !stored.inSync && stored.drift.length === 0;
  return {
    ...(leftOut && { leftOut }),
    ...(declined && { declined }),
    ...status,
    ...(stored.lints.length === 0 && { lints }),
    ...(hasNoLists && stored.orphans.length === 0 && { drift: own.drift, orphans: own.orphans }),
  };
}

function isReady({ phase }: ObjectStatus): boolean {
  return phase === "Ready";
}
