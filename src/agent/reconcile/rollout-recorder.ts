import { digestDeclarations, mayContainSecret } from "../../core/changes/content.ts";
import { withoutIdleCommits } from "../../core/changes/idle-commits.ts";
import {
  describeRolloutChange,
  type History,
  withChanges,
} from "../../core/changes/status-fields.ts";
import { withSuspects } from "../../core/changes/suspects.ts";
import { declaresChildren } from "../../core/children/settings/names.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import { once } from "../../core/model/base/memoize.ts";
import type { Snapshot } from "../../core/plan/model/snapshot.ts";
import {
  advanceRollout,
  type FamilyObservation,
  findNextJudgementTime,
  isSameForPlanAndStatus,
} from "../../core/release/judgement/advance.ts";
import { advanceFaults, weighForRollout } from "../../core/release/judgement/faults.ts";
import { pauseHealthyTime } from "../../core/release/judgement/healthy-time.ts";
import type { RolloutObservation } from "../../core/release/judgement/observation.ts";
import { beginWatch } from "../../core/release/judgement/watch.ts";
import { watchWrites } from "../../core/release/judgement/writes.ts";
import {
  assessFamilyProgress,
  type ChildRollout,
  findChildChanges,
  findChildRollouts,
  findLateChildChanges,
  listDescendants,
  listSameSourceRollouts,
  type RolloutStart,
} from "../../core/report/history/children.ts";
import { isLateChange } from "../../core/report/history/late-change.ts";
import { findManualRepairs } from "../../core/report/history/manual-repairs.ts";
import {
  assessProgress,
  findChanges,
  hasChanges,
  onlyPrunes,
  type RolloutProgress,
} from "../../core/report/history/observation.ts";
import {
  digestTasks,
  isMigration,
  listDigests,
  type Tasks,
} from "../../core/report/history/tasks.ts";
import {
  addChanges,
  addPrunes,
  beginRollout,
  findRolloutForCommit,
  hasMoved,
  hasSameContent,
  isRolloutOf,
  type RolloutOrigin,
} from "../../core/report/history/transitions.ts";
import { withUndone } from "../../core/report/history/undone.ts";
import { addWellRuns } from "../../core/report/history/well-runs.ts";
import type { StoredState } from "../../core/state/objects/state-config-map.ts";
import {
  countUnreported,
  reparseRollouts,
  serializeRollouts,
} from "../../core/state/records/rollout-history.ts";
import { waitedSinceField } from "../../core/state/rollback/child-rollback.ts";
import { withChildrenOnly } from "../../core/state/rollback/tree-history.ts";
import { isGoodRollout, type RolloutRecord } from "../../core/state/status/rollout-record.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { Execution } from "../apply/executor.ts";
import { locationOf } from "../source/revision.ts";
import type { InheritingStateStore } from "../state/inheriting-store.ts";
import type { StackHolds } from "../target/holds/list.ts";
import type { SourceTracker } from "../target/tracker.ts";
import { listChildRollouts } from "./child-rollouts.ts";
import { ChildrenOnlyRecorder } from "./children-only-recorder.ts";
import { ObservedRecorder } from "./observed-recorder.ts";
import type { PlannedPass } from "./planning/planner-state.ts";
import type { StateAge } from "./planning/state-age.ts";
import { findResumedChange } from "./resumed-change.ts";
import { type ObserverDeps, RolloutObserver } from "./rollout-observer.ts";

type Records = readonly RolloutRecord[];

interface Deps extends ObserverDeps {
  readonly source: SourceTracker;
  readonly holds: StackHolds;
  readonly state: Pick<
    InheritingStateStore,
    | "ancestorHistories"
    | "current"
    | "expectRollouts"
    | "isWritable"
    | "refusedStack"
    | "rollouts"
    | "write"
  >;
  readonly currentStatus: () => StackStatus;
  readonly stateAge: Pick<StateAge, "lacksRollout">;
}

/**
 * Keeps the history of a stack's rollouts in its state. The start of a rollout is stored before its
 * first write. Its outcome can be observed again after a crash, so it is stored with the next
 * status write.
 */
