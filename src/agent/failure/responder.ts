import { dequal } from "dequal";
import { declaresChildren, rootNameOf } from "../../core/config/children/tree.ts";
import { formatTime } from "../../core/model/base/time.ts";
import {
  decideFailureResponse,
  type FailedRollout,
  findHistoryObstacle,
} from "../../core/plan/failure/response.ts";
import {
  advanceStallClock,
  DEFAULT_ON_FAILURE_AFTER_MS,
  restoreStallClock,
  type StallClock,
} from "../../core/plan/failure/stall-clock.ts";
import { mayHaveFailed } from "../../core/plan/inventory/rollout-history.ts";
import type { StoredState } from "../../core/plan/inventory/state-config-map.ts";
import {
  parseFailure,
  type Revert,
  type StoredFailure,
  type UnresolvedFailure,
  updateFailure,
} from "../../core/plan/inventory/stored-failure.ts";
import { parseRollback } from "../../core/plan/inventory/stored-rollback.ts";
import type { Snapshot } from "../../core/plan/model/snapshot.ts";
import type { RolloutRecord } from "../../core/report/documents/rollout-record.ts";
import type { StackStatus } from "../../core/report/documents/status-document.ts";
import { withoutReady } from "../../core/report/documents/status-predicates.ts";
import { Timer } from "../runtime/timers.ts";
import type { SourceTracker } from "../source/tracker.ts";
import type { InheritingStateStore } from "../state/inheriting-store.ts";
import type { LeaderElector } from "../state/leader-elector.ts";
import { findRevertObstacle, type RevertDeps, RevertPublisher } from "./revert-publisher.ts";

interface Deps extends RevertDeps {
  readonly source: SourceTracker;
  readonly elector: Pick<LeaderElector, "isLeader" | "term">;
  readonly state: InheritingStateStore;
  readonly rollouts: {
    /** Newest first. */
    readonly records: readonly RolloutRecord[];
    historyToStore(stored: StoredState): string;
  };
}

interface Pass {
  readonly snapshot: Snapshot;
  /** Without the stack's children. */
  readonly status: StackStatus;
  readonly isLeader: () => boolean;
}

/** The stalls of one rollout that this leader has seen. */
interface TrackedStalls extends Pick<FailedRollout, "records" | "stalled"> {
  /** Measures how long the objects have been stalled. */
  readonly clock: StallClock;
}

/**
 * Carries out `onFailure`. A stack responds only to stalls of its own objects and health checks, so only
 * the failed child is rolled back, not its parent. The top-level stack opens the revert pull request.
 */
export class FailureResponder {
  readonly #deps: Deps;
  readonly #timer: Timer;
  readonly #revertPublisher: RevertPublisher | undefined;
  #trackedStalls: TrackedStalls | undefined;
  /** When the current stall will have lasted for `onFailure.after`. */
  #actsAtMs: number | undefined;
  /** Why no rollback will start at `#actsAtMs`, if that is already known. */
  #knownObstacle: string | undefined;
  #leadershipTerm: number | undefined;
  #lastFailureText = "";

  constructor(deps: Deps) {
    const { setup } = deps;
    this.#deps = deps;
    this.#timer = new Timer(setup.ports.clock);
    this.#revertPublisher = setup.config.parent ? undefined : new RevertPublisher(this.#deps);
  }

  get status(): Pick<StackStatus, "onFailure" | "revertPullRequest"> {
    const { failure } = this.#storedFailure;
    const { pullRequest, noPullRequest } = this.#describeRevert(failure);
    const obstacle = this.#knownObstacle ?? failure?.noRollback;
    const noRollback = this.#isRollbackOnButInactive ? obstacle : undefined;
    const willAct =
      this.#knownObstacle === undefined || this.#deps.setup.config.onFailure?.pullRequest === true;
    const onFailure = {
      ...(this.#actsAtMs !== undefined && willAct && { actsAt: formatTime(this.#actsAtMs) }),
      ...(noRollback !== undefined && { noRollback }),
      ...(noPullRequest !== undefined && { noPullRequest }),
    };
    return {
      ...(Object.keys(onFailure).length > 0 && { onFailure }),
      ...(pullRequest && { revertPullRequest: pullRequest }),
    };
  }

  get #isRollbackOnButInactive(): boolean {
    const { setup, source, state } = this.#deps;
    const isRolledBack = source.target.isRollback || Boolean(state.current?.content.rollback);
    return setup.config.onFailure?.rollback === true && !isRolledBack;
  }

