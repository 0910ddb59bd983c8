import type { Snapshot } from "../../plan/model/snapshot.ts";
import { isPausedByStrategy } from "../../rollout/health/workloads.ts";
import { findPodRevisions } from "../../rollout/pods/revisions.ts";
import type { RolloutStatus } from "../../rollout/rollout-status.ts";
import { conditionStatus } from "../../rollout/status-fields.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";
import type { ObjectStatus } from "../../state/status/status-document.ts";
import { lacksRoom } from "../judgement/waiting.ts";
import type { FailedRollout } from "./response.ts";

/**
 * The changed workloads for which Helm would still be waiting, and since when. Flux remediates an upgrade that
 * times out, whatever the cause. Source: `actionForState` in helm-controller's internal/reconcile/atomic_release.go.
 */
export function listAwaitedByHelm(
  { failedLate, outcome, start, trigger, watch }: RolloutRecord,
  objects: readonly ObjectStatus[],
  snapshot: Pick<Snapshot, "rollouts">,
): readonly (FailedRollout["stalled"][number] & { readonly sinceMs: number })[] {
  if (trigger === "rollback" || outcome === "succeeded" || failedLate) return [];
  const rollouts: ReadonlyMap<string, RolloutStatus> = snapshot.rollouts;
  return (watch?.workloads ?? []).flatMap(({ changedAt = start, endedAt, id }) => {
    const [object, rollout] = [objects.find((each) => each.id === id), rollouts.get(id)];
    if (!object || !rollout || endedAt || !isUnready(object, rollout)) return [];
    const message = object.cause?.message ?? "it is not ready";
    const sinceMs = Math.max(Date.parse(start), Date.parse(changedAt));
    return { id, reason: "UpgradeTimedOut", message, sinceMs };
  });
}

function isUnready(object: ObjectStatus, rollout: RolloutStatus): boolean {
  if (!["Stalled", "ApplyingChanges"].includes(object.phase)) return false;
  if (object.mode === "observe" || isPausedByStrategy(rollout.object)) return false;
  const { updated } = findPodRevisions(rollout);
  if (updated.length === 0) return object.phase === "Stalled";
  return lacksRoom(object) || updated.some((pod) => conditionStatus(pod, "Ready") !== "True");
}
