import { ClusterError } from "../../core/model/base/errors.ts";
import { earliest } from "../../core/plan/model/plan.ts";
import { Planner } from "../../core/plan/planner.ts";
import { healthOfStatus, passOutcomeOf } from "../../core/report/status/health.ts";
import { findAwaitedStacks } from "../../core/report/status/waits.ts";
import { findWriteTime } from "../../core/rollout/write-times.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { withoutReady } from "../../core/state/status/status-predicates.ts";
import { hasRollbackChanged } from "../../core/target/target.ts";
import type { StackHealth } from "../../ports/metrics-port.ts";
import { Announcer } from "../apply/announcer.ts";
import { type Execution, Executor } from "../apply/executor.ts";
import { ClusterCache } from "../cache/cluster-cache.ts";
import { CreatedObjects } from "../created/created-objects.ts";
import { StackDisclosure } from "../disclosure/stack-disclosure.ts";
import { StackEditLog } from "../edits/stack-edit-log.ts";
import { type EnvironmentSet, openEnvironments } from "../environments/set.ts";
import { HotfixTracker } from "../hotfixes/tracker.ts";
import { StackErrors } from "../runtime/errors.ts";
import { closePorts, type StackSetup } from "../runtime/setup.ts";
import { SlowRequests } from "../runtime/slow-requests.ts";
import { Watchdog } from "../runtime/watchdog.ts";
import { WorkQueue } from "../runtime/work-queue.ts";
import { checkOut, readManifests } from "../source/checkout.ts";
import { StackDependencies } from "../stacks/dependencies.ts";
import { OtherAgent } from "../stacks/other-agent.ts";
import { OtherStacks } from "../stacks/other-stacks.ts";
import { StackRegistry } from "../stacks/registry.ts";
import { InheritingStateStore } from "../state/inheriting-store.ts";
import type { StackHolds } from "../target/holds/list.ts";
import { SourceTracker } from "../target/tracker.ts";
import { HealthChecks } from "./health-checks.ts";
import { ManualSync } from "./manual-sync.ts";
import type { Overrides, PassOptions, PassOutcome, PassResult, PassRun } from "./pass.ts";
import { type PlannedPass, PlannerState } from "./planning/planner-state.ts";
import { hasStoppedProgressing } from "./progress.ts";
import { type AppliedPass, RolloutReaders } from "./readers.ts";
import { Recorder } from "./recorder.ts";
import { RolloutRecorder } from "./rollout-recorder.ts";
import { listDrifts, PassSecretCollector } from "./secret-collector.ts";
import { StatusTracker } from "./status-tracker.ts";

/** The retry delay after an error that affects the whole stack. */
const RETRY_MS = 5_000;

/** The maximum number of times that one pass activates and plans a revision. */
const PLANS_MAX = 4;

/** Where a stack is opened. The default is the stacks of the command, and no term. */
export interface StackPlace {
  readonly stacks?: StackSetup["stacks"] | undefined;
  readonly registry?: StackRegistry | undefined;
  readonly term?: StackSetup["term"];
}

/**
 * Reconciles one stack: wires up the components, which own their state, and runs the passes. It lives for one
 * term at most. Without a term, its ports cannot write, and its passes only plan.
 */
export class Reconciler {
  readonly setup: StackSetup;
  readonly queue = new WorkQueue();
  readonly errors: StackErrors;
  readonly watchdog: Watchdog;
  readonly requests: SlowRequests;
  readonly holds: StackHolds;
  readonly state: InheritingStateStore;
  readonly source: SourceTracker;
  readonly cache: ClusterCache;
  readonly created: CreatedObjects;
  readonly disclosure: StackDisclosure;
  readonly edits: StackEditLog;
  readonly otherStacks: OtherStacks;
  readonly planning: PlannerState;
  readonly executor: Executor;
  readonly readers: RolloutReaders;
  readonly recorder: Recorder;
  readonly hotfixes: HotfixTracker;
  readonly rollouts: RolloutRecorder;
  readonly environments: EnvironmentSet | undefined;
  readonly #status: StatusTracker;
  readonly #registry: StackRegistry;
  readonly #dependencies: StackDependencies;
  readonly #healthChecks: HealthChecks;
  readonly #manualSync: ManualSync;
  readonly #secretCollector: PassSecretCollector;
  #isRestored = false;
  #closing: Promise<void> | undefined;
  /** The commit at which the restored status was in sync, until this process has a result of its own. */
  #restoredInSyncAt: string | undefined;
  #passEndedAtMs: number | undefined;
  #isInPass = false;

