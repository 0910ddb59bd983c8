import type { StackStatus } from "../../core/report/documents/status-document.ts";
import type { StackHealth } from "../../ports/metrics-port.ts";
import type { StackErrors } from "../runtime/errors.ts";
import type { WorkQueue } from "../runtime/work-queue.ts";
import type { SourceTracker } from "../source/tracker.ts";

/** What a running parent and its running children see of each other. */
export interface Relative {
  readonly source: Pick<
    SourceTracker,
    | "tip"
    | "active"
    | "isCurrent"
    | "isTipRejected"
    | "observeTip"
    | "fetch"
    | "fetchTrigger"
    | "activate"
  >;
  readonly errors: Pick<StackErrors, "has">;
  readonly queue: Pick<WorkQueue, "requestPass">;
  readonly status: StackStatus;
  readonly health: StackHealth;
  readonly isIdle: boolean;
}
