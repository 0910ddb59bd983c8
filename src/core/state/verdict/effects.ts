import type { Hold } from "../status/children-status.ts";

/** The groups of an overview, the most urgent first. Each stack is in exactly one. */
export const STACK_GROUPS = [
  "failing",
  "approval",
  "progressing",
  "waiting",
  "waiting-for-parent",
  "observed",
  "on-hold",
  "paused",
  "in-sync",
] as const;
export type StackGroup = (typeof STACK_GROUPS)[number];

/** What one reason for being out of sync means for each output. `none` leaves an output to the other reasons. */
export interface Effects {
  readonly group: StackGroup;
  /** The colour of the stack's state, in a terminal and on the page. */
  readonly tone: "bad" | "wait";
  readonly exitCode: 1 | 2 | 3;
  /** Whether the stack `continues` by itself, or the reason `stops` it until someone acts. */
  readonly progress: "continues" | "stops" | "none";
  /** The metric `on_hold` needs a reason that is a hold, and none that `prevents` it. */
  readonly hold: Hold | "prevents" | "none";
  /** The status field `rollout`, which `wait` and dependent stacks read. */
  readonly rollout: "incomplete" | "pruning" | "none";
  /** The status of the active commit on the forge. */
  readonly commitStatus: "failure" | "pending" | "none";
  /** The outcome of a rollout that has not succeeded yet. */
  readonly history: "failed" | "in-progress" | "none";
  /** The event that reports it. All of them lead to `blocked` if they last. */
  readonly notifies: "blocked" | "commit-rejected" | "stalled" | "none";
  /** Why it holds a promotion. */
  readonly promotion: "rollback" | "declaration" | "incomplete" | "hotfix" | "pruning" | "none";
}

/** Something is wrong, but the active commit is not to blame. */
const FAULT = {
  group: "failing",
  tone: "bad",
  exitCode: 1,
  progress: "none",
  hold: "prevents",
  rollout: "none",
  commitStatus: "none",
  history: "none",
  notifies: "none",
  promotion: "none",
} as const;
const WAIT = { ...FAULT, group: "progressing", tone: "wait" } as const;
const HOLD = { ...WAIT, group: "on-hold", hold: "none" } as const;
const OUTAGE = { ...FAULT, exitCode: 3, notifies: "blocked" } as const;
const INVALID = { ...FAULT, progress: "stops", notifies: "commit-rejected" } as const;

const INCOMPLETE = { rollout: "incomplete", promotion: "incomplete" } as const;
const NOT_LIVE = { ...INCOMPLETE, commitStatus: "pending" } as const;
const UNFINISHED = { ...NOT_LIVE, notifies: "blocked" } as const;
const ROLLOUT = { ...WAIT, ...UNFINISHED, history: "in-progress" } as const;
const FAILURE = { ...FAULT, ...UNFINISHED, commitStatus: "failure", history: "failed" } as const;
const UNPRUNED = { rollout: "pruning", promotion: "pruning" } as const;
const PRUNE = { ...UNPRUNED, commitStatus: "pending", notifies: "blocked" } as const;

