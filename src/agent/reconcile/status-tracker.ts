import { findChild } from "../../core/children/declarations/declarations.ts";
import { declaresChildren } from "../../core/children/settings/names.ts";
import { warnAboutChecks } from "../../core/config/analysis.ts";
import { environmentKeyOf } from "../../core/config/environments/settings.ts";
import { describeDriftWithHistory } from "../../core/edits/log/views.ts";
import { describeDeclined } from "../../core/edits/proposals/outcomes.ts";
import { type Labelled, limitLabels } from "../../core/manifests/stack-labels.ts";
import type { ClusterError } from "../../core/model/base/errors.ts";
import type { Masked } from "../../core/model/masking/output-mask.ts";
import { hasJustDroppedChange } from "../../core/plan/desired/rollback.ts";
import { withHotfixes } from "../../core/plan/hotfixes/lifecycle.ts";
import type { Snapshot } from "../../core/plan/model/snapshot.ts";
import { describeChecks } from "../../core/release/judgement/checks.ts";
import { isOutdatedHold } from "../../core/release/promotion/obstacles.ts";
import { describeStalls, isNeedlessRollback } from "../../core/release/response/advice.ts";
import { describeFights, withholdInEntry } from "../../core/report/entries/drift.ts";
import { CONFIG_REJECTED, explainListForbidden } from "../../core/report/messages/errors.ts";
import { markServiceAccountDenial } from "../../core/report/messages/permissions.ts";
import { warnOfUndoneRollout } from "../../core/report/messages/rollouts.ts";
import { withApproval } from "../../core/report/status/approval.ts";
import { withChildren, withRemoval } from "../../core/report/status/children.ts";
import { emptyStatus } from "../../core/report/status/empty-status.ts";
import { countPods } from "../../core/report/status/pod-count.ts";
import {
  type PassSummary,
  type PassSummaryInput,
  StatusSummarizer,
} from "../../core/report/status/summary.ts";
import { manualSuspension, withSuspension } from "../../core/report/status/suspension.ts";
import { findUnenforcedFights } from "../../core/report/status/waits.ts";
import { lastWriteTimeOf } from "../../core/state/objects/agent-liveness.ts";
import { parseActions } from "../../core/state/status/actions.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { assess, type StackVerdict, withVerdict } from "../../core/state/verdict/assessment.ts";
import type { Execution } from "../apply/executor.ts";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import type { ChildStacks } from "../children/child-stacks.ts";
import type { StackDisclosure } from "../disclosure/stack-disclosure.ts";
import type { StackEditLog } from "../edits/stack-edit-log.ts";
import type { HotfixTracker } from "../hotfixes/tracker.ts";
import type { StackErrors } from "../runtime/errors.ts";
import { reuseIfEqual } from "../runtime/reuse.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { WorkQueue } from "../runtime/work-queue.ts";
import type { InheritingStateStore } from "../state/inheriting-store.ts";
import type { StackHolds } from "../target/holds/list.ts";
import type { SourceTracker } from "../target/tracker.ts";
import type { HealthChecks } from "./health-checks.ts";
import { findLastOwnChange } from "./own-change.ts";
import type { PlannerState } from "./planning/planner-state.ts";
import type { RolloutReaders } from "./readers.ts";
import type { RolloutRecorder } from "./rollout-recorder.ts";
import { warnOfUnlisted } from "./unlisted-members.ts";

interface Deps {
  readonly setup: StackSetup;
  readonly registry: { readonly isConfigRejected: boolean };
  readonly source: SourceTracker;
  readonly disclosure: StackDisclosure;
  readonly edits: StackEditLog;
  readonly created: { readonly warnings: StackStatus["lints"] };
  readonly holds: StackHolds;
  readonly state: Pick<InheritingStateStore, "current">;
  readonly dependencies: { readonly cleared: StackStatus["cleared"] };
  readonly healthChecks: Pick<HealthChecks, "unmet">;
  readonly errors: Pick<StackErrors, "clear" | "list" | "listWarnings" | "set">;
  readonly queue: Pick<WorkQueue, "requestPass">;
  readonly cache: Pick<ClusterCache, "kinds" | "findErrors" | "findWarnings">;
  readonly planning: Pick<
    PlannerState,
    "history" | "hasSlowObjects" | "otherAgent" | "overrideWarnings"
  >;
  readonly hotfixes: Pick<HotfixTracker, "status">;
  readonly rollouts: Pick<RolloutRecorder, "records" | "withChanges" | "withManualRepairs">;
  readonly readers: Pick<
    RolloutReaders,
    "failures" | "helmRecords" | "promoter" | "pullRequests" | "versionPromoter"
  >;
}

