import { intern } from "../../core/model/base/text.ts";
import { recordData } from "../../core/plan/data/uses.ts";
import { listMemberOrphans } from "../../core/plan/model/plan.ts";
import { listConfirmedOrphans } from "../../core/plan/policy/confirmation.ts";
import { type ApplySetScope, scopeOf, unionScopes } from "../../core/state/inventory/apply-set.ts";
import { isSameStoredState, type StoredState } from "../../core/state/objects/state-config-map.ts";
import { renderStatusText, saysInSync } from "../../core/state/records/stored-status.ts";
import { atCommit } from "../../core/state/status/named-commit.ts";
import type { DriftStatus, StackStatus } from "../../core/state/status/status-document.ts";
import { withoutReady } from "../../core/state/status/status-predicates.ts";
import type { Announcer } from "../apply/announcer.ts";
import type { Executor } from "../apply/executor.ts";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import type { StackEditLog } from "../edits/stack-edit-log.ts";
import type { PublisherContext } from "../publish/context.ts";
import { recordEvents } from "../publish/events.ts";
import type { SlowRequests } from "../runtime/slow-requests.ts";
import { Timer } from "../runtime/timers.ts";
import type { WorkQueue } from "../runtime/work-queue.ts";
import type { StateChange, StateStore } from "../state/store.ts";
import type { StackHolds } from "../target/holds/list.ts";
import type { SourceTracker } from "../target/tracker.ts";
import type { PlannerState } from "./planning/planner-state.ts";
import type { AppliedPass, RolloutReaders } from "./readers.ts";
import type { RolloutRecorder } from "./rollout-recorder.ts";
import { findUnlisted, scopeOfUnlisted } from "./unlisted-members.ts";

/** The shortest time between two writes that change only the status, fights or publisher state. */
const STATUS_EVERY_MS = 1_000;

/**
 * How long to wait before listing a kind again whose list was slow. Meanwhile it stays in the
 * inventory, which costs one watch.
 */
const SLOW_KIND_RETRY_MS = 600_000;

/** The maximum number of fields in a fight that get their own gauge. */
const CONTESTED_MAX = 20;

interface Deps extends Pick<PublisherContext, "setup" | "currentStatus"> {
  readonly queue: Pick<WorkQueue, "isIdle" | "requestPass">;
  readonly state: StateStore;
  readonly holds: StackHolds;
  readonly source: Pick<SourceTracker, "changes" | "verifiedRepository">;
  readonly cache: Pick<ClusterCache, "remainingMembers" | "watches">;
  readonly planning: Pick<PlannerState, "history" | "receipts" | "stateAge">;
  readonly executor: Pick<Executor, "slowKeys">;
  readonly announcer: Pick<Announcer, "endPass" | "textToStore">;
  readonly requests: SlowRequests;
  readonly rollouts: Pick<RolloutRecorder, "historyToStore">;
  readonly readers: Pick<RolloutReaders, "notifier" | "onJudged" | "reports">;
  readonly edits: Pick<StackEditLog, "textToStore">;
}

/**
 * Records a pass in metrics, the publishers, Events and the state ConfigMap. Async methods throw
 * `ClusterError`.
 */