export class RolloutRecorder {
  #retryAtMs = 0;
  readonly #deps: Deps;
  readonly #observed: ObservedRecorder;
  readonly #observer: RolloutObserver;
  readonly #childrenOnly: ChildrenOnlyRecorder;
  /** A history that is not stored yet. It is valid only while the stored history equals `base`. */
  #unstored:
    | { readonly base: string; readonly text: string; readonly records: Records }
    | undefined;
  #lastRecords: Records = [];
  /** The last commit that was fully rolled out. It may have no record if it changed nothing. */
  #rolledOutCommit = "";

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#observer = new RolloutObserver(deps, () => this.records[0]);
    this.#childrenOnly = new ChildrenOnlyRecorder(deps, {
      history: () => withChildrenOnly(this.records, deps.state.current?.content.childRollouts),
      begin: async (history, origin) => this.#beginAfterAncestors(history, origin),
      mask: this.#mask,
    });
    this.#observed = new ObservedRecorder(deps, {
      records: () => this.records,
      describe: async (snapshot) => (await this.#begin([], this.#origin(snapshot)))[0],
      tasksOf: (manifests, snapshot) => this.#tasksOf(snapshot, manifests),
      mask: this.#mask,
    });
  }

  /** When the judgement may change without any event, or 0. */
  get retryAtMs(): number {
    return this.#observed.retryAtMs || this.#retryAtMs;
  }

  /** The rollouts with the later releases of another tool, newest first. Nothing may act on these. */
  get history(): Records {
    return this.#observed.history;
  }

  /** Whether another tool has released since the newest rollout, which thus no longer runs. */
  get #isOvertaken(): boolean {
    return this.history[0]?.observed !== undefined;
  }

  get children(): readonly ChildRollout[] {
    return listChildRollouts(this.#deps.setup.config, this.records, this.#deps.registry);
  }

  /** The rollouts, newest first, including any outcome that is not stored yet. */
  get records(): Records {
    const { current, rollouts } = this.#deps.state;
    // While the state is being read again, other stacks must not take the history for empty.
    if (current === undefined) return this.#lastRecords;
    const unstored = this.#unstored;
    this.#lastRecords =
      unstored?.base === (current.content.rollouts ?? "") ? unstored.records : rollouts;
    return this.#lastRecords;
  }

  /** Adds what only the children ran before the newest rollout, and is thus no part of it. */
  withEarlierOfChildren(records: Records): Records {
    const history = withChildrenOnly(records, this.#deps.state.current?.content.childRollouts);
    return history === records
      ? records
      : history.slice(history.findIndex((each) => each === records[0]));
  }

  /** The serialized history to write: the one in `stored`, plus any outcome not stored yet. */
  historyToStore(stored: StoredState | undefined): string {
    const { rollouts = "" } = stored ?? {};
    return this.#unstored?.base === rollouts ? this.#unstored.text : rollouts;
  }

  /** Adds the commits that a status names. */
  withChanges(status: StackStatus): StackStatus {
    const { setup, source } = this.#deps;
    const history = this.#changeHistory;
    const named = withChanges(status, history, declaresChildren(setup.config));
    return withUndone(
      withSuspects(named, history),
      history.records,
      source.holds.rollback.requested,
    );
  }

  get #changeHistory(): Required<History> {
    const { registry, source } = this.#deps;
    const { log } = source.changes;
    return { log, records: this.records, logOf: (name) => registry.get(name)?.source.changes.log };
  }

  restore(status: StackStatus | undefined): void {
    this.#rolledOutCommit = status && status.rollout === "complete" ? status.revision : "";
  }

  stop(): void {
    this.#stopOwn();
    this.#observed.stop();
  }

  #stopOwn(): void {
    this.#retryAtMs = 0;
    this.#observer.stop();
  }

  /** The history to store before the plan's steps, or `undefined` if it is unchanged. */
  async prepare(planned: PlannedPass): Promise<string | undefined> {
    const { children, records } = this;
    const descendantRollouts = listDescendants(children).flatMap((each) => each.records[0] ?? []);
    const next = watchWrites(
      addPrunes(await this.#withPlan(records, children, planned), descendantRollouts),
      planned,
      { ...this.#judgementContext, before: this.#observer.findNotable(this.#deps.currentStatus()) },
    );
    if (next === records) return undefined;
    this.#observer.runChecks(next[0]);
    return this.#serialize(next);
  }

  async #withPlan(
    records: Records,
    children: readonly ChildRollout[],
    { plan, snapshot }: PlannedPass,
  ): Promise<Records> {
    const ownChanges = hasChanges(plan)
      ? [
          findChanges(plan, snapshot, (key) =>
            isMigration(key, this.#tasksOf(snapshot), this.history),
          ),
        ]
      : [];
    const hasChanged = ownChanges.length > 0 || this.#deps.stateAge.lacksRollout;
    const mayBeginWithoutWrites =
      snapshot.isRollback === true ||
      this.#deps.source.target.pin.overrodeWindow === true ||
      declaresChildren(this.#deps.setup.config) ||
      hasMoved(records[0], this.#location);
    if (!hasChanged && !mayBeginWithoutWrites) return records;
    const origin = this.#withRemoval(this.#origin(snapshot), plan);
    const continuesNewestRollout =
      !this.#isOvertaken &&
      hasSameContent(records[0], origin) &&
      !isLateChange({ children, records }, ownChanges, snapshot);
    const beginsRollout =
      (hasChanged && !continuesNewestRollout) ||
      (await this.#beginsWithoutWrites(origin, listSameSourceRollouts(children)));
    if (!beginsRollout && !continuesNewestRollout) return records;
    const currentRecords = beginsRollout
      ? await this.#beginAfterAncestors(records, origin)
      : records;
    const history = this.withEarlierOfChildren(currentRecords);
    return addChanges(
      addWellRuns(currentRecords, plan),
      [
        ...ownChanges,
        ...findChildChanges(children, history),
        ...findLateChildChanges(children, history),
      ],
      this.#mask,
    );
  }

  /**
   * Stores this stack's rollout before a child begins its own, because the child's pass may run
   * first. Calls must not overlap.
   * @throws {ClusterError}
   */
  async recordForChildren(starts: readonly RolloutStart[]): Promise<void> {
    const { holds, source, state } = this.#deps;
    await this.#childrenOnly.begin(starts);
    const childRollouts = starts.filter(({ isReleased }) => isReleased !== true);
    if (childRollouts.length === 0 && starts.length > 0) return;
    const { desired, target } = source;
    function mayWrite(): boolean {
      return state.isWritable && holds.allowsWrites && source.isCurrent(desired?.revision ?? "");
    }
    if (desired === undefined || !mayWrite()) return;
    const { records } = this;
    const base = state.current?.content.rollouts;
    const origin = this.#origin({ desired, isRollback: target.isRollback });
    if (!(await this.#beginsWithoutWrites(origin, childRollouts))) return;
    const rollouts = this.#serialize(await this.#beginAfterAncestors(records, origin));
    await state.write((newest) => (mayWrite() && newest.rollouts === base ? { rollouts } : {}));
  }

  /**
   * Adds the objects that a person edited or skipped, if they may be why the stack
   * is healthy. Such repairs do not count in a rollback, or if the same content succeeded before.
   */
  withManualRepairs(status: StackStatus, previous: StackStatus, snapshot: Snapshot): StackStatus {
    const { records } = this;
    const { people } = snapshot.rules;
    const manualRepairs = findManualRepairs(status, { previous, records, people });
    if (manualRepairs.length === 0 || snapshot.isRollback === true) return status;
    const origin = this.#origin(snapshot);
    const hasSucceededBefore = records.some(
      (each) => isGoodRollout(each) && hasSameContent(each, origin),
    );
    return hasSucceededBefore ? status : { ...status, manualRepairs };
  }

  /**
   * Judges the newest rollout by a pass of the leader.
   * @param status The stack's own status, without its children.
   */
  async judge(planned: PlannedPass, execution: Execution, status: StackStatus): Promise<void> {
    const { holds, queue, setup, source, state } = this.#deps;
    await this.#childrenOnly.update(() => this.children);
    const isPaused = holds.isPaused || (state.refusedStack ?? status.otherAgent) !== undefined;
    const isCurrent = state.current !== undefined && source.isCurrent(status.revision);
    if (!this.#observed.hasWork(planned)) this.#observed.stop();
    // Another tool goes on releasing while Lockstep's own work is paused.
    else if (isCurrent) await this.#observed.update(planned, status);
    const isJudged = isCurrent && !isPaused;
    const observation = isJudged ? await this.#observer.observe(planned, status) : undefined;
    if (state.current === undefined) return;
    const { rollouts: base = "" } = state.current.content;
    const { records } = this;
    const previous = { text: this.historyToStore(state.current.content), records };
    let next = records;
    if (isPaused) {
      this.#stopOwn();
      next = pauseHealthyTime(records, setup.ports.clock.now());
    } else if (observation !== undefined) {
      next = await this.#advance(records, planned.snapshot, execution, observation);
    }
    if (next === records) return;
    this.#unstored = { base, ...reparseRollouts(previous, this.#serialize(next)) };
    state.expectRollouts(this.#unstored);
    if (!isSameForPlanAndStatus(records[0], next[0])) queue.requestPass();
  }

  async #advance(
    records: Records,
    snapshot: Snapshot,
    execution: Execution,
    observation: RolloutObservation,
  ): Promise<Records> {
    // Listing them reads every descendant.
    const listChildren = once(() => this.children);
    const running = this.#isOvertaken ? [] : withoutIdleCommits(records, this.#changeHistory);
    const family = { records: advanceFaults(running, observation), listChildren };
    const ending = await this.#assessEnd(family, snapshot, execution, observation);
    const { inSync, total } = this.#deps.currentStatus().children ?? {};
    const isSettled = inSync === total && records.every(({ ruledOutBy }) => !ruledOutBy);
    const descendants = isSettled ? [] : listDescendants(listChildren());
    const { progress } = ending;
    const advanced = advanceRollout(ending.records, {
      ...observation,
      progress,
      descendants,
      mask: this.#mask,
    });
    const next = this.#withTasks(advanced, snapshot);
    this.#retryAtMs = findNextJudgementTime(next[0], observation) ?? 0;
    this.#observer.runChecks(next[0]);
    return next.length > 0 ? next : this.#retire(records, observation.nowMs);
  }

  /** Ends the judgement of a rollout that another tool has overtaken. */
  #retire(records: Records, nowMs: number): Records {
    const ended = records[0]?.watch ? this.history.slice(-records.length) : records;
    return pauseHealthyTime(ended, nowMs);
  }

  /** Stores what a rollout that has succeeded runs. */
  #withTasks(records: Records, snapshot: Snapshot): Records {
    const [newest, ...earlier] = records;
    if (newest?.outcome !== "succeeded" || newest.tasks !== undefined) return records;
    const tasks = listDigests(this.#tasksOf(snapshot));
    const isActive = tasks.length > 0 && hasSameContent(newest, this.#origin(snapshot));
    return isActive ? [{ ...newest, tasks }, ...earlier] : records;
  }

  #tasksOf({ desired, digest, memos }: Snapshot, manifests = desired.manifests): Tasks {
    return memos.call(digestTasks, manifests, digest, this.#deps.source.inputs.receiptSecret);
  }

  /** The history with the active revision's rollout first, and the progress if that rollout may end. */
  async #assessEnd(
    { records, listChildren }: { records: Records; listChildren: () => readonly ChildRollout[] },
    snapshot: Snapshot,
    { results }: Execution,
    { status }: RolloutObservation,
  ): Promise<Pick<FamilyObservation, "progress"> & { readonly records: Records }> {
    if (isGoodRollout(records[0])) {
      if (status.rollout === "complete") this.#rolledOutCommit = status.revision;
      return { records, progress: undefined };
    }
    const own = assessProgress(status, results, (each) => weighForRollout(each, records[0]?.watch));
    const family = { children: listChildren(), records };
    const progress = assessFamilyProgress(own, status, {
      ...family,
      records: this.withEarlierOfChildren(records),
    });
    const recordsToEnd = await this.#findRecordsToEnd(family, snapshot, progress);
    if (recordsToEnd === undefined) return { records, progress: undefined };
    if (progress.isDone) this.#rolledOutCommit = status.revision;
    // A rollout that has only now got its record must still pass its checks.
    const hasNewChecks = recordsToEnd !== records && recordsToEnd[0]?.watch?.checks !== undefined;
    return { records: recordsToEnd, progress: hasNewChecks ? undefined : progress };
  }

  /**
   * Returns the history with the active revision's rollout first, or `undefined` if no rollout
   * ends. A revision that is complete without any write gets a record only if it is the stack's
   * first, or follows a rollout that was not good.
   */
  async #findRecordsToEnd(
    { children, records }: Pick<ChildRollout, "children" | "records">,
    snapshot: Snapshot,
    { isDone, isPartial, cause }: RolloutProgress & { readonly isPartial: boolean },
  ): Promise<Records | undefined> {
    const { setup } = this.#deps;
    const [newest] = records;
    if (!isDone && (cause === undefined || newest?.outcome !== "in-progress")) return undefined;
    const origin = this.#origin(snapshot);
    // A commit that repairs a child leaves the parent's content unchanged, so compare commits
    // instead.
    const mayBeRepair = newest?.outcome !== "in-progress" && children.length > 0;
    if (mayBeRepair ? isRolloutOf(newest, origin) : hasSameContent(newest, origin)) return records;
    if (isPartial || ["observe", "off"].includes(setup.config.mode)) return undefined;
    if (this.#childrenOnly.isNewest) return undefined;
    // The trigger `found` means that the cluster already matched Git when the history began.
    const trigger = newest === undefined ? "found" : origin.trigger;
    return this.#begin(this.#withObserved(records), { ...origin, trigger });
  }

  /** What is being rolled out, and what triggered it. */
  #origin({ desired, isRollback }: Pick<Snapshot, "desired" | "isRollback">): RolloutOrigin {
    const { ports, workingSet } = this.#deps.setup;
    const { active, inputs, loader, target } = this.#deps.source;
    const declarations =
      active?.declarations &&
      workingSet.call(digestDeclarations, active.declarations, ports.digest);
    const revision: Omit<RolloutOrigin, "trigger"> = {
      commit: desired.revision,
      ...(inputs.activeId !== undefined && { inputs: inputs.activeId }),
      location: this.#location,
      ...(target.pin.overrodeWindow && { overrodeWindow: true }),
      content: loader.digestContent(desired),
      ...(declarations !== undefined && { declarations }),
    };
    if (isRollback === true) return { trigger: "rollback", ...revision };
    const [newest] = this.records;
    const isKnownCommit = [this.#rolledOutCommit, newest?.commit].includes(revision.commit);
    const hasNewInputsOrLocation =
      isKnownCommit && (newest?.inputs !== revision.inputs || hasMoved(newest, revision.location));
    return { trigger: hasNewInputsOrLocation ? "inputs" : "commit", ...revision };
  }

  /**
   * A child's prunes belong to the parent's rollout that removed the objects, however late they run.
   * A commit that only confirms them thus begins no rollout of the parent.
   */
  #withRemoval(origin: RolloutOrigin, plan: PlannedPass["plan"]): RolloutOrigin {
    const { setup, source, state } = this.#deps;
    const { parent } = setup.config;
    if (parent?.sharesCommit !== true || origin.trigger !== "commit" || !onlyPrunes(plan)) {
      return origin;
    }
    const records = state.ancestorHistories.at(-1) ?? [];
    const removal = findRolloutForCommit(records, source.changedBy);
    // The end of the parent's rollback needs a record of its own.
    return removal && records[0]?.trigger !== "rollback"
      ? { ...origin, removedBy: removal.commit }
      : origin;
  }

  /** Whether a rollout begins even if none of the stack's own objects change. */
  async #beginsWithoutWrites(
    origin: RolloutOrigin,
    childRollouts: readonly RolloutStart[],
  ): Promise<boolean> {
    const { setup, source } = this.#deps;
    const [newest] = this.records;
    if (this.#rollbackNeedsRecord(origin) || this.#joinsOverride(origin)) return true;
    if (isRolloutOf(newest, origin)) return false;
    // A last good revision may be older than the children, so it caused no rollout of another commit.
    const candidates = childRollouts.filter(
      ({ commit }) => source.target.kind !== "last-good" || commit === origin.commit,
    );
    if (findChildRollouts(candidates, origin, newest).length > 0) return true;
    if (newest === undefined || ["observe", "off"].includes(setup.config.mode)) return false;
    // A change of the stack's namespace or path gets a record, because a rollback cannot cross it.
    if (hasMoved(newest, origin.location)) return true;
    // A changed declaration begins a rollout by itself: it takes effect without a write, and its
    // child may follow another repository.
    if (newest.declarations !== origin.declarations) return true;
    // The digest of the declarations omits the content of Flux and Argo CD objects that may contain
    // secrets. If there are any, compare the revisions. The result may be `pending` or `unknown`.
    if (source.active?.declarations?.toolObjects?.some(mayContainSecret) !== true) return false;
    const difference = await source.comparer.compare(newest, origin);
    return typeof difference !== "string" && difference.has(setup.config.name);
  }

  /**
   * The children that one trailer names roll out together, like the objects of one stack. Once one
   * has begun, a later commit must not cancel those that wait for it.
   */
  #joinsOverride(origin: RolloutOrigin): boolean {
    const { registry, setup } = this.#deps;
    return (
      origin.overrodeWindow === true &&
      !hasSameContent(this.records[0], origin) &&
      registry.children.hasOverrideBegun(setup.config, origin.commit)
    );
  }

  /**
   * Whether a rollback of this stack still needs a record. `lockstep rollback` waits for the
   * record, so even a rollback that changes nothing gets one.
   */
  #rollbackNeedsRecord(origin: RolloutOrigin): boolean {
    const [newest] = this.records;
    if (origin.trigger !== "rollback") return false;
    const { span, to } = this.#deps.state.current?.content.rollback ?? {};
    const isRecorded = newest?.trigger === "rollback" && newest.number > (span?.from.number ?? 0);
    return to === origin.commit && !(isRecorded && isRolloutOf(newest, origin));
  }

  async #beginAfterAncestors(records: Records, origin: RolloutOrigin): Promise<Records> {
    const { registry, setup } = this.#deps;
    await registry.children.waitForAncestorRollouts(setup.config, { ...origin, start: this.#now });
    return this.#begin(origin.childrenOnly ? records : this.#withObserved(records), origin);
  }

  /** A new rollout takes the observed releases into the stored history. */
  #withObserved(records: Records): Records {
    return this.#isOvertaken ? this.history : records;
  }

  async #begin(records: Records, origin: RolloutOrigin): Promise<Records> {
    const { setup, source } = this.#deps;
    // A removed child is at its parent's commit, which its own repository may not have.
    const { message, author } =
      setup.config.parent?.isRemoved === true
        ? { message: "", author: "" }
        : await setup.ports.source.readCommit(origin.commit).catch((error: unknown) => {
            if (!(error instanceof SourceError)) throw error;
            const earlier = records.find(({ commit }) => commit === origin.commit);
            return {
              message: earlier?.subject ?? source.active?.message ?? "",
              author: earlier?.author ?? "",
            };
          });
    const rollback = origin.trigger === "rollback" ? source.target.pin.rollback : undefined;
    const change = describeRolloutChange(this.#changeHistory, origin);
    const { failure } = this.#deps.state.current?.content ?? {};
    const resumed = await findResumedChange(records, origin, source.comparer, failure);
    const details = {
      ...origin,
      ...change,
      ...resumed,
      ...this.#describeWait(origin),
      ...this.#childrenOnly.describeDeclarations(),
    };
    const begun = beginRollout(
      records,
      { ...details, message, author, rollback, now: this.#now },
      this.#mask,
    );
    return origin.childrenOnly ? begun : beginWatch(begun, this.#judgementContext);
  }

  #describeWait({ commit, trigger }: RolloutOrigin): Pick<RolloutRecord, "waitedSince"> {
    const { setup, source, state } = this.#deps;
    const isTip = commit === source.tip && source.changedBy !== undefined;
    if (trigger !== "commit" || !isTip || setup.config.parent?.sharesCommit !== true) return {};
    return waitedSinceField(source.changes.lastChange?.seenAt, state.ancestorHistories.flat());
  }

  get #judgementContext(): Pick<RolloutObservation, "nowMs" | "rules"> {
    return { rules: this.#observer.rules, nowMs: this.#deps.setup.ports.clock.now() };
  }

  #serialize(records: Records): string {
    const { setup, state } = this.#deps;
    if (setup.config.reports.history !== true) return serializeRollouts(records);
    const reportedRollouts = state.current?.content.reportedRollouts;
    return serializeRollouts(records, countUnreported(records, reportedRollouts));
  }

  get #location(): NonNullable<RolloutRecord["location"]> {
    const { setup, source } = this.#deps;
    return source.target.revision?.location ?? locationOf(setup.config);
  }

  get #now(): string {
    return new Date(this.#deps.setup.ports.clock.now()).toISOString();
  }

  readonly #mask = (text: string): string =>
    this.#deps.source.inputs.secrets.mask(this.#deps.setup.mask.apply(text));
}
