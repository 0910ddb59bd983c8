import { listDisruptions, summarizeDisruptions } from "../../rollout/crashes/disruptions.ts";
import type { Phase } from "../../state/status/status-document.ts";
import { observeCrashes } from "../context/crashes.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { earliest, type ObjectPlan } from "../model/plan.ts";
import type { ObjectHistory, Snapshot } from "../model/snapshot.ts";

interface PodReport {
  readonly fields: Pick<ObjectPlan, "crashes" | "outage" | "disruptions">;
  readonly nextHistory: Pick<ObjectHistory, "crashes" | "outage">;
  readonly requeueAtMs: number | undefined;
}

/** The open streak of crashes, the outage, and for a Ready object its recent restarts and evictions. */
export function reportPods(item: ObjectState, phase: Phase, snapshot: Snapshot): PodReport {
  const { changesAtMs, log, outage, streak } = observeCrashes(item, snapshot);
  const rollout = phase === "Ready" ? snapshot.rollouts.get(item.key) : undefined;
  const recent = rollout && summarizeDisruptions(listDisruptions(rollout), snapshot.nowMs);
  return {
    fields: {
      ...(streak && phase !== "Skipped" && { crashes: streak.status }),
      ...(outage && phase !== "Skipped" && { outage }),
      ...(recent && { disruptions: recent.status }),
    },
    nextHistory: { crashes: log, outage },
    requeueAtMs: earliest([streak?.endsAtMs, recent?.endsAtMs, ...changesAtMs]),
  };
}
