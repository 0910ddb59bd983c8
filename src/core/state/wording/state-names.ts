import { isDeadlocked, withoutReady } from "../status/status-predicates.ts";
import { assess, isHeld, type StackVerdict } from "../verdict/assessment.ts";
import type { Reason, StackGroup } from "../verdict/effects.ts";
import { isLoading, type ListedStack } from "../verdict/triage.ts";

/** The name of each state, for a badge, a table and a sentence. Some reasons say more than their group. */
export const STATE_NAMES = {
  failing: "failing",
  approval: "waits for approval",
  held: "held",
  progressing: "in progress",
  waiting: "waits for children",
  "waiting-for-parent": "waits for parent",
  observed: "only observed",
  "on-hold": "held on purpose",
  paused: "suspended or off",
  "in-sync": "in sync",
  loading: "loading",
  suspended: "suspended",
  off: "off",
  blocked: "deadlocked",
  RequestFailed: "error",
  Throttled: "throttled",
  PublishFailed: "cannot publish",
  NotEnforcing: "not syncing",
  TipInvalid: "invalid commit",
  Stalled: "stalled",
  ObjectRejected: "apply failed",
  ManifestInvalid: "invalid manifest",
  DeclarationRejected: "invalid child",
  ActionRequired: "needs action",
  HealthCheckFailed: "check failed",
  HealthCheckPending: "checking",
  Recovering: "recovering",
  RollingOut: "rolling out",
  RollbackRequested: "rolling back",
  Reverting: "drifted",
  ScaledToZero: "scaled to zero",
  VersionSkew: "version skew",
  Drifted: "drifted",
  RestartMissed: "needs restart",
  Pruning: "pruning",
  PruneWaiting: "pruning",
  PruneHeld: "cannot prune",
  RolledBack: "rolled back",
  HeldByWindow: "waits for window",
  HeldByDependencyWindow: "waits for window",
  Hotfixed: "hot-fixed",
  Unobserved: "unobserved",
} as const satisfies Record<
  StackGroup | "held" | "loading" | "suspended" | "off" | "blocked",
  string
> &
  Partial<Record<Reason, string>>;

export type StackState = keyof typeof STATE_NAMES;

/** The one state that a stack is shown in. */
export function findState(
  stack: ListedStack,
  verdict = assess(stack.status, stack.mode),
): StackState {
  const { suspended, suspendedInGit } = stack.status;
  const { group, tone } = verdict;
  if (isLoading(stack, verdict)) return "loading";
  if (group === "paused") return (suspended ?? suspendedInGit) ? "suspended" : "off";
  // A cycle or a failed promotion makes a stack fail, whatever its reasons are.
  if (group === "approval" || (group === "failing" && tone !== "bad")) return group;
  return findStateByReason(stack, verdict) ?? group;
}

function findStateByReason({ status }: ListedStack, verdict: StackVerdict): StackState | undefined {
  const [reason] = verdict.reasons;
  if ((reason === "RollingOut" || reason === "Held") && status.rollback !== undefined) {
    return "RollbackRequested";
  }
  if (isHeld(status, verdict)) return "held";
  if (reason === "ActionRequired" && withoutReady(status.objects).some(isDeadlocked)) {
    return "blocked";
  }
  return isState(reason) ? reason : undefined;
}

function isState(reason: string | undefined): reason is StackState {
  return reason !== undefined && reason in STATE_NAMES;
}
