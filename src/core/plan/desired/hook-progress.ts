import { type Run } from "../../manifests/hooks/state.ts";
import { type Verdict } from "../../rollout/verdict.ts";

/** Where a hook stands in the current rollout. */
export interface HookProgress {
  /** `idle`: not due. `unknown`: the occasion is not known. `managed`: a support object, reconciled like any other. */
  readonly status: Run["status"] | "idle" | "unknown" | "managed";
  /** What gates see instead of the live object, which may belong to an earlier run. */
  readonly verdict?: Verdict;
  /** When its delete policy or TTL removes the live object. */
  readonly deleteAtMs?: number | undefined;
}
