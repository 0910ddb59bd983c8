import type { StatusHealth } from "../core/report/status/health.ts";

/**
 * Metric names and labels are stable. Except in the gauges for fights, label values come from the
 * configuration or from fixed lists.
 */
export interface MetricsPort {
  passStarted(stack: string): void;
  passEnded(sample: {
    readonly stack: string;
    /** `problem` is a validation error. `refusal` is a `ClusterError` that failed the pass. */
    readonly outcome: "in-sync" | "out-of-sync" | "problem" | "refusal";
    readonly durationMs: number;
  }): void;
  /** Counts writes to the cluster. */
  written(sample: {
    readonly stack: string;
    /**
     * `transfer` moves the ownership of fields to Lockstep. `answer` removes the annotation of a
     * handled revert or hot-fix request.
     */
    readonly verb: "apply" | "transfer" | "delete" | "answer";
    readonly count: number;
  }): void;
  driftFound(sample: {
    readonly stack: string;
    readonly class: string;
    readonly action: string;
  }): void;
  /** Gauges: how many objects are in each phase now. */
  phases(stack: string, counts: ReadonlyMap<string, number>): void;
  /**
   * Gauges: the number of reverts of each contested field. A series is removed when its field is no
   * longer contested.
   */
  contested(stack: string, fights: readonly ContestedField[]): void;
}

/**
 * A field in a fight. `manager` is the first field manager seen in the fight, so a manager that changes
 * its name adds no series.
 */
interface ContestedField {
  readonly object: string;
  readonly path: string;
  readonly manager: string;
  readonly count: number;
}

/** The outcome of a webhook request. `rung` means that it triggered a fetch. */
export type WebhookOutcome =
  | "rung"
  /** It names a repository that no stack uses. */
  | "no-stack"
  /** It has no signature in a known format. */
  | "unsigned"
  /** The signature does not match our secret. */
  | "forged"
  | "too-large"
  /** The body was incomplete or timed out. */
  | "cut"
  | "wrong-path"
  | "wrong-method"
  | "wrong-type"
  /** Our own secret cannot be read. */
  | "no-secret";

export interface WebhookMetrics {
  webhookHandled(outcome: WebhookOutcome): void;
}

export interface InternalErrorMetrics {
  /** It also ends the stack's running pass, if there is one. */
  internalErrorCaught(stack: string): void;
}

export interface NotificationMetrics {
  notified(sample: { readonly stack: string; readonly outcome: "sent" | "dropped" }): void;
}

/** The state of a stack at the time of a scrape. */
export interface StackHealth extends StatusHealth {
  readonly holdsLease: boolean;
  readonly isCommitRejected: boolean;
  readonly isFetchFailing: boolean;
  /** Epoch milliseconds. `undefined` before the first fetch. */
  readonly fetchedAtMs: number | undefined;
  readonly passEndedAtMs: number | undefined;
}
