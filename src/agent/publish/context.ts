import type { StackStatus } from "../../core/documents/status-document.ts";
import type { LeaderElector } from "../leader/elector.ts";
import type { StackErrors } from "../runtime/errors.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { WorkQueue } from "../runtime/work-queue.ts";
import type { SourceTracker } from "../source/tracker.ts";
import type { StateStore } from "../state/store.ts";

/** What a publisher needs from its stack. Publishers run beside the passes, which never wait for them. */
export interface PublishContext {
  readonly setup: StackSetup;
  readonly status: StackStatus;
  readonly source: Pick<SourceTracker, "tip" | "desired" | "inputs" | "privateValues">;
  readonly elector: Pick<LeaderElector, "isLeader">;
  readonly state: Pick<StateStore, "write">;
  readonly queue: Pick<WorkQueue, "requestPass">;
  readonly errors: StackErrors;
}