/**
 * Holds the status of a stack. The status object keeps its identity while nothing in it changes, so
 * readers can skip their work. It is masked when it is read.
 */
export class StatusTracker {
  readonly #deps: Deps;
  readonly #children: Pick<ChildStacks, "feedOf" | "findRemovalHold" | "summarize" | "tree">;
  readonly #createSummarizer: () => Pick<StatusSummarizer, "summarize">;
  #own: StackStatus;
  /**
   * The cached result of `#unmasked`: `status` is `own` with the stack's parent and children added.
   */
  #withFamily: { readonly own: StackStatus; readonly status: StackStatus } | undefined;
  /** The status that `clearInSyncForChildren` last produced. */
  #clearedForChildren: StackStatus | undefined;
  /** When the objects were last compared with Git. RFC 3339, or empty. */
  #lastComparedAt = "";
  #storedLabels: StackStatus["labels"];

  constructor(
    deps: Deps,
    children: Pick<ChildStacks, "feedOf" | "findRemovalHold" | "summarize" | "tree">,
    summarizer?: Pick<StatusSummarizer, "summarize">,
  ) {
    this.#createSummarizer = () => summarizer ?? new StatusSummarizer();
    this.#deps = deps;
    this.#children = children;
    this.#own = emptyStatus(deps.setup.config.name);
  }

  get current(): Masked<StackStatus> {
    return this.#deps.source.inputs.secrets.maskMessages(this.#unmasked);
  }