  constructor(setup: StackSetup, registry: StackRegistry, overrides: Overrides = {}) {
    const { queue } = this;
    this.setup = setup;
    this.errors = new StackErrors(setup);
    this.watchdog = new Watchdog(setup.ports.clock);
    this.requests = new SlowRequests(setup, queue, this.watchdog);
    this.state = new InheritingStateStore(setup, registry, {
      onVanished: () => this.relist(),
      onRefusal: (refusal) => this.#status.showStateRefusal(refusal),
      isProvisional: () => this.holds.project.isProvisional,
      needsReset: (commit) =>
        commit === this.source.tip && this.errors.get("source")?.code === "behind-cluster",
    });
    this.source = new SourceTracker(setup, {
      requests: this.requests,
      state: this.state,
      errors: this.errors,
      queue,
      registry,
      secrets: registry.secrets.sharedWith(setup),
      checkOut: overrides.checkOut ?? checkOut,
      readManifests: overrides.readManifests ?? readManifests,
      ...registry.linkOf(setup, this),
    });
    this.holds = this.source.holds;
    this.cache = new ClusterCache(setup, this.state, queue, this.watchdog);
    this.otherStacks = new OtherStacks(setup, registry, planReadOnly);
    const { cache, errors, holds, otherStacks, requests, source, state } = this;
    const currentStatus = (): StatusTracker["current"] => this.#status.current;
    const disclosure = (this.disclosure = new StackDisclosure(this));
    const edits = (this.edits = new StackEditLog(this));
    const base = { setup, registry, queue, requests, errors, currentStatus, disclosure, edits };
    const announcer = new Announcer(setup, this);
    const created = (this.created = new CreatedObjects({ ...base, otherStacks, source }));
    const deps = { ...base, announcer, cache, created, holds, otherStacks, source, state };
    this.#dependencies = new StackDependencies(deps);
    this.#healthChecks = new HealthChecks({ ...deps, dependencies: this.#dependencies });
    this.hotfixes = new HotfixTracker(deps);
    this.planning = new PlannerState(setup, {
      ...deps,
      hotfixes: this.hotfixes,
      family: registry.children.createFamilyMember(setup, this),
      otherAgent: new OtherAgent(deps),
      dependencies: this.#dependencies,
      newestRollout: () => this.rollouts.records[0],
      createPlanner: () => overrides.planner ?? new Planner(),
    });
    this.executor = new Executor(setup, { ...deps, history: this.planning.history });
    this.rollouts = new RolloutRecorder({ ...deps, stateAge: this.planning.stateAge });
    this.readers = new RolloutReaders({
      ...deps,
      rollouts: this.rollouts,
      history: this.planning.history,
      onNewOrphans: () => this.#status.markUnknown({ reconciling: true }),
    });

    const { executor, hotfixes, planning, readers, rollouts } = this;
    this.recorder = new Recorder({ ...deps, executor, planning, readers, rollouts });
    this.#manualSync = new ManualSync({ ...deps, recorder: this.recorder });
    const parts = { dependencies: this.#dependencies, healthChecks: this.#healthChecks };
    this.#status = new StatusTracker(
      { ...deps, ...parts, hotfixes, planning, readers, rollouts },
      registry.children,
      overrides.summarizer,
    );
    this.#secretCollector = new PassSecretCollector(deps, this.#status);
    this.environments = openEnvironments(deps);
    this.#registry = registry;
    registry.add(setup.config.name, this);
  }

  get status(): StatusTracker["current"] {
    return this.#status.current;
  }

  get ownStatus(): StackStatus {
    return this.#status.own;
  }

  /** Whether the stack gets its commits from its parent, and so does not poll Git. */
  get followsParent(): boolean {
    return this.#registry.children.followsParent(this.setup.config);
  }

  /** Whether the stack has settled, or is stopped by something that waiting does not fix. */
  get hasFinished(): boolean {
    const hasErrors = this.errors.has("cluster") || this.errors.has("source");
    return this.#hasStoppedProgressing && (hasErrors || !this.#manualSync.isRunning);
  }

  get #hasStoppedProgressing(): boolean {
    return hasStoppedProgressing(this, this.#dependencies.isWaiting);
  }

  /** Whether no pass, slow write or report commit is running. */
  get isIdle(): boolean {
    return (
      !this.#isInPass && this.executor.slowKeys.length === 0 && !this.readers.reports.isDelivering
    );
  }

