import { describeSourcePath } from "../../../core/config/agent-config.ts";
import type { StackSet } from "../../../core/config/stack-set.ts";
import type { Manifest, Warning } from "../../../core/manifests/manifest.ts";
import { setOrDelete } from "../../../core/model/base/collections.ts";
import { CONTROL_KEYS } from "../../../core/model/base/control-keys.ts";
import { memoizeScan } from "../../../core/model/base/memoize.ts";
import { annotationOf, labelOf } from "../../../core/model/object/live-object.ts";
import { type ObjectKey, type ObjectRef, objectKey } from "../../../core/model/object/object-id.ts";
import { isNamespaceMissing } from "../../../core/plan/apply/preflight.ts";
import { queryKey } from "../../../core/plan/context/plan-context.ts";
import { withBlankValuesHeld } from "../../../core/plan/desired/blank-values.ts";
import { withLookupValues } from "../../../core/plan/desired/live-release.ts";
import { ownedDigest } from "../../../core/plan/drift/detection.ts";
import { findHistoryUpdates } from "../../../core/plan/history.ts";
import { readImageHistories } from "../../../core/plan/images/stored.ts";
import type { Plan } from "../../../core/plan/model/plan.ts";
import { findLive, type Snapshot } from "../../../core/plan/model/snapshot.ts";
import type { Planner } from "../../../core/plan/planner.ts";
import { findUnproven } from "../../../core/release/judgement/workloads.ts";
import { findUnmanagedBlockers } from "../../../core/report/status/waits.ts";
import { RETRY_HOOKS_ANNOTATION } from "../../../core/rollout/hooks/state.ts";
import { confirmsPrune, type StoredState } from "../../../core/state/objects/state-config-map.ts";
import { Receipts } from "../../../core/state/records/receipts.ts";
import { listUndoneRollouts } from "../../../core/state/rollback/rollback-target.ts";
import { findUndoneObjects } from "../../../core/state/rollback/undone-objects.ts";
import type { RolloutRecord } from "../../../core/state/status/rollout-record.ts";
import type { StackStatus } from "../../../core/state/status/status-document.ts";
import { listSteps } from "../../apply/executor.ts";
import type { ClusterCache } from "../../cache/cluster-cache.ts";
import type { RevisionIndex } from "../../cache/revision-index.ts";
import type { FamilyMember } from "../../children/family-member.ts";
import { type LastPlan, summarizePlan } from "../../children/running-stack.ts";
import { matchesRecord } from "../../helm-records/comparison.ts";
import type { HotfixTracker } from "../../hotfixes/tracker.ts";
import { kindAndNamespaceOf } from "../../runtime/selections.ts";
import type { StackSetup } from "../../runtime/setup.ts";
import { TimeSlices } from "../../runtime/turns.ts";
import type { WorkQueue } from "../../runtime/work-queue.ts";
import { readDeployedObjects } from "../../source/release/helm-records.ts";
import type { StackDependencies } from "../../stacks/dependencies.ts";
import type { OtherAgent } from "../../stacks/other-agent.ts";
import type { OtherStacks } from "../../stacks/other-stacks.ts";
import type { InheritingStateStore } from "../../state/inheriting-store.ts";
import type { StackHolds } from "../../target/holds/list.ts";
import type { ActiveRevision, SourceTracker } from "../../target/tracker.ts";
import type { QueryResult } from "./cluster-queries.ts";
import { ExternalTargets } from "./external-targets.ts";
import { prepareFirstPlan } from "./first-creates.ts";
import { GeneratedValues } from "./generated-values.ts";
import type { ObjectHistoryStore } from "./history-store.ts";
import { PodUsers } from "./pod-users.ts";
import { Provenance } from "./provenance.ts";
import { ofType, type QueryDeps, QueryRunner } from "./query-runner.ts";
import { SnapshotBuilder } from "./snapshot-builder.ts";
import { StateAge } from "./state-age.ts";

/**
 * The maximum number of query rounds per pass. Reads, earlier commits, dry-run applies, dry-run
 * creates and fresh reads each take one, and the rest are spare.
 */