export class Recorder {
  /** Whether the rate limit has left the last status for the next pass to store. */
  #isStatusDeferred = false;
  /** The write of a deferred status between two passes. It never rejects. */
  deferredWrite: Promise<void> | undefined;
  readonly #deps: Deps;
  readonly #timer: Timer;
  readonly #slowKindsUntilMs = new Map<string, number>();
  #writtenAtMs = 0;
  #lastWriteAheadCount = 0;
  /** The first revision at which a child was in sync since it started. */
  #firstInSyncRevision: string | undefined;
  #lastMeasuredStatus: StackStatus | undefined;
  #serializedStatus: { readonly status: StackStatus; readonly text: string } | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#timer = new Timer(deps.setup.ports.clock);
  }

  /** Whether a stored status differs from the last one. A new stack has none that could mislead. */
  get isStoredStatusOutdated(): boolean {
    return this.#isStatusDeferred && this.#deps.state.current?.content.status !== "";
  }

  /** Whether the stack is not known to be in sync, and its stored status may say that it is. */
  get mayStoreFalseInSync(): boolean {
    if (this.#deps.currentStatus().inSync) return false;
    const stored = this.#deps.state.current?.content.status;
    return stored === undefined || saysInSync(stored);
  }

  /** Records one pass. @param pass `undefined` if there was no revision to enforce. */
  async record(pass: AppliedPass | undefined): Promise<void> {
    const { cache, holds, readers, requests, setup, state } = this.#deps;
    const status = this.#deps.currentStatus();
    this.#recordMetrics(pass?.drift ?? []);
    if (pass !== undefined) readers.reports.publish();
    this.#deps.announcer.endPass(pass?.plan);
    await readers.onJudged(pass);
    if (pass !== undefined) {
      await requests.run({
        keys: [],
        send: async () => recordEvents(setup, status, pass),
      });
    }
    await this.#store(pass);
    await this.#deps.holds.upgrade.onPass(status, pass);
    const isRenamed = state.applySetIds.length > 1;
    if (
      isRenamed &&
      status.inSync &&
      holds.allowsWrites &&
      !cache.remainingMembers.mayHaveEarlierName()
    ) {
      await state.deleteEarlierStates(() => holds.allowsWrites);
    }
  }

  /** Writes pending changes to the state ConfigMap at once, regardless of the rate limit. */
  async flush(): Promise<void> {
    const { planning, state } = this.#deps;
    if (state.current === undefined) return;
    const storedFights = planning.history.fightsToStore;
    await state.write((newest) =>
      this.#keepStoredCommit(newest, { ...storedFights, ...this.#deferrableFields(newest) }),
    );
    this.#isStatusDeferred = false;
  }

  stop(): void {
    this.#timer.stop();
  }

  /** The last pass's status needs no new plan, unless something has changed since. A pass reports errors. */
  #storeDeferred(): void {
    const { queue, setup, state } = this.#deps;
    if (!queue.isIdle || state.current === undefined) return queue.requestPass();
    const write = async (): Promise<void> => {
      await this.flush();
      this.#writtenAtMs = setup.ports.clock.now();
    };
    this.deferredWrite = write().catch(() => queue.requestPass());
  }

  async #store(pass: AppliedPass | undefined): Promise<void> {
    const { planning, setup, state } = this.#deps;
    const { history } = planning;
    const status = this.#deps.currentStatus();
    const { clock } = setup.ports;
    const { content, live } = await state.read();
    const revision = pass?.plan.revision ?? content.revision;
    const urgentFields = pass && {
      ...(await this.#computeInventory(pass, content)),
      endedJobs: history.endedJobs,
      undoneJobs: history.undoneJobs,
      volumes: recordData(pass.plan, pass.snapshot),
      confirmedOrphans: listConfirmedOrphans(pass.plan, pass.snapshot),
    };
    const fights = pass && history.fightsToStore;
    // The executor also writes the state, before a plan's steps (the write-ahead). For a child,
    // that write counts towards the rate limit too, because there may be many children.
    if (setup.config.parent !== undefined && state.writeAheadCount !== this.#lastWriteAheadCount) {
      this.#lastWriteAheadCount = state.writeAheadCount;
      this.#writtenAtMs = clock.now();
    }
    const dueInMs = this.#writtenAtMs + STATUS_EVERY_MS - clock.now();
    if (
      dueInMs > 0 &&
      state.refusal === undefined &&
      live !== undefined &&
      isSameStoredState({ ...content, ...this.#identityFields, ...urgentFields, revision }, content)
    ) {
      const isStored =
        this.#serializedStatus?.status === status &&
        isSameStoredState({ ...content, ...fights, ...this.#deferrableFields(content) }, content);
      this.#isStatusDeferred = !isStored;
      if (!isStored) this.#timer.set(dueInMs, () => this.#storeDeferred());
      return;
    }
    await this.#write((newest) =>
      this.#keepStoredCommit(newest, {
        ...this.#identityFields,
        ...urgentFields,
        ...fights,
        ...this.#deferrableFields(newest),
        ...(pass && state.withRevision(newest, revision)),
      }),
    );
  }

  /** The end of a pass is the one place where a state that was refused is tried again. */
  async #write(change: StateChange): Promise<void> {
    const { setup, state } = this.#deps;
    const isWritten = await (state.refusal ? state.retry(change) : state.write(change));
    this.#isStatusDeferred = false;
    if (isWritten) this.#writtenAtMs = setup.ports.clock.now();
  }

  /** What tells the stack's own configuration from another's. A child's is that of its top-level stack. */
  get #identityFields(): Pick<StoredState, "cluster" | "repository"> {
    const { setup, source } = this.#deps;
    const [cluster] = setup.clusterNames;
    if (cluster === undefined || setup.config.parent !== undefined) return {};
    const repository = source.verifiedRepository;
    return { cluster, ...(repository !== undefined && { repository }) };
  }

  /**
   * Avoids a write that would change only a child's stored commit after a restart. The child starts
   * at its parent's tip, which may be many commits after the last one that touched the child.
   */
  #keepStoredCommit(stored: StoredState, changes: Partial<StoredState>): Partial<StoredState> {
    const status = this.#deps.currentStatus();
    const { revision } = stored;
    if (this.#deps.setup.config.parent?.sharesCommit !== true || !status.inSync) return changes;
    this.#firstInSyncRevision ??= status.revision;
    if (status.revision !== this.#firstInSyncRevision || status.revision === revision) {
      return changes;
    }
    const changesAtStoredCommit = {
      ...changes,
      revision,
      changes: this.#deps.source.changes.textIfChanged(stored.changes),
      status: renderStatusText(this.#deps.setup.mask.apply(atCommit(status, revision))),
    };
    return isSameStoredState({ ...stored, ...changesAtStoredCommit }, stored)
      ? changesAtStoredCommit
      : changes;
  }

  /**
   * The state ConfigMap keys that may be written late. `receipts` has digests of earlier checks.
   */
  #deferrableFields(stored: StoredState): Partial<StoredState> {
    const { notifier } = this.#deps.readers;
    const status = this.#deps.currentStatus();
    if (this.#serializedStatus?.status !== status) {
      this.#serializedStatus = { status, text: intern(renderStatusText(status)) };
    }
    return {
      status: this.#serializedStatus.text,
      ...this.#deps.planning.stateAge.fieldsToStore,
      ...this.#deps.planning.history.readsToStore,
      podChanges: this.#deps.planning.history.podChangesToStore(),
      receipts: this.#deps.planning.receipts.text,
      edits: this.#deps.edits.textToStore,
      changes: this.#deps.source.changes.text ?? stored.changes,
      announced: this.#deps.announcer.textToStore(stored),
      ...(notifier?.fieldsToStore ?? { notified: "" }),
      rollouts: this.#deps.rollouts.historyToStore(stored),
    };
  }

  /** The inventory shrinks only where a complete list shows that no member is left. */
  async #computeInventory(
    pass: AppliedPass,
    stored: StoredState,
  ): Promise<Pick<StoredState, "scope" | "unlisted">> {
    const { previous, index } = pass;
    const watches = this.#deps.cache.watches.all;
    const unlisted = findUnlisted({ stored: stored.unlisted, previous, index, watches });
    const scope = await this.#computeScope(pass, stored.scope);
    return { scope: unionScopes(scope, scopeOfUnlisted(unlisted, stored.scope)), unlisted };
  }

  /**
   * Computes the inventory: the kinds and namespaces of Git and of the orphans, plus recorded kinds
   * and namespaces that may still have members.
   */
  async #computeScope(
    { plan, index, snapshot }: AppliedPass,
    recordedScope: ApplySetScope,
  ): Promise<ApplySetScope> {
    const { executor, setup } = this.#deps;
    const currentScope = unionScopes(
      index.scope,
      scopeOf(
        listMemberOrphans(plan).map(({ ref }) => ref.id),
        setup.stateId.namespace,
      ),
    );
    // A slow write may still create a member, so do not reduce the inventory yet.
    if (executor.slowKeys.length > 0) return unionScopes(currentScope, recordedScope);
    const kinds: string[] = [];
    for (const kind of recordedScope.kinds) {
      if (!currentScope.kinds.includes(kind) && (await this.#mayHaveMembers(kind))) {
        kinds.push(kind);
      }
    }
    // A failed list may hide orphans in any recorded namespace, even if its kind is still in Git.
    return kinds.length === 0 && snapshot.listFailed.size === 0
      ? currentScope
      : unionScopes(currentScope, { kinds, namespaces: recordedScope.namespaces });
  }

  async #mayHaveMembers(kind: string): Promise<boolean> {
    const { cache, requests, setup } = this.#deps;
    // A removed child waits even for a slow list. Its removal needs the result, and it has no
    // drift to revert meanwhile.
    if (setup.config.parent?.isRemoved === true) return cache.remainingMembers.mayExist(kind);
    const nowMs = setup.ports.clock.now();
    if (nowMs < (this.#slowKindsUntilMs.get(kind) ?? 0)) return true;
    const mayHaveMembers = await requests.run({
      keys: [],
      send: async () => cache.remainingMembers.mayExist(kind),
    });
    if (mayHaveMembers === undefined) this.#slowKindsUntilMs.set(kind, nowMs + SLOW_KIND_RETRY_MS);
    return mayHaveMembers ?? true;
  }

  #recordMetrics(drift: readonly DriftStatus[]): void {
    const { setup } = this.#deps;
    const status = this.#deps.currentStatus();
    const { metrics } = setup.ports;
    const stack = setup.config.name;
    for (const each of drift) metrics.driftFound({ stack, class: each.class, action: each.action });
    if (status === this.#lastMeasuredStatus) return;
    this.#lastMeasuredStatus = status;
    const phases = new Map<string, number>();
    const objects = status.notEnforcing === undefined ? status.objects : [];
    const notReadyObjects = withoutReady(objects);
    if (notReadyObjects.length < objects.length) {
      phases.set("Ready", objects.length - notReadyObjects.length);
    }
    for (const { phase } of notReadyObjects) phases.set(phase, (phases.get(phase) ?? 0) + 1);
    metrics.phases(stack, phases);
    const contested = status.fights.filter((each) => each.contested).slice(0, CONTESTED_MAX);
    metrics.contested(
      stack,
      contested.map(({ id, path, managers: [manager = ""], count }) => ({
        object: id,
        path,
        manager,
        count,
      })),
    );
  }
}