  get health(): StackHealth {
    return {
      ...this.setup.workingSet.call(healthOfStatus, this.status),
      holdsLease: this.setup.term?.isValid === true,
      isCommitRejected: this.source.problems.length > 0,
      isFetchFailing: this.errors.has("source"),
      fetchedAtMs: this.source.fetchedAtMs,
      passEndedAtMs: this.#passEndedAtMs,
    };
  }

  get isWaitingForOtherStack(): boolean {
    return this.#registry.isWaitingForProgress(this.setup.config.name);
  }

  /**
   * One pass: choose the target, plan, apply, judge, publish. An API error becomes the stack's status; an internal
   * error is thrown.
   */
  async pass(options: PassOptions = {}): Promise<PassOutcome> {
    const { clock, metrics } = this.setup.ports;
    const stack = this.setup.config.name;
    const startedAtMs = clock.now();
    metrics.passStarted(stack);
    this.#isInPass = true;
    this.#registry.workingSets.delete(stack);
    const { refusedStack } = this.state;
    const { waits, ...result } = await this.watchdog
      .guard("reconcile", async () => this.#pass(options))
      .catch((error: unknown) => {
        if (!(error instanceof ClusterError)) throw error;
        // A renewal was overdue. The next pass waits for it, and reports why if it fails.
        const isLate = error.code === "no-lease" && this.setup.term?.hasEnded === false;
        if (isLate) this.#status.markUnknown({ reconciling: true });
        else this.#showClusterError(error);
        return { ...this.#idleResult(), needsRequeue: isLate };
      });
    this.#isInPass = false;
    this.#restoredInSyncAt = undefined;
    const { status } = this;
    if (this.followsParent) this.#registry.workingSets.add(stack, this, status);
    this.#passEndedAtMs = clock.now();
    const durationMs = this.#passEndedAtMs - startedAtMs;
    metrics.passEnded({
      stack,
      outcome: this.errors.has("cluster") ? "refusal" : passOutcomeOf(status),
      durationMs,
    });
    if (options.isPreview !== true) this.readers.notifier?.onPassEnded();
    this.environments?.statuses.update();
    this.#registry.onPassEnded(stack, waits);
    this.#registry.children.onStatus(this.setup.config);
    // The plan has held too little, or too much.
    const needsRequeue = result.needsRequeue || this.state.refusedStack !== refusedStack;
    return { ...result, needsRequeue, status, startedAtMs, durationMs };
  }

  #showClusterError(error: ClusterError): void {
    this.errors.set("cluster", error);
    // API errors are called `refusals` in the status, and `refusal` in the metrics.
    const details = { refusals: this.errors.list() };
    // Throttling or a conflict only delays the pass.
    if (["throttled", "conflict"].includes(error.code)) this.#status.markUnknown(details);
    else this.#status.markNotEnforcing(details);
  }

  /** For a stack without a term: notifies that its Lease cannot be read or acquired, or that this is over. */
  reportOutage(error: ClusterError | undefined): void {
    if (error !== undefined) {
      this.#showClusterError(error);
      this.readers.notifier?.onPassEnded();
    } else if (this.errors.clear("cluster")) this.readers.notifier?.endUnstoredOutage();
  }

  /** Reads the cluster again, because it may have been restored from a backup. */
  relist(): void {
    for (const part of [this.cache, this.created, this.readers.helmRecords]) part?.relist();
  }

  /** Leaves an idle stack with its revision, its status and what its watches have seen. */
  releaseWorkingSet(): void {
    this.cache.forgetConfirmedWrites();
    this.setup.workingSet.clear();
    if (this.source.isCheapToRender) this.setup.renderSet.clear();
  }

  /** Requests a pass if a change of the configured stacks may concern this one. */
  onStacksChanged(wasStackRemoved: boolean): void {
    const { status } = this;
    this.source.recheckReservedNames(wasStackRemoved);
    const isConcerned =
      this.#isInPass ||
      this.#registry.children.concernsChildrenOf(this.setup.config, status) ||
      status.orphans.length > 0 ||
      status.removed === true ||
      this.#dependencies.watchedStacks.length > 0 ||
      withoutReady(status.objects).some(({ blockers }) =>
        blockers.some(({ reason }) => reason === "OwnedByOther"),
      );
    if (isConcerned) this.queue.requestPass();
  }

  /**
   * Stops reporting "in sync" during a long pass if Git or the cluster may have changed.
   * @returns whether the status changed.
   */
  clearInSyncIfChanged(): boolean {
    const wasClearedByChild = this.#status.takeClearedForChildren();
    const isShownInSync = this.status.inSync || wasClearedByChild || this.#isRestoredStatusWrong;
    if (!isShownInSync) return false;
    const hasChange =
      this.cache.hasQueuedChange ||
      this.cache.watches.needsResync ||
      this.planning.isQuerying ||
      this.executor.isWriting ||
      !this.source.isNewest(this.status.revision);
    if (!hasChange) return wasClearedByChild;
    this.#restoredInSyncAt = undefined;
    this.#status.markUnknown({ tip: this.source.tip, reconciling: true });
    this.queue.requestPass();
    return true;
  }

  /** A restored "in sync" stays stored until a change is known, so that a restart alone writes nothing. */
  get #isRestoredStatusWrong(): boolean {
    const { holds, loader, tip } = this.source;
    if (this.#restoredInSyncAt === undefined) return false;
    if (this.errors.has("source")) return true;
    // A child starts at its parent's tip, which need not change it.
    const mayHaveChanged = !this.followsParent || loader.hasRenderedTip;
    const hasNewCommit = mayHaveChanged && !["", this.#restoredInSyncAt].includes(tip);
    // A rollout records its commit before its first write, and its status only afterwards.
    const { revision = this.#restoredInSyncAt } = this.state.current?.content ?? {};
    const hasBegunRollout = revision !== this.#restoredInSyncAt;
    return hasNewCommit || hasBegunRollout || holds.rollback.requested !== undefined;
  }

  /** Stops reporting "in sync" if a child is out of sync. @returns whether the status changed. */
  clearInSyncForChildren(): boolean {
    const isCleared = this.#status.clearInSyncForChildren();
    if (isCleared) this.queue.requestPass();
    return isCleared;
  }

  /**
   * Restores the stored status before the first pass, and marks it as not enforcing.
   * @returns whether there was a status to restore. @throws {ClusterError}
   */
  async markStoredStatusOutdated(): Promise<boolean> {
    await this.restore();
    this.#status.markNotEnforcing();
    return this.status.notEnforcing !== undefined;
  }

  /**
   * Gives the parts what the last leader stored. Only the first call does so, before they have done anything.
   * @throws {ClusterError}
   */
  async restore(): Promise<void> {
    if (this.#isRestored) return;
    const status = await this.state.readStatus();
    const stored = await this.state.read();
    const { content, live } = stored;
    await this.source.changes.restore();
    if (status !== undefined) this.#status.restore(status);
    this.#restoredInSyncAt = status?.inSync === true ? status.revision : undefined;
    this.planning.restore(status, content, live && findWriteTime(live));
    this.rollouts.restore(status);
    this.readers.restore(status, stored);
    this.#secretCollector.restore((status?.drift.length ?? 0) > 0 || this.edits.isUnjudged);
    this.#isRestored = true;
  }

  /** Makes the other stacks of the process read this one from its stored state, because another process leads it. */
  unregister(): void {
    this.#registry.delete(this.setup.config.name);
  }

  /** Waits for the publishers. */
  async flush(): Promise<void> {
    await this.readers.settle();
    await this.hotfixes.pullRequests.settle();
  }

  async close(): Promise<void> {
    await (this.#closing ??= this.#close());
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #close(): Promise<void> {
    const { ports } = this.setup;
    for (const part of [this.cache, this.created, this.planning.otherAgent]) part.close();
    this.source.inputs.close();
    this.source.changes.handOver();
    this.unregister();
    this.readers.stop();
    await this.flush().catch((error: unknown) => this.setup.background.report(error));
    // A delivery that ended meanwhile may have set a timer.
    for (const part of [this.hotfixes, this.errors, this.recorder, this.rollouts, this.readers]) {
      part.stop();
    }
    await Promise.all([closePorts(ports), this.otherStacks.close(), this.environments?.close()]);
  }

  async #pass({ isPreview = false, isSinglePass = false }: PassOptions): Promise<PassResult> {
    const { holds, source, state } = this;
    const stacks = this.setup.stacks.current;
    await this.#readState(isPreview);
    const mayWrite = !isPreview && state.isWritable;
    const haveWindowsClosed = holds.window.watchForClosing();
    const run = { isPreview, mayWrite, stacks, haveWindowsClosed };

    holds.beginPass(isPreview);
    const planned = await this.#activateAndPlan(mayWrite, isSinglePass || isPreview);
    if (planned === undefined) return this.#passWithoutRevision(mayWrite);
    if (!planned.isComplete) return this.#passWithoutPlan(planned);

    const recordedRevision = (await state.read()).content.revision;
    if (mayWrite && !(await source.checkHistory(recordedRevision))) {
      return this.#passWithoutRevision(mayWrite);
    }
    const execution = await this.#apply(planned, run);
    const { applied, drifts } = await this.#judge(planned, execution, run);
    if (mayWrite) await this.#publish(planned, applied, run);

    const needsRequeue =
      execution.needsRequeue ||
      this.#haveHoldsChanged(run) ||
      execution.plan.active.some(({ isDriftUnknown }) => isDriftUnknown);
    const hasManualSyncEnded =
      mayWrite &&
      (await this.#manualSync.onPassEnded({
        planned,
        isSettled: () =>
          !needsRequeue && this.#hasStoppedProgressing && !this.isWaitingForOtherStack,
      }));
    return {
      steps: execution.steps,
      planned: isPreview ? planned : undefined,
      drifts,
      needsRequeue: needsRequeue || hasManualSyncEnded,
      requeueAtMs: this.#nextRequeueAtMs(execution.plan.requeueAtMs, planned.snapshot.nowMs),
      waits: this.#dependencies.describeWaits(execution.plan, planned.snapshot),
    };
  }

  /** Whether a window has closed, or another tool has started or stopped, since the pass began. */
  #haveHoldsChanged({ haveWindowsClosed }: PassRun): boolean {
    return haveWindowsClosed() || this.planning.otherAgent.hasChangedSincePlan;
  }

  async #readState(isPreview: boolean): Promise<void> {
    this.requests.throwInternalError();
    await this.setup.term?.confirm();
    await this.state.read();
    await this.restore();
    if (!isPreview) await this.state.followFormerName(this.source.loader);
  }