const ROUNDS_MAX = 12;

/**
 * The number of objects to plan before yielding to the event loop. A full plan of a large stack
 * takes seconds, and must not block Lease renewals, health probes and other stacks.
 */
const OBJECTS_PER_YIELD = 200;

/**
 * If the source has no `receiptSecret`, the keyed digest of this empty object is used instead.
 * Restart marks expose the digests of Secrets and ConfigMaps under the same key. This object has no
 * kind, so its digest cannot be among them.
 */
const NO_CONTENT = {};

interface Deps extends QueryDeps {
  readonly source: SourceTracker;
  readonly holds: StackHolds;
  readonly state: InheritingStateStore;
  readonly otherStacks: OtherStacks;
  readonly dependencies: StackDependencies;
  readonly family: FamilyMember;
  readonly otherAgent: OtherAgent;
  readonly hotfixes: Pick<HotfixTracker, "beginPlan">;
  readonly cache: ClusterCache;
  readonly queue: WorkQueue;
  readonly newestRollout: () => RolloutRecord | undefined;
  readonly createPlanner: () => Pick<Planner, "planInSteps">;
}

export interface PlannedPass {
  readonly plan: Plan;
  /** The snapshot's maps are valid only until the next pass begins. */
  readonly snapshot: Snapshot;
  readonly index: RevisionIndex;
}

interface PlanOptions {
  readonly mayWrite: boolean;
  readonly isSinglePass: boolean;
  /** Objects with a write whose outcome has not been recorded yet. */
  readonly slowWriteKeys?: readonly ObjectKey[];
}

/**
 * Drives the planner: observes the cluster, runs its queries, and keeps the state that lasts
 * between passes.
 */
