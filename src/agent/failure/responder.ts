import { dequal } from "dequal";
import { declaresChildren } from "../../core/children/settings/names.ts";
import { rootNameOf } from "../../core/config/agent-config.ts";
import { formatTime } from "../../core/model/base/time.ts";
import type { Snapshot } from "../../core/plan/model/snapshot.ts";
import {
  DEFAULT_ON_FAILURE_AFTER_MS,
  findActionTime,
} from "../../core/release/judgement/stalls.ts";
import { blameForTarget } from "../../core/release/response/dependents.ts";
import {
  contentOf,
  findHistoryObstacle,
  findPresentObstacle,
  type RollbackFacts,
} from "../../core/release/response/obstacles.ts";
import { listAwaitedByHelm } from "../../core/release/response/remediation.ts";
import { decideFailureResponse, type FailedRollout } from "../../core/release/response/response.ts";
import type { StoredState } from "../../core/state/objects/state-config-map.ts";
import {
  parseFailure,
  type Revert,
  type StoredFailure,
  type UnresolvedFailure,
  updateFailure,
} from "../../core/state/records/stored-failure.ts";
import { isUndoneCleared, type RolloutRecord } from "../../core/state/status/rollout-record.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { AwaitedDependent } from "../../core/state/status/status-predicates.ts";
import { listAwaitedDependents } from "../../core/state/status/status-predicates.ts";
import { listForeignTargets } from "../../core/waits/going-back.ts";
import { Timer } from "../runtime/timers.ts";
import type { StackRegistry } from "../stacks/registry.ts";
import type { InheritingStateStore } from "../state/inheriting-store.ts";
import type { StackHolds } from "../target/holds/list.ts";
import type { SourceTracker } from "../target/tracker.ts";
import { findRevertObstacle, type RevertDeps, RevertPublisher } from "./revert-publisher.ts";

interface Deps extends RevertDeps {
  readonly source: SourceTracker;
  readonly holds: StackHolds;
  readonly registry: StackRegistry;
  readonly state: InheritingStateStore;
  readonly rollouts: {
    /** Newest first. */
    readonly records: readonly RolloutRecord[];
    historyToStore(stored: StoredState): string;
  };
}

const NO_FAILURE = { failure: undefined, rolledBack: undefined };

interface Pass {
  readonly snapshot: Snapshot;
  /** Without the stack's children. */
  readonly status: StackStatus;
}

/**
 * Carries out `onFailure`. A stack responds only to stalls of its own objects and health checks, so only
 * the failed child is rolled back, not its parent. Another stack goes back too if that rollback waits for it.
 * The top-level stack opens the revert pull request.
 */
export class FailureResponder {
  readonly #deps: Deps;
  readonly #timer: Timer;
  readonly #revertPublisher: RevertPublisher | undefined;
  /** When the current stall will have lasted for `onFailure.after`. */
  #actsAtMs: number | undefined;
  /** Why no rollback starts now, or will start at `#actsAtMs`. */
  #knownObstacle: string | undefined;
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
    // The failure stays stored until a fix has rolled out, but its obstacle is not the fix's.
    const [newest] = this.#deps.rollouts.records;
    const isCurrent = newest !== undefined && contentOf(newest) === failure?.content;
    const obstacle = this.#knownObstacle ?? (isCurrent ? failure.noRollback : undefined);
    const willAct =
      this.#knownObstacle === undefined || this.#deps.setup.config.onFailure?.pullRequest === true;
    const actsAtMs = willAct ? this.#actsAtMs : undefined;
    // A time without an obstacle promises a rollback.
    const noRollback = this.#isRollbackOnButInactive || actsAtMs ? obstacle : undefined;
    const onFailure = {
      ...(actsAtMs !== undefined && { actsAt: formatTime(actsAtMs) }),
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
   * Acts on a failed rollout. Call it after a pass with a complete plan.
   * @throws {ClusterError}
   */
  async onPass({ snapshot, status }: Pass): Promise<void> {
    const { queue, setup, state } = this.#deps;
    if (setup.config.onFailure === undefined && !state.current?.content.failure) return;
    this.#actsAtMs = undefined;
    const awaited = this.#findAwaited(snapshot);
    await this.#endFollowingRollback();
    await this.#updateFailureAndRollback(snapshot, status, awaited);
    await this.#revertPublisher?.update();
    this.#knownObstacle = this.#findKnownObstacle(status);
    const { onFailure, revertPullRequest } = this.status;
    if (!dequal([onFailure, revertPullRequest], [status.onFailure, status.revertPullRequest])) {
      queue.requestPass();
    }
    this.#requeueReadersOfFailure();
  }

  /** Why the newest rollout will not be rolled back automatically, even if its stall lasts. */
  explainNoRollback(status: StackStatus): string | undefined {
    const [newest, ...earlier] = this.#deps.rollouts.records;
    if (newest === undefined) return undefined;
    const { rolledBack = [] } = this.#storedFailure;
    const facts = { ...this.#facts, records: [newest, ...earlier], rolledBack } as const;
    return this.#findRollbackObstacle(status) ?? findHistoryObstacle(facts);
  }

  #findKnownObstacle(status: StackStatus): string | undefined {
    if (this.#actsAtMs !== undefined) return this.explainNoRollback(status);
    const [newest] = this.#deps.rollouts.records;
    const present = newest && findPresentObstacle(newest, status.faults ?? [], this.#afterMs);
    const mayAct = newest?.stalls !== undefined || this.#facts.isRemediated;
    return present && ((mayAct && this.explainNoRollback(status)) || present);
  }

  get #facts(): Omit<RollbackFacts, "records"> {
    const { registry, setup } = this.#deps;
    const { dependsOn = [], name, parent } = setup.config;
    const dependencies = dependsOn.flatMap((each) => registry.get(each)?.rollouts.records ?? []);
    const isRemediated = parent?.isRemediated === true;
    return { stack: name, hasChildren: declaresChildren(setup.config), dependencies, isRemediated };
  }

  get #isEnabled(): boolean {
    const { onFailure: { pullRequest, rollback } = {}, parent } = this.#deps.setup.config;
    return (pullRequest === true || rollback === true) && parent?.isRemoved !== true;
  }

  get #afterMs(): number {
    return this.#deps.setup.config.onFailure?.after ?? DEFAULT_ON_FAILURE_AFTER_MS;
  }

