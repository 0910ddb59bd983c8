import type { ChangeLog } from "../changes/log.ts";
import type { StackConfig } from "../config/agent-config.ts";
import type { ForeignObject } from "../plan/model/snapshot.ts";
import { findUnproven } from "../release/judgement/workloads.ts";
import { emptyStatus } from "../report/status/empty-status.ts";
import type { DesiredState } from "../revisions/desired-state.ts";
import { LOST_READINESS } from "../rollout/crashes/outage.ts";
import { failed, type Verdict } from "../rollout/verdict.ts";
import type { RolloutRecord } from "../state/status/rollout-record.ts";
import type { StackStatus } from "../state/status/status-document.ts";
import { withoutReady } from "../state/status/status-predicates.ts";
import type { Tip } from "../target/facts.ts";

interface Revision {
  readonly desired: DesiredState;
}

/** What a stack publishes. A wait knows nothing else about it. */
export interface StackRecord {
  readonly config: StackConfig;
  /**
   * `here`: it runs in this process, and will report again. `elsewhere`: the record was stored, or computed by a
   * plan. `unknown`: it is starting, restarting or stopping, or its record is still being read.
   */
  readonly origin: "here" | "elsewhere" | "unknown";
  /** The code of the error that kept the record from being read. */
  readonly readError?: string;
  /** False if nothing would apply its pending changes. */
  readonly hasAgent: boolean;
  readonly status: StackStatus;
  /** The status without its children. */
  readonly ownStatus: StackStatus;
  /** Whether its first pass has ended. */
  readonly hasRun: boolean;
  /** Whether the status is of its newest revision. The commit does not tell, because a variable may have changed. */
  readonly hasReported: boolean;
  /** Whether an error may keep it from reporting. */
  readonly isFailing: boolean;
  readonly allowsWrites: boolean;
  readonly tip: Tip;
  /** Whether a rollback or window keeps it from its tip. */
  readonly isPinned: boolean;
  /** That rollback or window, which the status shows only after a pass. `undefined` until it has chosen. */
  readonly pin?: Pick<StackStatus, "rollback" | "window"> | undefined;
  /** Whether it knows if its tip ends a rollback. */
  readonly hasReviewedTip: boolean;
  /** Whether it need not follow the rollback that an ancestor began at this time. */
  readonly staysOutOf: (since: string) => boolean;
  /** If so, its remaining work is of a rollout that began before they closed. */
  readonly areWindowsClosed: boolean;
  readonly active?: Revision | undefined;
  readonly atTip?: Revision | undefined;
  /** The versions of the ConfigMaps and Secrets from which it takes variables and values. */
  readonly inputVersions: ReadonlyMap<string, string>;
  /** Whether a floating chart or unpinned input has moved since the status. */
  readonly hasNewVersion: boolean;
  /** Newest first. */
  readonly rollouts: readonly RolloutRecord[];
  /** Its log of changes. */
  readonly log?: ChangeLog | undefined;
  /** The tip with which its last change arrived. `undefined` until it has examined its newest one. */
  readonly changedBy?: string | undefined;
}

/** A record that has nothing but a status. With the empty one, it holds every stack that waits for it. */
export function recordOfStatus(
  config: StackConfig,
  origin: StackRecord["origin"],
  status: StackStatus = emptyStatus(config.name),
): StackRecord {
  return {
    config,
    origin,
    hasAgent: true,
    status,
    ownStatus: status,
    hasRun: false,
    hasReported: false,
    isFailing: false,
    allowsWrites: true,
    tip: { commit: status.tip, state: "not-fetched" },
    isPinned: false,
    hasReviewedTip: false,
    staysOutOf: () => false,
    areWindowsClosed: false,
    inputVersions: new Map(),
    hasNewVersion: false,
    rollouts: [],
    changedBy: status.lastChange?.commit,
  };
}

/** The objects that the last pass found rejected or stalled, if it was over the active revision. */
export function findFaults(record: StackRecord): ReadonlyMap<string, ForeignObject["fault"]> {
  const { objects, refusals, revision } = record.ownStatus;
  if (revision !== record.active?.desired.revision) return new Map();
  const stalled = withoutReady(objects).filter(({ phase }) => phase === "Stalled");
  return new Map<string, ForeignObject["fault"]>([
    ...stalled.map(({ id }) => [id, "stalled"] as const),
    ...refusals.map(({ id }) => [id, "rejected"] as const),
  ]);
}

/** The objects that do not count as rolled out even while they look ready. */
export function findInstabilities(record: StackRecord): ReadonlyMap<string, Verdict> {
  const loops = withoutReady(record.ownStatus.objects).filter(
    ({ cause, crashes }) => crashes?.isLoop === true || cause?.reason === LOST_READINESS,
  );
  return new Map([
    ...findUnproven(record.rollouts[0]),
    ...loops.map(({ crashes, id }) => {
      const symptom = crashes?.isLoop ? "crashing" : "failing their readiness probe";
      return [id, failed(`its pods keep ${symptom}`)] as const;
    }),
  ]);
}
