import type { Masked } from "../../core/model/masking/output-mask.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { StackDisclosure } from "../disclosure/stack-disclosure.ts";
import type { StackErrors } from "../runtime/errors.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { WorkQueue } from "../runtime/work-queue.ts";
import type { StateStore } from "../state/store.ts";
import type { SourceTracker } from "../target/tracker.ts";

/**
 * The parts of a stack that its publishers use. Publishers deliver in the background, so passes
 * never wait for a delivery.
 */
export interface PublisherContext {
  readonly setup: StackSetup;
  readonly currentStatus: () => Masked<StackStatus>;
  readonly source: Pick<
    SourceTracker,
    "tip" | "tipRevision" | "desired" | "target" | "inputs" | "privateValues"
  >;
  readonly disclosure: StackDisclosure;
  readonly state: Pick<StateStore, "write" | "writeOrThrow">;
  readonly queue: Pick<WorkQueue, "requestPass">;
  readonly errors: StackErrors;
}