  async settle(): Promise<void> {
    await this.#revertPublisher?.settle();
  }

  stop(): void {
    this.#timer.stop();
    this.#deps.registry.passListeners.delete(this.#onOtherPass);
    this.#revertPublisher?.stop();
  }

  get #storedFailure(): StoredFailure {
    return parseFailure(this.#deps.state.current?.content.failure);
  }

  /** What the rollbacks of its targets' stacks wait for. The lookups ask for a pass when such a rollback changes or ends. */
  #findAwaited({ desired }: Snapshot): readonly AwaitedDependent[] {
    const { registry, setup } = this.#deps;
    const targets = setup.workingSet.call(listForeignTargets, desired.graph);
    const owners = new Set(
      targets.flatMap((key) => [...registry.objects.find(key, setup.config.name)]),
    );
    return [...owners]
      .flatMap((name) => registry.recordOf(name) ?? [])
      .flatMap(({ ownStatus }) => listAwaitedDependents(ownStatus));
  }

  /** A stack that is starting, or does not run here, is not known to have ended its rollback. */
  get #hasFollowedRollbackEnded(): boolean {
    const { registry, state } = this.#deps;
    const { pin } = registry.recordOf(state.current?.content.rollback?.follows ?? "") ?? {};
    return pin !== undefined && pin.rollback === undefined;
  }

  readonly #onOtherPass = (name: string): void => {
    const { queue, state } = this.#deps;
    const isFollowed = name === state.current?.content.rollback?.follows;
    if (isFollowed && this.#hasFollowedRollbackEnded) queue.requestPass();
  };

  /** The stack's own change was not at fault, so it may be rolled back again. Its gates hold it meanwhile. */
  async #endFollowingRollback(): Promise<void> {
    const { queue, registry, state } = this.#deps;
    if (state.current?.content.rollback?.follows === undefined) {
      registry.passListeners.delete(this.#onOtherPass);
    } else registry.passListeners.add(this.#onOtherPass);
    if (!this.#hasFollowedRollbackEnded) return;
    const isWritten = await state.write(({ failure, rollback }) =>
      rollback?.follows !== undefined
        ? { rollback: undefined, failure: updateFailure(failure, NO_FAILURE) }
        : {},
    );
    if (isWritten) queue.requestPass();
  }

  async #updateFailureAndRollback(
    snapshot: Snapshot,
    status: StackStatus,
    awaited: readonly AwaitedDependent[],
  ): Promise<void> {
    const { queue, rollouts, source, state } = this.#deps;
    const blamed =
      snapshot.isRollback === true
        ? undefined
        : blameForTarget(rollouts.records, awaited, snapshot.desired.graph);
    const isOver =
      !this.#isEnabled || (blamed === undefined && this.#hasRecovered(snapshot, status));
    if (isOver || isUndoneCleared(rollouts.records)) {
      if (this.#storedFailure.failure === undefined) return;
      await state.write(({ failure }) => ({ failure: updateFailure(failure, NO_FAILURE) }));
      return;
    }
    const failedRollout =
      this.#findFailedRollout(snapshot) ?? this.#findTimedOutUpgrade(snapshot, status) ?? blamed;
    if (failedRollout === undefined || !source.isCurrent(status.revision)) return;
    const isWritten = await state.write((newest) => {
      const isRolledBack = snapshot.isRollback === true || newest.rollback;
      // During a rollback, this obstacle is stored in advance. The status shows it only after the
      // rollback has ended.
      const obstacle = isRolledBack ? "its rollback was ended" : this.#findRollbackObstacle(status);
      const input = { ...failedRollout, ...this.#facts, snapshot, obstacle };
      const response = decideFailureResponse(input, parseFailure(newest.failure));
      // Store the failure and the rollback in one write, so that a crash can neither lose nor repeat the
      // rollback.
      return {
        failure: updateFailure(newest.failure, response.stored),
        rollouts: rollouts.historyToStore(newest),
        ...(response.rollback && { rollback: response.rollback }),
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
      state.current?.content.rollback === undefined
    );
  }

  /**
   * The newest rollout, if it has stalled for long enough or was rolled back while stalled. If it
   * is too early to tell, a pass is scheduled.
   */
  #findFailedRollout({
    isRollback,
    nowMs,
  }: Snapshot): Pick<FailedRollout, "records" | "stalled"> | undefined {
    const { queue, rollouts } = this.#deps;
    const hasRollbackBegun = isRollback === true && rollouts.records[0]?.trigger === "rollback";
    const [record, ...earlier] = rollouts.records.slice(hasRollbackBegun ? 1 : 0);
    if (record?.stalls === undefined) return undefined;
    const failed = { records: [record, ...earlier], stalled: record.stalls } as const;
    const isRecorded = record.number === this.#storedFailure.failure?.number;
    // A user who rolls back a stalled rollout has decided that it failed.
    if (isRollback === true) return isRecorded ? undefined : failed;
    const dueAtMs = findActionTime(record.stalls, this.#afterMs);
    if (dueAtMs === undefined) return undefined;
    if (dueAtMs <= nowMs || isRecorded) return failed;
    this.#actsAtMs = dueAtMs;
    this.#timer.set(dueAtMs - nowMs, () => queue.requestPass());
    return undefined;
  }

  /** The newest rollout, if a HelmRelease's remediation is due. If it may become so, a pass is scheduled. */
  #findTimedOutUpgrade(
    snapshot: Snapshot,
    { objects }: StackStatus,
  ): Pick<FailedRollout, "records" | "stalled"> | undefined {
    const { queue, rollouts, setup } = this.#deps;
    if (setup.config.parent?.isRemediated !== true || snapshot.isRollback) return undefined;
    const [record, ...earlier] = rollouts.records;
    if (record === undefined) return undefined;
    const stalled = listAwaitedByHelm(record, objects, snapshot);
    const dueAtMs = Math.min(...stalled.map(({ sinceMs }) => sinceMs)) + this.#afterMs;
    if (dueAtMs <= snapshot.nowMs) return { records: [record, ...earlier], stalled };
    if (dueAtMs >= (this.#actsAtMs ?? Infinity)) return undefined;
    // Pods that are only starting are no reason to announce a rollback.
    if (record.watch?.faults !== undefined) this.#actsAtMs = dueAtMs;
    this.#timer.set(dueAtMs - snapshot.nowMs, () => queue.requestPass());
    return undefined;
  }

  #findRollbackObstacle(status: StackStatus): string | undefined {
    const { holds, setup } = this.#deps;
    const { onFailure, mode } = setup.config;
    if (onFailure?.rollback !== true) return "onFailure.rollback is off";
    if (holds.isPaused) return "the stack is suspended";
    if (holds.has("approval")) return "the stack is synced manually";
    if (mode === "observe" || mode === "off") return `the stack's mode is ${mode}`;
    return status.hotfixes?.some(({ inGit }) => !inGit) ? "a hot-fix is active" : undefined;
  }

  /** Requeues the stacks that read this stack's stored failure. */
  #requeueReadersOfFailure(): void {
    const { registry, setup, state } = this.#deps;
    const { failure = "", rollback } = state.current?.content ?? {};
    const text = failure === "" ? "" : failure + JSON.stringify(rollback);
    if (text === this.#lastFailureText) return;
    this.#lastFailureText = text;
    const readers = setup.config.parent
      ? [rootNameOf(setup.config)]
      : this.#storedFailure.revert?.stacks;
    for (const name of readers ?? []) registry.get(name)?.queue.requestPass();
  }
}