/** Every reason for a stack to be out of sync. The first one that applies gives its group and tone. */
export const EFFECTS = {
  /** A request to the cluster, Git or a chart repository failed for the whole stack. */
  RequestFailed: { ...OUTAGE, progress: "stops" },
  Throttled: OUTAGE,
  /** A request to the forge or the report branch failed. */
  PublishFailed: { ...OUTAGE, notifies: "none" },
  NotEnforcing: FAULT,
  TipInvalid: { ...INVALID, exitCode: 2 },
  Stalled: { ...FAILURE, notifies: "stalled" },
  ObjectRejected: { ...FAILURE, history: "none" },
  ObjectThrottled: { ...FAILURE, history: "none", progress: "continues" },
  /** The active revision has validation errors, which hold only the objects connected to them. */
  ManifestInvalid: { ...INVALID, ...INCOMPLETE, commitStatus: "failure" },
  DeclarationRejected: { ...INVALID, exitCode: 2, progress: "none", promotion: "declaration" },
  /** A deadlock, a dependency on a stack that cannot exist, or a step that only a user can take. */
  ActionRequired: { ...FAULT, hold: "none" },
  HealthCheckFailed: FAILURE,
  /** The parent has no commit to pass on. Its own status has the cause. */
  HeldByParent: { ...WAIT, group: "waiting-for-parent", progress: "stops" },
  HealthCheckPending: { ...ROLLOUT, progress: "continues" },
  /** A container has exited repeatedly. It has neither stayed up since, nor is it known to be in a loop. */
  Recovering: { ...ROLLOUT, progress: "continues" },
  RollingOut: { ...ROLLOUT, progress: "continues" },
  /** The unfinished objects wait for gates that will not open by themselves. */
  Held: ROLLOUT,
  /** A rollback is requested, but its commit has not been planned yet. */
  RollbackRequested: WAIT,
  Reverting: { ...FAULT, progress: "continues" },
  /** A workload runs nothing, and neither Lockstep nor an autoscaler will start it. */
  ScaledToZero: { ...FAULT, ...NOT_LIVE },
  /** A dependent runs a higher version than its `lockstep` target. */
  VersionSkew: { ...FAULT, ...NOT_LIVE },
  Drifted: FAULT,
  /** Pods keep an old value of a Secret or ConfigMap that has lost the label with which it was watched. */
  RestartMissed: FAULT,
  Pruning: { ...WAIT, ...PRUNE, progress: "continues", history: "in-progress" },
  /** A prune waits for a pod that is about to end. */
  PruneWaiting: { ...WAIT, ...PRUNE, progress: "continues" },
  PruneHeld: { ...FAULT, ...PRUNE },
  /** In mode `observe`, a change is never applied. */
  ChangeObserved: { ...FAILURE, group: "observed", history: "none", notifies: "none" },
  HeldChangeObserved: { ...ROLLOUT, group: "observed", history: "none", notifies: "none" },
  DriftObserved: { ...FAULT, group: "observed" },
  /** Flux or Argo CD may still manage the orphan. */
  PruneObserved: { ...FAULT, ...PRUNE, group: "observed" },
  ChildrenFailing: { ...FAULT, group: "waiting" },
  ChildrenProgressing: { ...WAIT, group: "waiting", progress: "continues" },
  RolledBack: { ...HOLD, hold: "rollback", promotion: "rollback" },
  HeldByWindow: { ...HOLD, hold: "window" },
  /** Objects wait for a stack in `dependsOn`, whose change waits for a window. */
  HeldByDependencyWindow: { ...ROLLOUT, group: "on-hold", hold: "window" },
  /** A skipped object lacks Git's last change. */
  ChangeSkipped: { ...HOLD, ...NOT_LIVE, hold: "skip" },
  /** The rollout stays finished, so that dependent stacks and promotion go on. */
  ObjectsHeldAfterUpgrade: { ...HOLD, hold: "upgrade", notifies: "blocked" },
  Hotfixed: { ...HOLD, hold: "hotfix", promotion: "hotfix" },
  PruneSkipped: { ...HOLD, ...UNPRUNED, hold: "unenforced", commitStatus: "pending" },
  /** Like a hot-fix, an edit of a skipped object leaves the rollout finished. */
  EditSkipped: { ...HOLD, hold: "unenforced" },
  /** The stack is off, and differs from Git. Something else deploys it, so its dependents go on. */
  StackOff: { ...HOLD, hold: "unenforced" },
  /** A hold keeps the orphan, as a rollback keeps objects with data. */
  PruneDeferred: { ...HOLD, ...UNPRUNED, notifies: "blocked" },
  ChildrenOnHold: { ...HOLD, group: "waiting" },
  RepairedByHand: { ...FAILURE, hold: "none", notifies: "none" },
  NoRevision: { ...WAIT, hold: "none" },
  Reconciling: { ...WAIT, hold: "none", progress: "continues", commitStatus: "pending" },
  /** A child that is no longer declared. */
  Removed: { ...FAULT, hold: "none", notifies: "blocked" },
  /** `rollout` says so for a cause that the status does not list, such as a child or a new chart version. */
  NotRolledOut: { ...FAULT, ...INCOMPLETE, hold: "none" },
  /** Likewise, for a child's prunes or a failed list that may hide orphans. */
  NotPruned: { ...FAULT, ...UNPRUNED, hold: "none", commitStatus: "pending" },
  /** No running agent has checked the stored status. Whatever else that status shows comes first. */
  Unobserved: { ...FAULT, hold: "none" },
  /** No pass has compared every object with the newest commit and found nothing to write. */
  Unverified: FAULT,
} as const satisfies Readonly<Record<string, Effects>>;

export type Reason = keyof typeof EFFECTS;

export const REASONS = Object.keys(EFFECTS).filter((key): key is Reason => key in EFFECTS);
