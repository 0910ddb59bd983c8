import type { RollbackStatus, WindowHoldStatus } from "../state/status/incident-status.ts";
import type { RolloutRecord } from "../state/status/rollout-record.ts";
import type { StackHold } from "./holds.ts";

/** What a parent's declarations were rendered from. */
export interface DeclarationsOrigin {
  /** The commit, chart and configured settings. Unlike `inputs`, they do not depend on the cluster. */
  readonly declared: readonly unknown[];
  readonly inputs: string | undefined;
}

/** A parent's rollouts, newest first, split at the target of a rollback. */
export interface HistoryAtTarget {
  readonly undone: readonly RolloutRecord[];
  /** The target, and the rollouts before it. */
  readonly kept: readonly RolloutRecord[];
}

/** A parent's rollback, as a child that follows the newest commit gets it. */
export interface ParentRollback {
  readonly rollback: RollbackStatus;
  readonly history: HistoryAtTarget | undefined;
  /** Whether the child's declaration has changed since the rollback's target. */
  readonly isDeclarationChanged: boolean;
  /** Set while the parent cannot pass its tip on, so that the child may have missed an undone commit. */
  readonly isTipMissing: boolean;
}

/** What a parent passes on to its children about its pin. */
export interface PinForChildren {
  /**
   * Set if the parent is at a rollback's target: when the rollback was requested or, once it has
   * ended, when its rollout began. In RFC 3339.
   */
  readonly rolledBackAt?: string | undefined;
  /** Absent once the rollback has ended, even if the parent is still at the rollback's target. */
  readonly rollback?: RollbackStatus | undefined;
  /** With `rolledBackAt`, unless the history no longer has the target. */
  readonly history?: HistoryAtTarget | undefined;
  /** Set while a window holds a revision. `stacks` are those that it is known to change. */
  readonly window?: {
    readonly status: WindowHoldStatus;
    readonly stacks: ReadonlySet<string>;
    /** Set if the comparison has failed, so that the revision may change any child. */
    readonly mayChangeAll?: true;
    /** In an ancestor's record: the commit that is held. */
    readonly commit?: string;
  };
  /** Whether a commit trailer let the revision roll out although the windows were closed. */
  readonly overrodeWindow?: boolean;
  /** Set while a window holds a commit after the one that is passed on, even before it is compared. */
  readonly isBehindTip?: true;
  /** Set for a child that is ahead of its parent, which is invalid, rolled back or held by a window. */
  readonly isReleased?: true;
  /** Asks a released child to go back to an earlier rollout of its own. */
  readonly request?: ParentRollback | undefined;
  readonly origin?: DeclarationsOrigin | undefined;
  /** Set if the commit is from a stored revision, and the ancestor has not read Git since it started. */
  readonly isSourceUnread?: true | undefined;
}

/** The newest fetched commit, and what has come of it. */
export interface Tip {
  /** Empty until a fetch succeeds. */
  readonly commit: string;
  /**
   * `rendering`: a slow render continues in the background. `unreadable`: Git or a registry fails,
   * or the parent has no commit to pass on. `invalid` includes a chart without a known version.
   */
  readonly state: "not-fetched" | "new" | "rendering" | "valid" | "invalid" | "unreadable";
  /** Set if the tip is `unreadable` only because the parent has no commit to pass on. */
  readonly isHeldByParent?: true;
}

/** What a stack knew when it last activated a revision. */
export interface ActivationFacts<Revision> {
  readonly stack: {
    readonly name: string;
    readonly parent?: { readonly name: string; readonly sharesCommit: boolean } | undefined;
  };
  /** The newest valid revision: the tip, or else the last good one. */
  readonly newest: Revision | undefined;
  readonly isNewestTip: boolean;
  readonly holds: readonly StackHold[];
  /** `closed` without a hold means that the newest revision changes nothing. */
  readonly windows: "open" | "overridden" | "closed";
  /** The stack's rollouts, newest first. */
  readonly rollouts: readonly RolloutRecord[];
  /** The stored rollouts that only its children ran. */
  readonly childRollouts?: string | undefined;
  /** From the parent's record: the pin that came with the stack's commit and declaration. */
  readonly parent: PinForChildren | undefined;
  /** The revision that a hold keeps. Absent if it is neither stored nor can be rendered. */
  readonly pinned?: Revision | undefined;
  readonly origin?: DeclarationsOrigin | undefined;
}

/** What may change at any time, also while a pass writes. */
export interface LatestFacts {
  /** False until the stack has first chosen a revision. */
  readonly isActivated: boolean;
  readonly tip: Tip;
  /** Whether a rollback was requested or has ended since the activation. */
  readonly hasRollbackChanged: boolean;
  /** Whether an ancestor has fetched a commit that may change this stack, but has not passed it on. */
  readonly awaitsParentCommit: boolean;
  /** Whether the first check of a chart's version range is still running. */
  readonly isChartProvisional: boolean;
}

export interface SourceFacts<Revision> extends ActivationFacts<Revision>, LatestFacts {}
