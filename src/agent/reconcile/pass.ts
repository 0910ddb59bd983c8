import type { StackSet } from "../../core/config/stack-set.ts";
import type { PlannedDrift } from "../../core/plan/model/plan.ts";
import type { Planner } from "../../core/plan/planner.ts";
import type { StatusSummarizer } from "../../core/report/status/summary.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { PassStep } from "../apply/executor.ts";
import type { checkOut, readManifests } from "../source/checkout.ts";
import type { StackWaits } from "../stacks/registry.ts";
import type { PlannedPass } from "./planning/planner-state.ts";

export interface PassOutcome {
  readonly status: StackStatus;
  readonly startedAtMs: number;
  readonly durationMs: number;
  readonly steps: readonly PassStep[];
  /** Set only for a preview with a complete plan. */
  readonly planned?: PlannedPass | undefined;
  /** The drift with unmasked values. Empty if the pass has no complete plan. */
  readonly drifts: readonly PlannedDrift[];
  /**
   * Whether another pass is due at once, for example because a write succeeded or hit a conflict.
   */
  readonly needsRequeue: boolean;
  /** When to run the next pass if no event arrives first. */
  readonly requeueAtMs: number | undefined;
}

export interface PassOptions {
  /** Observe and plan, but write nothing. */
  readonly isPreview?: boolean;
  /** No further pass follows, so work such as a restart is not left for a later one. */
  readonly isSinglePass?: boolean;
}

/** What the steps of one pass share. */
export interface PassRun {
  readonly isPreview: boolean;
  /** False for a preview, and for a stack without a term or a state. */
  readonly mayWrite: boolean;
  /** The configured stacks when the pass began. */
  readonly stacks: StackSet;
  /** Whether the windows have closed since the pass began. Its target must then be chosen again. */
  readonly haveWindowsClosed: () => boolean;
}

/** Components that pull request previews, tests and the simulation may replace. */
export interface Overrides {
  readonly checkOut?: typeof checkOut;
  readonly readManifests?: typeof readManifests;
  readonly planner?: Pick<Planner, "planInSteps">;
  readonly summarizer?: Pick<StatusSummarizer, "summarize">;
}

export type PassResult = Omit<PassOutcome, "status" | "startedAtMs" | "durationMs"> & {
  readonly waits?: StackWaits;
};