  /**
   * Activates a revision and plans it. Starts again if planning shows that it was the wrong one,
   * because a rollback has begun or ended, or the Helm release needs another revision. It also does
   * if an earlier commit turns out to confirm a prune, or objects to have been handed back to another tool.
   */
  async #activateAndPlan(
    mayWrite: boolean,
    isSinglePass: boolean,
  ): Promise<(PlannedPass & { readonly isComplete: boolean }) | undefined> {
    const { executor, holds, planning, source } = this;
    for (let attempt = 1; ; attempt += 1) {
      await source.activate();
      if (mayWrite && (await source.reviewRollback())) await source.activate();
      if (source.active === undefined) return undefined;
      const planned = await planning.plan(source.active, {
        mayWrite: mayWrite && holds.allowsReverts,
        isSinglePass,
        slowWriteKeys: executor.slowKeys,
      });
      if (planned.plan.queries.length > 0) return { ...planned, isComplete: false };
      // Planning rereads the state ConfigMap, which may show that a rollback has begun or ended.
      const isComplete =
        !(holds.isLeftToTool && planning.history.forgetReleased(planned.snapshot)) &&
        !hasRollbackChanged(source.target) &&
        (await source.confirmRelease(planned.snapshot)) &&
        !(await planning.family.readEarlierConfirmations(planned.plan));
      if (isComplete || attempt === PLANS_MAX) return { ...planned, isComplete };
    }
  }

  async #apply(planned: PlannedPass, run: PassRun): Promise<Execution> {
    const { isPreview, mayWrite, stacks } = run;
    const { errors, executor, hotfixes, planning, readers } = this;
    if (mayWrite) await readers.beforeWrites(planned, this.#secretCollector);
    this.disclosure.withholdQuotes(planned.plan);
    const rawExecution = await executor.execute(
      planned.plan,
      {
        scope: planned.index.scope,
        stacks,
        isStateRefused: planned.snapshot.staleState?.code === "StateRefused",
        rollouts: async () => this.rollouts.prepare(planned),
      },
      () =>
        mayWrite &&
        this.setup.term?.isValid === true &&
        !hotfixes.hasNewRequest &&
        !this.#haveHoldsChanged(run),
    );
    const execution = isPreview ? { ...rawExecution, results: new Map() } : rawExecution;
    errors.clear("cluster");
    await planning.digestWritten(planned, execution.results);
    planning.updateHistory({ ...planned, plan: execution.plan }, execution.results);
    return execution;
  }

  /** Turns what the pass did and saw into the stack's status, and advances the rollout's record. */
  async #judge(
    planned: PlannedPass,
    execution: Execution,
    { isPreview, mayWrite }: PassRun,
  ): Promise<Pick<PassResult, "drifts"> & { readonly applied: AppliedPass }> {
    const { plan, results } = execution;
    const found = { ...execution, created: await this.created.scan(planned.snapshot.desired) };
    const executionToReport = await this.#secretCollector.collect(found, planned);
    this.#dependencies.onPlanned(planned.plan, planned.snapshot);
    await this.#healthChecks.update(planned);
    await this.hotfixes.update(plan, mayWrite, executionToReport.withheldEdits);
    const previous = this.status;
    const summary = this.#status.summarize(planned.snapshot, executionToReport, isPreview);
    const manifests = this.planning.plannedManifests;
    const applied = { ...summary, ...planned, plan, results, manifests, previous };
    if (mayWrite) {
      await this.rollouts.judge(planned, execution, this.ownStatus);
      await this.readers.onApplied({ ...applied, status: this.ownStatus });
    }
    return {
      applied: { ...applied, status: this.ownStatus },
      drifts: listDrifts(executionToReport),
    };
  }

  async #publish(planned: PlannedPass, applied: AppliedPass, { stacks }: PassRun): Promise<void> {
    await this.recorder.record(applied);
    await this.source.storeRevision(planned.plan);
    await this.planning.family.onRecorded(planned, stacks);
    // A change that arrived meanwhile may have cleared the status's verdict.
    await this.readers.onStored({ ...applied, status: this.ownStatus });
  }

  /** Ends a pass whose plan has unanswered queries, or is for the wrong revision. */
  #passWithoutPlan({ plan, snapshot }: PlannedPass): PassResult {
    this.errors.clear("cluster");
    this.#status.markUnknown({ reconciling: true });
    const waits = { stacks: findAwaitedStacks(plan, snapshot), orphans: new Map() };
    return { ...this.#idleResult(), needsRequeue: true, waits };
  }

  /** Ends a pass if no revision is active, or the active revision failed the history check. */
  async #passWithoutRevision(mayWrite: boolean): Promise<PassResult> {
    // No watch runs before the first plan, so read the state again to detect a new suspension.
    const isStoppedBySourceError =
      this.status.notEnforcing !== undefined && this.errors.has("source");
    if (isStoppedBySourceError || this.source.target.kind === "pinned") {
      this.state.invalidate();
      await this.state.read();
    }
    this.errors.clear("cluster");
    await this.hotfixes.update(undefined, mayWrite);
    this.#status.markWithoutRevision();
    if (mayWrite) await this.recorder.record(undefined);
    return { ...this.#idleResult(), needsRequeue: hasRollbackChanged(this.source.target) };
  }

  #idleResult(): PassResult {
    return { steps: [], drifts: [], needsRequeue: false, requeueAtMs: this.#nextRequeueAtMs() };
  }

  /** The earliest of the plan's timer, the retries and the end of a hold. */
  #nextRequeueAtMs(planRequeueAtMs?: number, passStartMs?: number): number | undefined {
    const nowMs = this.setup.ports.clock.now();
    const retryAtMs = this.errors.list().length > 0 ? nowMs + RETRY_MS : undefined;
    const parts = [this.#dependencies, this.#healthChecks, this.created, this.#manualSync];
    return earliest([
      planRequeueAtMs,
      retryAtMs,
      ...[this.source, ...parts].map((each) => each.retryAtMs),
      ...this.readers.requeueTimesMs,
      // A retry that became due during the pass has not been attempted yet.
      ...[...this.planning.retryTimesMs, this.rollouts.retryAtMs].filter(
        (atMs) => atMs > (passStartMs ?? nowMs),
      ),
    ]);
  }
}

/**
 * Plans a stack once, apart from the stacks that run in this process, and writes nothing.
 * @param setup From `readOnlySetupOf`, which has no port that publishes.
 * @param read Gets the outcome while its snapshot is still valid.
 */
export async function planReadOnly<Result>(
  setup: StackSetup,
  read: (outcome: PassOutcome, stack: Reconciler) => Result | Promise<Result>,
  overrides?: Overrides,
): Promise<Result> {
  await using stack = new Reconciler(setup, new StackRegistry(), overrides);
  await stack.source.fetch();
  return await read(await stack.pass({ isPreview: true }), stack);
}