  get #unmasked(): StackStatus {
    return this.#withFamily?.own === this.#own ? this.#withFamily.status : this.#updateWithFamily();
  }

  /** The status of the stack's own objects, without its children. */
  get own(): Masked<StackStatus> {
    return this.#deps.source.inputs.secrets.maskMessages(this.#own);
  }

  /** Whether the tip's errors may only be those of an AppProject that a relative is about to widen. */
  get #isRejectionEarly(): boolean {
    return this.#deps.source.problems.length > 0 && this.#deps.holds.project.mayBeWidened;
  }

  get #problems(): StackStatus["problems"] {
    return this.#isRejectionEarly ? this.#own.problems : this.#deps.source.problems;
  }

  /**
   * Summarizes the children again if the stack is in sync. Only a pass can make it in sync again.
   * @returns whether it has stopped being in sync.
   */
  clearInSyncForChildren(): boolean {
    if (!this.#unmasked.inSync || this.#updateWithFamily().inSync) return false;
    this.#clearedForChildren = this.#unmasked;
    return true;
  }

  /** Whether `clearInSyncForChildren` produced the current status. It returns true only once. */
  takeClearedForChildren(): boolean {
    const isCleared = this.#clearedForChildren === this.#unmasked;
    this.#clearedForChildren = undefined;
    return isCleared;
  }

  #updateWithFamily(): StackStatus {
    const { setup, state } = this.#deps;
    const own = this.#own;
    const actions = state.current
      ? parseActions(state.current.content.actions)
      : (this.#withFamily?.status ?? own).actions;
    const additions = { ...(actions && { actions }), ...this.#findLabels() };
    const withActions = Object.keys(additions).length === 0 ? own : { ...own, ...additions };
    const { parent } = setup.config;
    const summary = this.#children.summarize(setup.config);
    const { lastChange } = this.#deps.source.changes;
    const statusWithParent =
      parent === undefined
        ? withActions
        : {
            ...withActions,
            parent: parent.name,
            ...(parent.environment && { environment: environmentKeyOf(setup.config) }),
            ...(lastChange && { lastChange }),
          };
    const statusWithChildren =
      summary === undefined ? statusWithParent : withChildren(statusWithParent, summary);
    const status =
      parent?.isRemoved === true
        ? withRemoval(statusWithChildren, parent.file, this.#children.findRemovalHold(setup.config))
        : statusWithChildren;
    const previous = this.#withFamily?.status;
    this.#withFamily = {
      own,
      status: status === own ? own : reuseIfEqual(previous ?? own, status),
    };
    return this.#withFamily.status;
  }

  #findLabels(): Labelled {
    const { commonMetadata, name, parent } = this.#deps.setup.config;
    if (parent === undefined) return limitLabels(commonMetadata?.labels ?? {});
    const { declarations } = this.#children.feedOf(parent.name).record;
    const declaration = findChild(declarations, name);
    if (declaration === undefined) return limitLabels(this.#storedLabels ?? {});
    // Unlike a Stack document, an object of Flux or Argo CD may have secrets in its settings.
    if (declaration.object !== undefined) return limitLabels(declaration.labels ?? {});
    return limitLabels({ ...commonMetadata?.labels, ...declaration.labels });
  }

  /** Restores a stored status, so that each condition keeps its start time. */
  restore(status: StackStatus): void {
    const {
      rollout: _,
      children: __,
      parent: ___,
      removed: ____,
      lastChange: _____,
      labels,
      ...storedFields
    } = status;
    this.#storedLabels = labels;
    const { setup, state } = this.#deps;
    this.#lastComparedAt =
      status.notEnforcing?.lastSeenAt ?? lastWriteTimeOf(state.current?.live, setup.rules.manager);
    // `refusals` is the public name for API errors, and `problems` for validation errors.
    this.#own = withVerdict({ ...storedFields, writes: 0, refusals: [], problems: [] }, false);
  }

  /** Judges and masks the values of the drift that was restored. */
  maskDrift(): void {
    const { secrets } = this.#deps.source.inputs;
    const { rule } = this.#deps.disclosure;
    const drift = this.#own.drift.map((each) => withholdInEntry(secrets.maskEntry(each), rule));
    this.#own = reuseIfEqual(this.#own, { ...this.#own, drift });
    this.#deps.edits.maskRestored();
  }

  /** Clears `inSync` while there is no complete plan. The objects keep their last known state. */
  markUnknown(details: Partial<StackStatus> = {}): void {
    const { rollout: _, reconciling: __, approval, suspended, ...lastKnown } = this.#own;
    const { holds, rollouts, state } = this.#deps;
    const keepsSuspension =
      suspended !== undefined && (suspended.manual !== true || holds.has("approval"));
    const lastKnownWithPins = this.#withPins({
      ...lastKnown,
      ...(keepsSuspension && { suspended }),
      ...(keepsSuspension && approval && { approval }),
    });
    const next = withVerdict(rollouts.withChanges({ ...lastKnownWithPins, ...details }), false);
    this.#own = reuseIfEqual(
      this.#own,
      state.current === undefined
        ? next
        : withHotfixes(withSuspension(next, holds.suspension), this.#deps.hotfixes.status),
    );
  }

  /**
   * Like `markUnknown`, for when the cluster cannot be compared with Git at all. The status shows
   * when they were last compared.
   */
  markNotEnforcing(details: Partial<StackStatus> = {}): void {
    const notEnforcing = { lastSeenAt: this.#lastComparedAt };
    this.markUnknown(this.#own.revision === "" ? details : { ...details, notEnforcing });
    this.#updateWithFamily();
  }

  /** Shows at once that the state cannot be written, or can again, because that may follow a pass's verdict. */
  showStateRefusal(refusal: ClusterError | undefined): void {
    const { errors, queue } = this.#deps;
    if (refusal === undefined) errors.clear("state");
    else if (!errors.set("state", refusal)) return;
    const refusals = [...errors.list(), ...this.#own.refusals.filter(({ id }) => id !== "")];
    this.markUnknown({ refusals, ...(refusal === undefined && { reconciling: true }) });
    queue.requestPass();
  }

  /** Shows why the stack has no revision. */
  markWithoutRevision(): void {
    const { errors, source } = this.#deps;
    this.markNotEnforcing({
      tip: source.tip,
      problems: this.#problems,
      lints: source.warnings,
      refusals: errors.list(),
      ...(this.#isRejectionEarly && { reconciling: true }),
    });
  }

  summarize(
    snapshot: Snapshot,
    execution: Execution & Pick<PassSummaryInput, "created">,
    isPreview: boolean,
  ): Omit<PassSummary, "status"> {
    const { cache, disclosure, errors, planning, readers, rollouts, setup, source } = this.#deps;
    const { plan } = execution;
    const nowMs = setup.ports.clock.now();
    this.#lastComparedAt = timeText(nowMs);
    const cacheErrors = cache.findErrors();
    const staleWarnings = cache.kinds.findStaleWatchWarnings();
    const orphanWarnings = cache.kinds.findUnseenOrphanWarnings(snapshot);
    const summarizer = setup.workingSet.call(this.#createSummarizer, this);
    const { status: summarized, ...summary } = summarizer.summarize({
      ...execution,
      isPreview,
      staleState: snapshot.staleState,
      // A preview shows what would be done, not what was reverted earlier.
      previous: isPreview ? { ...this.#own, drift: [] } : this.#own,
      secrets: source.inputs.secrets,
      disclosure,
      tip: source.tip,
      problems: this.#problems,
      warnings: [
        ...(source.active?.warnings ?? []),
        ...planning.overrideWarnings,
        ...explainListForbidden(snapshot.listForbidden.keys()),
        ...source.warnings,
        ...this.#helmWarnings,
        ...this.#configWarnings,
        ...staleWarnings,
        ...orphanWarnings,
        ...this.#findRightsWarnings(snapshot),
        ...this.#outputWarnings,
      ],
      leftOut: source.active?.skippedInputs ?? [],
      suspension: this.#suspension(isPreview),
      refusals: [...errors.list(), ...cacheErrors],
      pullRequest: readers.pullRequests.pullRequestState.pullRequest,
      declined: this.#declined,
      fights: describeFights(planning.history.fights, {
        unenforced: findUnenforcedFights(plan),
        rules: setup.rules.fights,
        nowMs,
        timeText,
      }),
      cycles: plan.cycles,
      writes: this.#own.writes + execution.writes,
      now: this.#lastComparedAt,
    });
    const withHistory = isPreview ? summarized : this.#withHistory(summarized, summary);
    const status = this.#withOtherSyncConditions(withHistory, snapshot);
    const refusals = status.refusals.map((each) =>
      markServiceAccountDenial(each, setup.config.serviceAccount),
    );
    const { promotion, ...changeField } = isPreview ? {} : this.#describeOutputs(status, snapshot);
    const rollout = this.#assessOwnRollout(status, orphanWarnings.length > 0);
    const isFullyObserved =
      staleWarnings.length + cacheErrors.length === 0 &&
      !planning.hasSlowObjects &&
      !plan.active.some(({ isDriftUnknown }) => isDriftUnknown);
    const next = {
      ...status,
      refusals,
      ...changeField,
      ...this.#describeProgress(rollout, isFullyObserved, plan.active.some(hasJustDroppedChange)),
      ...this.#otherAgent,
      ...(source.movedCommits.length > 0 && { movedCommits: source.movedCommits }),
      ...suspensionInGit(snapshot),
      ...source.target.status,
      ...this.#failureFields,
      ...(promotion && !isOutdatedHold(promotion, { ...status, rollout }) && { promotion }),
    };
    const hasCompleteLists = staleWarnings.length + orphanWarnings.length === 0;
    const isVerified = status.inSync && hasCompleteLists && this.#isUpToDate(plan.revision);
    this.#own = reuseIfEqual(this.#own, withVerdict(rollouts.withChanges(next), isVerified));
    this.#updateWithFamily();
    return summary;
  }

  /** Extends the log of edits by a pass, and lists its reverted edits after the present drift. */
  #withHistory(status: StackStatus, pass: Omit<PassSummary, "status">): StackStatus {
    const { disclosure, edits } = this.#deps;
    edits.record(pass);
    const history = describeDriftWithHistory(edits.log, status.drift);
    return { ...status, ...history, drift: disclosure.keeper.withoutEndedIds(history.drift) };
  }

  get #declined(): NonNullable<StackStatus["declined"]> {
    const { edits, setup } = this.#deps;
    return describeDeclined(edits.log.proposals, { ...setup.proposalRules, timeText });
  }

  /** A failed list may hide orphans. Like known ones, they delay a promotion but not dependents. */
  #assessOwnRollout(status: StackStatus, mayHaveUnseenOrphans: boolean): StackVerdict["rollout"] {
    if (this.#deps.holds.upgrade.holdsRollout(status)) return "incomplete";
    const { rollout } = assess(status);
    return rollout === "complete" && mayHaveUnseenOrphans ? "pruning" : rollout;
  }

  /** The fields that only a running agent knows. */
  #describeOutputs({ objects }: StackStatus, { rollouts }: Snapshot): Partial<StackStatus> {
    const lastOwnChange = findLastOwnChange(
      this.#deps,
      this.#own.lastOwnChange,
      this.#children.tree,
    );
    const { cleared } = this.#deps.dependencies;
    const { rules, workingSet } = this.#deps.setup;
    return {
      ...(cleared && { cleared }),
      ...countPods(objects, rollouts, rules.versionPaths, workingSet),
      ...this.#deps.readers.promoter?.statusFields,
      ...this.#deps.readers.versionPromoter?.statusFields,
      ...(lastOwnChange && { lastOwnChange }),
    };
  }

  /** Whether nothing newer than this revision may be waiting, and no object had a slow request. */
  #isUpToDate(revision: string): boolean {
    const { planning, source } = this.#deps;
    return (
      source.isNewest(revision) && this.#heldDeclarationCount === 0 && !planning.hasSlowObjects
    );
  }

  get #heldDeclarationCount(): number {
    return this.#deps.holds.declarations.hold?.changes.length ?? 0;
  }

  /** Adds the other reasons to be out of sync: unmet health checks, hot-fixes, manual repairs. */
  #withOtherSyncConditions(summarized: StackStatus, snapshot: Snapshot): StackStatus {
    const { healthChecks, hotfixes, rollouts, setup, source } = this.#deps;
    const checks = snapshot.isRollback === true ? [] : describeChecks(rollouts.records[0]);
    const hasChildren = declaresChildren(setup.config);
    const isNeedless = snapshot.isRollback && isNeedlessRollback(rollouts.records, hasChildren);
    const status = withHotfixes(
      {
        ...describeStalls(summarized, rollouts.records, hasChildren),
        ...(isNeedless && { needlessRollback: true }),
        ...(checks.length > 0 && { checks }),
        ...withApproval(
          summarized,
          setup.config,
          this.#heldDeclarationCount,
          () => source.contentKey ?? "",
        ),
        ...(healthChecks.unmet.length > 0 && { healthChecks: healthChecks.unmet }),
      },
      hotfixes.status,
    );
    return rollouts.withManualRepairs(
      this.#withUndoneWarning(status, snapshot),
      this.#own,
      snapshot,
    );
  }

  #withUndoneWarning(status: StackStatus, { isRollback }: Snapshot): StackStatus {
    const { holds, rollouts } = this.#deps;
    const isDue = holds.approval.isNeeded && isRollback !== true && !status.inSync;
    const what = isDue ? warnOfUndoneRollout(rollouts.records) : "";
    return what === ""
      ? status
      : { ...status, lints: [{ where: "approval", what }, ...status.lints] };
  }

  /**
   * Sets the fields that show what pins the stack to an earlier revision, such as `rollback`.
   * Until a revision has been chosen, they keep their restored values.
   */
  #withPins(status: StackStatus): StackStatus {
    const { status: pinFields } = this.#deps.source.target;
    const { rollback: _, window: __, ...otherFields } = status;
    return pinFields === undefined ? status : { ...otherFields, ...pinFields };
  }

  /**
   * The warning about a rejected configuration file. Only top-level stacks show it, so that a typo
   * does not rewrite the status of thousands of children.
   */
  get #configWarnings(): StackStatus["lints"] {
    const { registry, setup, source } = this.#deps;
    const { config, workingSet } = setup;
    const manifests = source.active?.desired.manifests;
    return [
      ...(registry.isConfigRejected && config.parent === undefined ? [CONFIG_REJECTED] : []),
      ...(manifests ? workingSet.call(warnAboutChecks, manifests, config) : []),
    ];
  }

  #findRightsWarnings({ listFailed, listForbidden }: Snapshot): StackStatus["lints"] {
    const { cache, state } = this.#deps;
    const unlisted = warnOfUnlisted(state.current?.content, [listFailed, listForbidden]);
    return [...cache.findWarnings(), ...unlisted];
  }

  get #outputWarnings(): StackStatus["lints"] {
    const { created, disclosure, errors } = this.#deps;
    return [...errors.listWarnings(), ...disclosure.keeper.warnings, ...created.warnings];
  }

  get #failureFields(): Pick<StackStatus, "onFailure" | "revertPullRequest"> {
    return this.#deps.readers.failures?.status ?? {};
  }

  get #helmWarnings(): StackStatus["lints"] {
    return this.#deps.readers.helmRecords?.warnings ?? [];
  }

  get #otherAgent(): Pick<StackStatus, "otherAgent"> {
    const { status } = this.#deps.planning.otherAgent;
    return status === undefined ? {} : { otherAgent: status };
  }

  /**
   * The suspension to report. A stack that awaits a manual sync counts as suspended, except in a
   * preview, which shows what the sync would do.
   */
  #suspension(isPreview: boolean): StackStatus["suspended"] {
    const { holds, planning, setup } = this.#deps;
    const isObserving = setup.config.mode === "observe" || planning.otherAgent.status !== undefined;
    const isShown = setup.config.apply.manual === true || !isObserving;
    const awaitsManualSync = holds.has("approval") && isShown && !isPreview;
    return holds.suspension ?? (awaitsManualSync ? manualSuspension(setup.config) : undefined);
  }

  #describeProgress(
    rollout: StackVerdict["rollout"],
    isFullyObserved: boolean,
    isProvisional: boolean,
  ): Pick<StackStatus, "rollout" | "reconciling" | "chart" | "unpinned" | "helmRevision"> {
    const { source } = this.#deps;
    const { helm } = source.inputs.activeOptions;
    const chart = source.chart.describe(helm.chart);
    const unpinned = source.chart.describeUnpinned(helm.unpinned);
    const { release } = source.inputs;
    const fields = {
      ...(chart && { chart }),
      ...(unpinned.length > 0 && { unpinned }),
      ...(release && { helmRevision: release.revision }),
    };
    const { freshness, kind } = source.target;
    const isUndecided = freshness === "deciding" || isProvisional || this.#isRejectionEarly;
    if (isUndecided) return { ...fields, reconciling: true };
    // A new chart version needs no commit, so report the rollout as incomplete until it is applied.
    // Dependent stacks must wait for it.
    const isPending = [chart, ...unpinned].some((each) => each?.pending !== undefined);
    if (kind !== "pinned" && (isPending || source.chart.isUnresolved)) {
      return { ...fields, rollout: "incomplete" };
    }
    return isFullyObserved || rollout === "incomplete" ? { ...fields, rollout } : fields;
  }
}

function suspensionInGit({
  rules: { suspendedInGit },
}: Snapshot): Pick<StackStatus, "suspendedInGit"> {
  return suspendedInGit === undefined ? {} : { suspendedInGit };
}

function timeText(epochMs: number): string {
  return new Date(epochMs).toISOString();
}