  /**
   * The revert pull request, or why there is none. A child shows its top-level stack's, but only
   * while the child itself has a failure.
   */
  #describeRevert(
    failure: UnresolvedFailure | undefined,
  ): Pick<Revert, "pullRequest" | "noPullRequest"> {
    const { registry, setup } = this.#deps;
    if (setup.config.onFailure?.pullRequest !== true) return {};
    const obstacle = failure && findRevertObstacle(setup, failure);
    if (obstacle !== undefined) return { noPullRequest: obstacle };
    if (setup.config.parent === undefined) return this.#storedFailure.revert ?? {};
    const root = failure && registry.get(rootNameOf(setup.config));
    return parseFailure(root?.state.current?.content.failure).revert ?? {};
  }

  /**
   * Acts on a failed rollout if leading. Every replica calls it after a pass with a complete plan.
   * @throws {ClusterError}
   */
  async onPass({ isLeader, snapshot, status }: Pass): Promise<void> {
    const { elector, queue, setup, state } = this.#deps;
    if (setup.config.onFailure === undefined && !state.current?.content.failure) return;
    if (!isLeader() || this.#leadershipTerm !== elector.term) {
      this.#trackedStalls = undefined;
      this.#actsAtMs = undefined;
      this.#leadershipTerm = elector.term;
    }
    if (isLeader()) {
      await this.#updateFailureAndRollback(snapshot, status, isLeader);
      await this.#revertPublisher?.update(isLeader);
    }
    this.#knownObstacle = this.#actsAtMs === undefined ? undefined : this.explainNoRollback(status);
    const { onFailure, revertPullRequest } = this.status;
    if (!dequal([onFailure, revertPullRequest], [status.onFailure, status.revertPullRequest])) {
      queue.requestPass();
    }
    this.#requeueReadersOfFailure();
  }

  /** Why the newest rollout will not be rolled back automatically, even if its stall lasts. */
  explainNoRollback(status: StackStatus): string | undefined {
    const { rollouts, setup } = this.#deps;
    const [newest, ...earlier] = rollouts.records;
    if (newest === undefined) return undefined;
    const hasChildren = declaresChildren(setup.config);
    const history = { stack: status.name, records: [newest, ...earlier], hasChildren } as const;
    return this.#findRollbackObstacle(status) ?? findHistoryObstacle(history, this.#storedFailure);
  }

  async settle(): Promise<void> {
    await this.#revertPublisher?.settle();
  }

  stop(): void {
    this.#timer.stop();
    this.#revertPublisher?.stop();
  }

  get #storedFailure(): StoredFailure {
    return parseFailure(this.#deps.state.current?.content.failure);
  }

  async #updateFailureAndRollback(
    snapshot: Snapshot,
    status: StackStatus,
    isLeader: () => boolean,
  ): Promise<void> {
    const { queue, rollouts, setup, source, state } = this.#deps;
    const { name, onFailure: { pullRequest, rollback } = {}, parent } = setup.config;
    const isEnabled = (pullRequest === true || rollback === true) && parent?.isRemoved !== true;
    this.#actsAtMs = undefined;
    if (!isEnabled || this.#hasRecovered(snapshot, status)) {
      this.#trackedStalls = undefined;
      if (this.#storedFailure.failure === undefined) return;
      const cleared = { failure: undefined, rolledBack: undefined };
      await state.write(({ failure }) =>
        isLeader() ? { failure: updateFailure(failure, cleared) } : {},
      );
      return;
    }
    const failedRollout = this.#findFailedRollout(snapshot, status);
    if (failedRollout === undefined || !source.isCurrent(status.revision)) return;
    const isWritten = await state.write((newest) => {
      if (!isLeader()) return {};
      const isRolledBack = snapshot.isRollback === true || parseRollback(newest.rollback);
      // During a rollback, this obstacle is stored in advance. The status shows it only after the
      // rollback has ended.
      const obstacle = isRolledBack ? "its rollback was ended" : this.#findRollbackObstacle(status);
      const hasChildren = declaresChildren(setup.config);
      const input = { ...failedRollout, stack: name, hasChildren, snapshot, obstacle };
      const response = decideFailureResponse(input, parseFailure(newest.failure));
      // Store the failure and the rollback in one write, so that a crash can neither lose nor repeat the
      // rollback.
      return {
        failure: updateFailure(newest.failure, response.stored),
        rollouts: rollouts.historyToStore(newest),
        ...(response.rollback && { rollback: JSON.stringify(response.rollback) }),
      };
    });
    if (isWritten) queue.requestPass();
  }

  /**
   * Whether the tip has rolled out. A completed rollback does not count, because Git still has the failed
   * commit.
   */
  #hasRecovered({ isRollback }: Snapshot, status: StackStatus): boolean {
    const { source, state } = this.#deps;
    return (
      (status.rollout === "complete" || status.rollout === "pruning") &&
      status.revision === source.tip &&
      isRollback !== true &&
      status.window === undefined &&
      parseRollback(state.current?.content.rollback) === undefined
    );
  }

  /**
   * The newest rollout, if it has stalled for long enough or was rolled back while stalled. If it
   * is too early to tell, a pass is scheduled.
   */
  #findFailedRollout(
    { isRollback, nowMs }: Snapshot,
    status: StackStatus,
  ): TrackedStalls | undefined {
    const previous = this.#trackedStalls;
    const trackedStalls = isRollback === true ? previous : this.#trackStalls(status, nowMs);
    this.#trackedStalls = isRollback === true ? undefined : trackedStalls;
    const isRecorded = trackedStalls?.records[0].number === this.#storedFailure.failure?.number;
    // A user who rolls back a stalled rollout has decided that it failed.
    if (isRollback === true) return isRecorded ? undefined : trackedStalls;
    const dueAtMs = trackedStalls?.clock.dueAtMs;
    if (dueAtMs === undefined) return undefined;
    if (dueAtMs <= nowMs || isRecorded) return trackedStalls;
    this.#actsAtMs = dueAtMs;
    this.#timer.set(dueAtMs - nowMs, () => this.#deps.queue.requestPass());
    return undefined;
  }

  #trackStalls(
    { healthChecks = [], objects }: StackStatus,
    nowMs: number,
  ): TrackedStalls | undefined {
    const { rollouts, setup } = this.#deps;
    const [newest, ...earlier] = rollouts.records;
    if (newest === undefined || !mayHaveFailed(newest, earlier)) return undefined;
    const previous =
      this.#trackedStalls?.records[0].number === newest.number ? this.#trackedStalls : undefined;
    const isPastDeadline = nowMs >= Date.parse(newest.start) + setup.rules.progressDeadlineMs;
    const reason = isPastDeadline ? "ProgressDeadlineExceeded" : "HealthCheckFailed";
    const unready = [
      ...withoutReady(objects).filter(({ mode }) => mode !== "observe"),
      ...healthChecks.map(({ target, message, isProgressing }) => ({
        id: target,
        phase: isProgressing ? ("ApplyingChanges" as const) : ("Stalled" as const),
        cause: { pod: "", reason, message },
      })),
    ];
    const stalled = unready.filter(({ phase }) => phase === "Stalled");
    const ids = stalled.map(({ id }) => id);
    const previousClock = previous?.clock ?? restoreStallClock(newest, ids);
    const afterMs = setup.config.onFailure?.after ?? DEFAULT_ON_FAILURE_AFTER_MS;
    const clock = advanceStallClock(previousClock, unready, { nowMs, afterMs });
    if (stalled.length === 0) return previous && { ...previous, clock };
    return { records: [newest, ...earlier], stalled, clock };
  }

  #findRollbackObstacle(status: StackStatus): string | undefined {
    const { setup, state } = this.#deps;
    const { onFailure, mode } = setup.config;
    if (onFailure?.rollback !== true) return "onFailure.rollback is off";
    if (state.suspension !== undefined) return "the stack is suspended";
    if (state.awaitsSync) return "the stack is synced manually";
    if (mode === "observe" || mode === "off") return `the stack's mode is ${mode}`;
    return (status.hotfixes?.length ?? 0) > 0 ? "a hot-fix is active" : undefined;
  }

  /** Requeues the stacks that read this stack's stored failure, whichever replica changed it. */
  #requeueReadersOfFailure(): void {
    const { registry, setup, state } = this.#deps;
    const { failure = "", rollback = "" } = state.current?.content ?? {};
    const text = failure === "" ? "" : failure + rollback;
    if (text === this.#lastFailureText) return;
    this.#lastFailureText = text;
    const readers = setup.config.parent
      ? [rootNameOf(setup.config)]
      : this.#storedFailure.revert?.stacks;
    for (const name of readers ?? []) registry.get(name)?.queue.requestPass();
  }
}
