import type { StackStatus } from "../../core/report/documents/status-document.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { SourceTracker } from "../source/tracker.ts";
import type { StackRegistry } from "../stacks/registry.ts";
import type { InheritingStateStore } from "../state/inheriting-store.ts";
import type { Recorder } from "./recorder.ts";

/**
 * How long a stack that is not in sync must make no progress before its manual sync ends. A child that
 * waited for another child needs a moment to notice that it may continue.
 */
const QUIET_MS = 5_000;

interface Deps {
  readonly setup: StackSetup;
  readonly registry: Pick<StackRegistry, "children">;
  readonly state: Pick<InheritingStateStore, "current" | "isApprovedBy" | "write">;
  readonly source: Pick<SourceTracker, "contentKey" | "fetch">;
  readonly recorder: Pick<Recorder, "flush">;
}

interface Progress {
  readonly status: StackStatus;
  /** Whether the stack and its children will make no more progress by themselves. */
  readonly isSettled: () => boolean;
}

/** Tracks the request that `lockstep sync` stores for a stack with `apply.manual`, and removes it when done. */
export class ManualSync {
  readonly #deps: Deps;
  #quietEndsAtMs: number | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Whether a sync was requested for the stack's current commit, or for the same content. */
  get isRunning(): boolean {
    const { state } = this.#deps;
    return state.isApprovedBy(state.current?.content);
  }

  get retryAtMs(): number | undefined {
    const nowMs = this.#deps.setup.ports.clock.now();
    return (this.#quietEndsAtMs ?? 0) > nowMs ? this.#quietEndsAtMs : undefined;
  }

  /**
   * Removes the sync request once the stack has settled. Call it after each complete pass.
   * @returns whether the status is outdated, as after the request was removed.
   * @throws {ClusterError}
   */
  async onPassEnded({ status, isSettled }: Progress): Promise<boolean> {
    const { recorder, registry, setup, state } = this.#deps;
    if (this.isRunning) registry.children.requeueAwaitingSync(setup.config.name);
    if (!this.isRunning || !isSettled()) {
      this.#quietEndsAtMs = undefined;
      return this.#reviewContent();
    }
    const nowMs = setup.ports.clock.now();
    this.#quietEndsAtMs ??= nowMs + QUIET_MS;
    if (!status.inSync && nowMs < this.#quietEndsAtMs) return false;
    this.#quietEndsAtMs = undefined;
    const commit = state.current?.content.requestedSync;
    // Store the status first, because `lockstep sync` prints it as soon as the request is removed.
    await recorder.flush();
    return state.write(({ requestedSync }) =>
      requestedSync === commit ? { requestedSync: undefined, approvedContent: undefined } : {},
    );
  }

  /**
   * Adds the content to a request that names only a commit. Removes it once the stack has other content, or
   * a commit that restores it would be applied without an approval.
   * @returns whether another pass is needed.
   */
  async #reviewContent(): Promise<boolean> {
    const { source, state } = this.#deps;
    const { approvedContent, requestedSync: commit } = state.current?.content ?? {};
    const { isRunning } = this;
    if (isRunning === (approvedContent !== undefined)) return false;
    // Read it last, because it digests every manifest of the stack.
    const { contentKey } = source;
    if (contentKey === undefined) return false;
    // A command may have fetched the approved commit first.
    if (!isRunning && (await source.fetch())) return true;
    await state.write(({ requestedSync }) =>
      requestedSync === commit ? { approvedContent: isRunning ? [contentKey] : undefined } : {},
    );
    return false;
  }
}
