import type { ChangeLog } from "../../changes/log.ts";
import type { AnalysisCheck, StackConfig } from "../../config/agent-config.ts";
import type { RolloutStatus } from "../../rollout/rollout-status.ts";
import type { WatchedWorkload } from "../../state/status/judgement.ts";
import type { ObjectStatus, StackStatus } from "../../state/status/status-document.ts";
import type { Nearby } from "./bystanders.ts";
import type { CheckResult } from "./check-result.ts";
import type { ReadSource } from "./source-changes.ts";

/** How long after its end a rollout may still fail, unless `onFailure.within` is set. */
const DEFAULT_WITHIN_MS = 600_000;

/** How long after their end the rollouts of any of these stacks may still fail. */
export function withinMsOf(stacks: readonly Pick<StackConfig, "onFailure">[]): number {
  return stacks.reduce(
    (longestMs, { onFailure }) => Math.max(longestMs, onFailure?.within ?? DEFAULT_WITHIN_MS),
    0,
  );
}

/** An entry of `gates.analysis`, with the id of its object. */
export interface CheckRule extends Pick<AnalysisCheck, "name" | "every" | "failures"> {
  readonly id: string | undefined;
}

/** The settings by which a stack's rollouts are judged. */
export interface JudgementRules {
  /** The stack's field manager. */
  readonly manager: string;
  readonly withinMs: number;
  readonly stableForMs: number;
  readonly progressDeadlineMs: number;
  readonly checks: readonly CheckRule[];
  /** Whether a promoter in another cluster may be waiting for the stack's healthy time. */
  readonly reportsStatus: boolean;
}

/** What one pass of the leader has seen of the stack's own objects. */
export interface RolloutObservation {
  readonly nowMs: number;
  readonly rules: JudgementRules;
  readonly status: StackStatus;
  readonly log?: ChangeLog | undefined;
  /** The objects that are not ready, or have crashed lately. */
  readonly notable: ReadonlyMap<string, ObjectStatus>;
  /** The objects that would be ready but for `stableFor` or a check. */
  readonly unproven: ReadonlySet<string>;
  readonly rolloutOf: (id: string) => RolloutStatus | undefined;
  readonly bystandersOf: (ids: readonly string[]) => Nearby;
  /** Where a workload in trouble calls Services whose state cannot be read. */
  readonly unreadNamespacesOf: (id: string) => readonly string[];
  /** The ConfigMaps and Secrets that a workload in trouble reads. */
  readonly sourcesOf: (id: string) => readonly ReadSource[];
  /** `unknown` if the object is not in the cluster. `replaced` while pods of an older template remain. */
  readonly podsOf: (id: string) => "none" | "current" | "replaced" | "unknown";
  /** Whether all is rolled out, and nothing such as a hot-fix stands in for the commit. */
  readonly health: "healthy" | "unhealthy" | "unknown";
  /** The results of checks that have arrived since the last observation, oldest first. */
  readonly results: readonly (CheckResult & { readonly name: string })[];
  /** The checks of which this leader has had a result. */
  readonly answered: ReadonlySet<string>;
  /** Whether the rollout's change has yet to be promoted from this agent. */
  readonly awaitsPromotion: () => boolean;
}

/** Whether an object runs its new pods and no others, and they are ready. */
export function isUp(id: string, { notable, unproven }: RolloutObservation): boolean {
  const { phase = "Ready", crashes } = notable.get(id) ?? {};
  return unproven.has(id) || ((phase === "Ready" || phase === "Done") && crashes?.isLoop !== true);
}

/** Whether a workload that had pods before its change has been scaled to zero since. */
export function isIdle({ idleSince, replicas = 0 }: WatchedWorkload): boolean {
  return replicas > 0 && idleSince !== undefined;
}

/** Whether a time is at most `onFailure.within` after a rollout's end. */
export function isWithin(atMs: number, end: string, { withinMs }: JudgementRules): boolean {
  return withinMs > 0 && atMs <= Date.parse(end) + withinMs;
}
