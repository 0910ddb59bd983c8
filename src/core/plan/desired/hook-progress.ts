import { type Run } from "../../rollout/hooks/state.ts";
import { type Verdict } from "../../rollout/verdict.ts";

/** The progress of a hook in the current rollout. */
export interface HookProgress {
  /**
   * The status of the run of a hook Job or Pod, or:
   * - `idle`: the hook is not due.
   * - `unknown`: it is unclear whether this is an install or an upgrade.
   * - `managed`: the hook is not a Job or Pod, and is reconciled like any other object.
   */
  readonly status: Run["status"] | "idle" | "unknown" | "managed";
  /** What gates see instead of the live object, which may belong to an earlier run. */
  readonly verdict?: Verdict;
  readonly failure?: Run["failure"];
  /** When a running test fails. */
  readonly timeoutAtMs?: number | undefined;
  /** When a failed run of an install is repeated. */
  readonly retryAtMs?: number | undefined;
  readonly isTimedOut?: boolean | undefined;
  /** The rollout is an install, or a Job or Pod of the install has yet to complete. */
  readonly isInstall?: boolean;
  /** A Job or Pod that counts as complete, although Lockstep has not run it. */
  readonly isNotRun?: boolean;
  /** A Job or Pod that would run, but for an upgrade of the agent. Nothing waits for it. */
  readonly isHeldAfterUpgrade?: boolean;
  /** When the hook's delete policy or TTL removes the live object. 0 means at once. */
  readonly deleteAtMs?: number | undefined;
}