export class PlannerState {
  readonly external: ExternalTargets;
  readonly stateAge: StateAge;
  readonly family: FamilyMember;
  readonly otherAgent: OtherAgent;
  /** Stored digests of earlier checks, so that a restart needs no dry run of unchanged objects. */
  readonly receipts: Receipts;
  /** The manifests of the last plan, with the generated values that it applies. */
  plannedManifests: readonly Manifest[] = [];
  lastPlan: LastPlan | undefined;
  readonly #setup: StackSetup;
  readonly #deps: Deps;
  readonly #queries: QueryRunner;
  readonly #builder = new SnapshotBuilder();
  readonly #generatedValues: GeneratedValues;
  readonly #provenance: Provenance;
  readonly #podUsers = new PodUsers();
  /**
   * Objects in Git that exist in the cluster without the stack's ApplySet label, so the
   * label-selected watches miss them.
   */
  readonly #unmanagedRefs = new Map<ObjectKey, ObjectRef>();
  /**
   * Finds the Namespace that `createNamespace` adds. It never gets the ApplySet label, so watching it by
   * name from the start saves a read.
   */
  readonly #findImplicitNamespaces = memoizeScan((manifests: readonly Manifest[]) =>
    manifests.flatMap(({ id, apiVersion, isImplicit }) => (isImplicit ? [{ id, apiVersion }] : [])),
  );
  /** Objects outside the stack that a write or a warning is waiting for. */
  #blockerRefs: readonly ObjectRef[] = [];
  /** Objects that changed since `updateHistory` last ran. */
  readonly #changedKeys = new Set<ObjectKey>();
  #needsFullPlan = true;
  #hasPlanned = false;
  #isQuerying = false;
  #lastRevision = "";
  #lastStackSet: StackSet | undefined;
  #lastConfirmedCommit = "";

  constructor(setup: StackSetup, deps: Deps) {
    this.#setup = setup;
    this.#deps = deps;
    this.#queries = new QueryRunner(setup, deps);
    this.#provenance = new Provenance(setup, { ...deps, history: this.history.entries });
    this.#generatedValues = new GeneratedValues(
      setup.cryptography,
      deps.source.keptValues,
      async (commit) => matchesRecord(setup, deps.source, commit),
    );
    this.receipts = new Receipts(setup.ports.digest, [setup.version, setup.rules]);
    this.external = new ExternalTargets(setup);
    this.stateAge = new StateAge(setup, deps);
    this.family = deps.family;
    this.otherAgent = deps.otherAgent;
  }

  get history(): ObjectHistoryStore {
    return this.#builder.history;
  }

  /** Names the objects that are left to a later source of the Application. */
  get overrideWarnings(): readonly Warning[] {
    return this.#deps.dependencies.overrides.warnings;
  }

  get isQuerying(): boolean {
    return this.#isQuerying;
  }

  /** Whether the last plan held an object because of a slow request. */
  get hasSlowObjects(): boolean {
    return this.#builder.slowKeys.size > 0 || this.#provenance.isLookingUp;
  }

  /** When the failed writes and reads are due again. */
  get retryTimesMs(): readonly number[] {
    return [
      ...this.history.retryTimesMs,
      this.#builder.commitRetryAtMs,
      ...this.#deps.announcer.withdrawalTimesMs,
      this.#provenance.retryAtMs,
      this.stateAge.retryAtMs,
      this.family.deleteHooks.retryAtMs,
      this.#generatedValues.retryAtMs,
      this.#generatedValues.renewAtMs,
    ];
  }

  restore(status: StackStatus | undefined, stored: StoredState, storedAtMs?: number): void {
    this.history.restore(status, stored, storedAtMs);
    this.history.restoreImages(readImageHistories(stored, this.#setup.ports.digest));
    this.stateAge.restore(stored);
    this.#deps.family.restore(status);
    this.receipts.restore(stored.receipts);
    this.#needsFullPlan = true;
  }

  /**
   * Plans and runs the plan's queries, until none remain or `ROUNDS_MAX` is reached.
   * @throws {ClusterError}
   */
  async plan(active: ActiveRevision, options: PlanOptions): Promise<PlannedPass> {
    const { cache, dependencies, otherStacks } = this.#deps;
    otherStacks.beginPass(active, options.isSinglePass);
    const { index, ...initialSnapshot } = await this.#observe(active, options);
    this.#deps.announcer.beginPass();
    const first = { ...initialSnapshot, announcements: undefined };
    if (!this.#hasPlanned) await this.#prepareFirstPlan(index, first);
    let { plan, snapshot } = await this.#planAndAnnounce(first, options);
    try {
      this.#isQuerying = true;
      for (let round = 0; plan.queries.length > 0 && round < ROUNDS_MAX; round += 1) {
        const [{ queryResults, slowKeys }, external] = await Promise.all([
          this.#queries.run(plan.queries),
          this.external.query(
            ofType(plan.queries, "external").map(({ ref, kind }) => ({ ref, kind })),
          ),
        ]);
        this.#addResults(queryResults, slowKeys);
        const asksStacks = plan.queries.some(({ type }) => type === "stacks");
        if (asksStacks) snapshot = { ...snapshot, stackWaits: await dependencies.read(snapshot) };
        if (plan.queries.some(({ type }) => type === "other-data")) {
          snapshot = { ...snapshot, otherData: await otherStacks.readData() };
        }
        if (isPreview(options) && [...snapshot.dryRuns.values()].some(isNamespaceMissing)) {
          const { ancestorNamespaces = await otherStacks.readAncestorNamespaces() } = snapshot;
          snapshot = { ...snapshot, ancestorNamespaces };
        }
        if (external.size > 0) {
          snapshot = { ...snapshot, external: new Map([...snapshot.external, ...external]) };
        }
        if (asksStacks || queryResults.some(({ type }) => type === "other-stacks")) {
          snapshot = { ...snapshot, ...otherStacks.describeForPlan(cache.orphans) };
        }
        ({ plan, snapshot } = await this.#planAndAnnounce(snapshot, options));
      }
    } finally {
      this.#isQuerying = false;
    }
    if (plan.queries.length > 0) return { plan, snapshot, index };
    this.lastPlan = summarizePlan(plan, snapshot);
    this.#deps.family.onPlanned(plan, snapshot);
    const willWrite = options.mayWrite && plan.active.some(({ step }) => step !== undefined);
    const warnings = [
      ...this.#provenance.warnings,
      ...this.family.deleteHooks.warnings,
      ...this.#generatedValues.commit(willWrite),
      ...(await this.otherAgent.readWarnings(snapshot, otherStacks)),
    ];
    if (warnings.length > 0) plan = { ...plan, warnings: [...plan.warnings, ...warnings] };
    return { plan, snapshot, index };
  }

  async #prepareFirstPlan({ refs }: RevisionIndex, snapshot: Snapshot): Promise<void> {
    this.#hasPlanned = true;
    this.#isQuerying = true;
    await prepareFirstPlan(refs, snapshot, {
      queries: this.#queries,
      addResults: (results, slowKeys) => this.#addResults(results, slowKeys),
      planAsAbsent: async (keys) =>
        this.#builder.whileAbsent(keys, async () => this.#planOnce(snapshot)),
    }).finally(() => {
      this.#isQuerying = false;
    });
  }

  /** Updates the history, receipts and watches from a complete plan and its steps' outcomes. */
  updateHistory(
    { plan, snapshot, index }: PlannedPass,
    results: Parameters<typeof findHistoryUpdates>[1],
  ): void {
    this.external.retain(plan.externalTargets);
    this.#podUsers.update(plan, snapshot.nowMs);
    this.history.markPlanned(snapshot.nowMs);
    const implicitNamespaceKeys = this.#findImplicitNamespaces(snapshot.desired.manifests).map(
      ({ id }) => objectKey(id),
    );
    const updates = findHistoryUpdates(plan, results, snapshot);
    this.#replanHooksAfterRejection(updates, snapshot);
    for (const [key, entry] of updates) {
      this.history.set(key, entry);
      // Store no receipt for the Namespace that `createNamespace` adds. It is never checked for drift, so a
      // receipt would save no dry run.
      this.receipts.update(key, implicitNamespaceKeys.includes(key) ? undefined : entry);
    }
    for (const { ref, step, drifts } of plan.active) {
      if (step === undefined && drifts.length > 0) {
        this.#builder.keepDriftDryRuns(objectKey(ref.id));
      }
    }
    const watchedKeys = new Set(this.#watchedByName().map(({ id }) => objectKey(id)));
    for (const key of [...this.#changedKeys, ...this.#unmanagedRefs.keys()]) {
      const ref = index.refs.get(key);
      const observed = snapshot.observations.get(key);
      const isUnmanaged =
        observed?.kind === "present" &&
        labelOf(observed.object, CONTROL_KEYS.partOf) !== snapshot.rules.applySetId &&
        results.get(key)?.kind !== "written";
      setOrDelete(this.#unmanagedRefs, key, isUnmanaged ? ref : undefined);
      if (ref === undefined && !snapshot.members.has(key)) this.#builder.forget(key);
    }
    this.#changedKeys.clear();
    this.#blockerRefs = [
      ...findUnmanagedBlockers(plan, snapshot),
      ...this.#generatedValues.awaitedRefs,
      ...plan.lostSourceRefs,
    ];
    // Requeue for a new watch: the object may change before the watch starts, and no event would
    // report that.
    if (this.#watchedByName().some(({ id }) => !watchedKeys.has(objectKey(id)))) {
      this.#deps.queue.requestPass();
    }
  }

  /** A new rejection may start a `SyncFail` hook, or skip a test. */
  #replanHooksAfterRejection(
    updates: ReturnType<typeof findHistoryUpdates>,
    { desired, history }: Snapshot,
  ): void {
    if (desired.graph.hooks === undefined) return;
    if ([...updates].some(([key, entry]) => entry?.refused && !history.get(key)?.refused)) {
      this.#deps.queue.requestPass();
    }
  }

  #watchedByName(): readonly ObjectRef[] {
    const implicitNamespaces = this.#findImplicitNamespaces(
      this.#deps.source.desired?.manifests ?? [],
    );
    return [...implicitNamespaces, ...this.#unmanagedRefs.values(), ...this.#blockerRefs];
  }

  async #forgetOtherStacksIfOutdated(revision: string): Promise<void> {
    const { current } = this.#setup.stacks;
    if (revision === this.#lastRevision && current === this.#lastStackSet) return;
    this.#lastRevision = revision;
    this.#lastStackSet = current;
    this.#builder.forgetStackChecks();
    this.#deps.otherStacks.invalidate();
    await this.#deps.otherStacks.closeOutdated();
  }

  async #readRules(): Promise<Snapshot["rules"]> {
    // The top-level stack may have restarted since the last read, and its state has the record of a switch.
    await this.#deps.state.read();
    return this.otherAgent.beginPass();
  }

  async #observe(
    active: ActiveRevision,
    options: PlanOptions,
  ): Promise<Snapshot & Pick<PlannedPass, "index">> {
    const { cache, family, holds, otherStacks, requests, state } = this.#deps;
    const [{ ports }, { target }] = [this.#setup, this.#deps.source];
    const { isRollback, mayPrune } = target;
    const path = this.#sourcePath;
    const rules = await this.#readRules();
    await this.#forgetOtherStacksIfOutdated(active.desired.revision);
    await this.#deps.source.readGeneratedState();
    const ownDesired = await this.#deps.dependencies.overrides.apply(active.desired);
    const { desired, deleteHooks } = await family.deleteHooks.prepare(ownDesired);
    await this.stateAge.completeInventory();
    const observed = await cache.observe(desired, {
      unknownKinds: active.unknownKinds,
      watchByName: this.#watchedByName(),
      mayWrite: options.mayWrite,
      findCopies: async (marked) => this.#provenance.findCopies(marked, desired.revision),
    });
    const nowMs = ports.clock.now();
    const { slowWriteKeys = [] } = options;
    this.#builder.beginPass(observed, nowMs);
    this.#addResults(this.#queries.takeLateResults(), [
      ...requests.backgroundKeys,
      ...slowWriteKeys,
    ]);
    this.history.mergeEndedJobs(family.findMovedJobResults(desired));
    const { content, live } = await state.read();
    const staleState = await this.stateAge.review(content, observed, options.isSinglePass);
    if (this.stateAge.lacksRollout) this.history.distrustMissing((key) => findLive(key, observed));
    const { changedKeys, ...clusterState } = observed;
    const liveOrphans = [...cache.orphans].map((key) => findLive(key, observed));
    return {
      ...clusterState,
      ...this.#describeUnproven(),
      ...this.#builder.parts,
      listFailed: findIncompleteLists(observed, slowWriteKeys),
      nowMs,
      rules,
      digest: ports.digest,
      memos: this.#setup.workingSet,
      ...this.history.follow(desired),
      // Files that could not be parsed (`fault` is the reason), so their objects are unknown.
      unparsed: active.skippedInputs.flatMap(({ where, fault }) => (fault === null ? [] : [where])),
      unprovenOrphans: this.#provenance.deferUnproven(cache.orphans),
      staleState: orRefusal(staleState, state.refusedStack),
      isTipUnknown: !mayPrune,
      podUsers: this.#podUsers.read(cache.watches, changedKeys.size > 0, nowMs),
      isSinglePass: options.isSinglePass,
      isSuspended: holds.suspension !== undefined,
      // The whole removal of a child waits instead.
      awaitsPrune: holds.approval.awaitsPrune && this.#setup.config.parent?.isRemoved !== true,
      hotfixes: this.#deps.hotfixes.beginPlan(liveOrphans.filter((each) => each !== undefined)),
      ...describeTarget(target, rules, state.rollouts),
      ...holds.upgrade.forPlanner,
      sourcePaths: { first: content.firstPath ?? path, current: path },
      ...otherStacks.describeForPlan(cache.orphans),
      stackWaits: this.#deps.dependencies.beginPass(desired, isRollback, active),
      keptSecrets: content.keptSecrets,
      ...family.describeData(content),
      waitsUntilSecretsStored: !isPreview(options),
      deleteHooks,
      family: family.familyPrunes(cache.orphans.size > 0),
      confirmedOrphans: content.confirmedOrphans && new Set(content.confirmedOrphans),
      confirmedPrune: await family.findConfirmedCommit(desired.revision, {
        hasOwnTrailer: !isRollback && confirmsPrune(active.message, rules.name),
        readOwnCommand: async () => this.#fetchIfNewConfirmation(content.confirmedPrune),
      }),
      hooks: {
        state: content.hooks || family.findInheritedHookState(desired, content.revision === ""),
        retry: live && annotationOf(live, RETRY_HOOKS_ANNOTATION),
        isUntested: content.untested !== undefined,
      },
      helmObjects: await readDeployedObjects(this.#setup, { ...observed, ...options, rules }),
      hasReceipt: this.receipts.createCheck(
        this.#deps.source.inputs.receiptSecret ?? observed.sources?.keys?.digest(NO_CONTENT),
      ),
      external: this.external.read(),
    };
  }

  get #sourcePath(): string {
    const { revision } = this.#deps.source.target;
    return revision?.location.path ?? describeSourcePath(this.#setup.config);
  }

  #describeUnproven(): Pick<Snapshot, "unproven"> {
    const { newestRollout, source } = this.#deps;
    const unproven = findUnproven(source.target.isRollback ? undefined : newestRollout());
    return unproven.size === 0 ? {} : { unproven };
  }

  /**
   * Fetches the source if a new prune confirmation is not for the active revision, because it may
   * be for a newer tip.
   * @returns `commit`.
   */
  async #fetchIfNewConfirmation(commit: string): Promise<string> {
    const isNew = !["", this.#lastRevision, this.#lastConfirmedCommit].includes(commit);
    this.#lastConfirmedCommit = commit;
    if (isNew) await this.#deps.source.fetch();
    return commit;
  }

  #addResults(queryResults: readonly QueryResult[], slowKeys: readonly ObjectKey[]): void {
    const { cache } = this.#deps;
    const nowMs = this.#setup.ports.clock.now();
    for (const result of queryResults) {
      if (this.#builder.confirmSource(result)) continue;
      this.#builder.add(result, nowMs);
      if (result.type === "config-source") cache.recordReferenceRead(result.object, result.value);
      if (result.type === "object" && result.value.kind === "absent") {
        cache.recordAbsence(result.object);
      }
      if (result.type === "manifest-at") {
        this.#generatedValues.addEarlierManifest(result.key, result.value);
      }
    }
    for (const key of slowKeys) {
      this.#builder.markSlow(key);
      cache.recordReferenceRead(key, undefined);
    }
    this.history.distrustMissingOfRollout(this.#builder.parts.observations);
  }

  /**
   * Plans, and announces the steps that change a version. Only a read that follows the exchange of
   * announcements may open a gate to another stack. Each repeat announces a new step or reads another stack.
   */
  async #planAndAnnounce(
    snapshot: Snapshot,
    options: PlanOptions,
  ): Promise<Omit<PlannedPass, "index">> {
    const plan = await this.#planOnce(snapshot);
    const { announcer, source } = this.#deps;
    const { writes } = source.target;
    const steps =
      options.mayWrite && writes !== "none" ? listSteps(plan, writes === "reverts") : [];
    const changes = steps.flatMap(({ versionChange }) => versionChange ?? []);
    if (changes.length === 0) return { plan, snapshot };
    const announcements = await announcer.exchange(changes, plan.queries.length === 0);
    if (announcements === undefined) return { plan, snapshot };
    const changing = new Set(changes.map(({ announcement }) => announcement.id));
    this.#builder.expireReads((key) => changing.has(key) || mayBelongToOthers(key, snapshot));
    return this.#planAndAnnounce({ ...snapshot, announcements }, options);
  }

  /** Computes in steps what `updateHistory` needs. It takes long for large objects. */
  async digestWritten(
    { snapshot }: PlannedPass,
    results: Parameters<typeof findHistoryUpdates>[1],
  ): Promise<void> {
    const slices = new TimeSlices(() => this.#setup.ports.clock.now());
    for (const { object } of results.values()) {
      if (slices.isOver) await slices.next();
      if (object !== undefined) ownedDigest(object, snapshot);
    }
  }

  async #planOnce(snapshot: Snapshot): Promise<Plan> {
    // Yield first, so that many stacks planning at once do not starve fetches and Lease renewals.
    await this.#setup.ports.clock.takeTurn?.(this.#deps.queue.hasEdit);
    const changed = this.#builder.takeChangedKeys();
    const { inputs, renewsSinceMs } = this.#deps.source;
    const kept = await this.#generatedValues.withLiveValues(snapshot, changed, renewsSinceMs);
    const lookups = inputs.release?.lookups?.responses ?? [];
    const input = withBlankValuesHeld(withLookupValues(kept, lookups), lookups);
    this.plannedManifests = input.desired.manifests;
    for (const key of changed) this.#changedKeys.add(key);
    const isFull = this.#needsFullPlan;
    this.#needsFullPlan = false;
    const planner = this.#setup.workingSet.call(this.#deps.createPlanner, this);
    const steps = planner.planInSteps(input, isFull ? "all" : changed);
    const slices = new TimeSlices(() => this.#setup.ports.clock.now());
    for (let count = 1; ; count += 1) {
      const step = steps.next();
      if (step.done === true) return withQueries(step.value, this.#generatedValues.queries);
      if (count % OBJECTS_PER_YIELD === 0 || slices.isOver) await slices.next();
    }
  }
}

/**
 * A slow create of an object that has left Git may produce a member that no watch shows yet, so its
 * kind counts as not listed.
 */
function findIncompleteLists(
  {
    index,
    listFailed,
    members,
  }: Pick<Snapshot, "listFailed" | "members"> & Pick<PlannedPass, "index">,
  slowWriteKeys: readonly ObjectKey[],
): Snapshot["listFailed"] {
  const pendingCreates = slowWriteKeys
    .filter((key) => !index.refs.has(key) && !members.has(key))
    .map(
      (key) =>
        [kindAndNamespaceOf(key).kind, `a write to ${key} has not been answered yet`] as const,
    );
  return new Map([...listFailed, ...pendingCreates]);
}

function describeTarget(
  { commit, freshness, isRollback, pin }: SourceTracker["target"],
  { deletesStuckPods }: Snapshot["rules"],
  rollouts: InheritingStateStore["rollouts"],
): Pick<
  Snapshot,
  "allowsDowngrade" | "isRollback" | "mayBeBehind" | "undoneObjects" | "undoneRollouts"
> {
  return {
    isRollback,
    allowsDowngrade: pin.rollback?.allowsDowngrade === true,
    mayBeBehind: freshness !== "newest",
    undoneObjects: isRollback ? findUndoneObjects(rollouts, commit) : undefined,
    undoneRollouts: isRollback && deletesStuckPods ? listUndoneRollouts(rollouts, commit) : [],
  };
}

function withQueries(plan: Plan, added: Plan["queries"]): Plan {
  if (added.length === 0) return plan;
  const byKey = new Map([...added, ...plan.queries].map((each) => [queryKey(each), each]));
  return { ...plan, queries: [...byKey.values()] };
}

function mayBelongToOthers(key: ObjectKey, snapshot: Snapshot): boolean {
  if (!snapshot.desired.graph.tiers.has(key)) return true;
  return !snapshot.members.has(key) && findLive(key, snapshot) !== undefined;
}

function orRefusal(why: Snapshot["staleState"], stack: string | undefined): Snapshot["staleState"] {
  return why ?? (stack === undefined ? undefined : { code: "StateRefused", stack });
}

function isPreview({ isSinglePass, mayWrite }: PlanOptions): boolean {
  return isSinglePass && !mayWrite;
}
