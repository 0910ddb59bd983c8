import { setOrDelete } from "../../model/base/collections.ts";
import { isJsonEqual, objectAt } from "../../model/object/json.ts";
import { type ObjectId, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { indexAssociations } from "../../rollout/graph/associations/association-index.ts";
import { isPausedByStrategy } from "../../rollout/health/workloads.ts";
import { digestContent } from "../../rollout/restart/content.ts";
import {
  type ConfigSource,
  decideMarks,
  type MarkDecision,
} from "../../rollout/restart/decision.ts";
import {
  ABSENT,
  formatMarks,
  hasBaseline,
  type RestartMarks,
  readMarks,
  withoutBaselines,
} from "../../rollout/restart/marks.ts";
import { findDeferredUntil, rateLimitRules } from "../../rollout/restart/rate-limit.ts";
import type { SourceReads } from "../../rollout/restart/reads.ts";
import {
  podTemplatePathOf,
  restartAnnotationOf,
  restartSettingOf,
} from "../../rollout/restart/rules.ts";
import { configSourceId } from "../../rollout/restart/source-view.ts";
import {
  configReferenceFieldsOf,
  findConfigSources,
  findOperatorSources,
} from "../../rollout/restart/sources.ts";
import { type PlanContext, type Queried, withoutQueries } from "../context/plan-context.ts";
import { type DesiredObject, withRestartMarks } from "../desired/desired-object.ts";
import {
  equalsLastApplied,
  type LastApplied,
  needsApply,
  type ObjectState,
  type RestartState,
} from "../desired/object-state.ts";
import type { RecordedSources } from "../model/snapshot.ts";
import { isHeldAfterUpgrade } from "../policy/upgrade.ts";
import { phaseOfRollout } from "../result/phase.ts";
import { observeReads } from "./pods.ts";
import { findLoss, type ObservedSource, observeConfigSource } from "./sources.ts";

/**
 * Adds the restart state to a workload, and the restart marks: labels and annotations that record
 * the content of its sources (Secrets and ConfigMaps). In the last applied state, the marks
 * describe the content that the pods started with. In the desired object, they switch to the new
 * content when the wait for further changes is over, or at once if Git changes the workload anyway.
 */
export function withRestartState(item: ObjectState, context: PlanContext): Queried<ObjectState> {
  const { manifest, live } = item;
  const { memos, rules } = context.snapshot;
  const { associations, manager, renamedFrom, restarts } = rules;
  const podTemplatePath = podTemplatePathOf(manifest.id, restarts);
  const associationIndex = memos.call(indexAssociations, associations);
  const canHaveSources =
    podTemplatePath !== undefined ||
    configReferenceFieldsOf(manifest.id, associationIndex).length > 0;
  if (!canHaveSources || item.mode.mode === "off") return withoutQueries(item);
  const templatePath = podTemplatePath ?? [];
  const liveMarks = live && readMarks(live, { managers: [manager, ...renamedFrom], templatePath });
  const consumer = {
    item,
    marks: chooseHistoryOrLiveMarks(item.history.recordedSources, liveMarks),
  };
  const podSources =
    podTemplatePath === undefined
      ? []
      : memos.call(findConfigSources, manifest.body, podTemplatePath, restarts);
  const observedSources = podSources.map((used) => observeConfigSource(used, consumer, context));
  const operatorSources = memos
    .call(findOperatorSources, manifest, associationIndex)
    .map((used) => observeConfigSource(used, consumer, context));
  const labelOnly = operatorSources.map(({ current }) => current);
  if (
    observedSources.length + labelOnly.length === 0 &&
    (liveMarks === undefined || isUnmarked(liveMarks))
  ) {
    return withoutQueries(item);
  }
  const inputs = { item, templatePath, liveMarks, observedSources, labelOnly };
  const { sources, sourceReads } = withPodReads(inputs, context);
  const decided = decideRestart({ ...inputs, observedSources: sources }, context);
  const lost = observedSources.flatMap((each) => findLoss(each, consumer, context));
  const lostSources = lost.length === 0 ? undefined : lost;
  return {
    value: { ...decided, restart: { ...decided.restart, sourceReads, lostSources } },
    queries: [...observedSources, ...operatorSources].flatMap(({ queries }) => queries),
  };
}

/** The sources with what the pods have read from them, and the record of that for the history. */
function withPodReads(
  inputs: RestartInputs,
  context: PlanContext,
): Pick<RestartState, "sourceReads"> & { readonly sources: readonly ObservedSource[] } {
  const consumer = { item: inputs.item, marks: findBaselineMarks(inputs, context) };
  const sourceReads = new Map<string, SourceReads>();
  const sources = inputs.observedSources.map((each) => {
    const { source: current, reads } = observeReads(each.current, consumer, context);
    setOrDelete(sourceReads, current.slot, reads);
    return { ...each, current, predicted: withStalePods(each.predicted, current, context) };
  });
  return { sources, sourceReads: sourceReads.size === 0 ? undefined : sourceReads };
}

/** A write that leaves the keys of a workload as they are changes nothing about its pods. */
function withStalePods(
  predicted: ConfigSource | undefined,
  current: ConfigSource,
  { snapshot }: PlanContext,
): ConfigSource | undefined {
  const keys = snapshot.sources?.keys;
  if (predicted?.state.kind !== "present" || current.state.kind !== "present" || !keys) {
    return predicted;
  }
  const isSame = digestContent(predicted.state, keys) === digestContent(current.state, keys);
  return isSame ? { ...current, state: predicted.state } : predicted;
}

function isUnmarked({ bySlot, uids }: RestartMarks): boolean {
  return bySlot.size === 0 && uids.size === 0;
}

interface RestartInputs {
  readonly item: ObjectState;
  readonly templatePath: readonly string[];
  /** The marks on the live workload; `undefined` if it is absent. */
  readonly liveMarks: RestartMarks | undefined;
  readonly observedSources: readonly ObservedSource[];
  /**
   * Sources whose changes an operator handles. The object only gets a label with each source's uid, and
   * Lockstep restarts nothing.
   */
  readonly labelOnly: readonly ConfigSource[];
}

/** A workload that an upgrade of the agent holds is restarted with the manifest that it runs. */
function decideRestart(inputs: RestartInputs, context: PlanContext): ObjectState {
  const decided = withRestartDecision(inputs, context);
  const { item } = inputs;
  const { changedSources, isRestartOnly } = decided.restart;
  const isHeld = !isRestartOnly && isHeldAfterUpgrade(item.key, context.snapshot);
  if (!isHeld || changedSources.length === 0 || item.lastApplied.kind !== "known") return decided;
  const running = { ...item, wanted: item.lastApplied.desired };
  const kept = withRestartDecision({ ...inputs, item: running }, context);
  return kept.restart.isDue ? kept : { ...decided, restart: { ...kept.restart, isRestartOnly } };
}

function withRestartDecision(inputs: RestartInputs, context: PlanContext): ObjectState {
  const { item, templatePath, liveMarks } = inputs;
  const timing = findTiming(inputs, context);
  const { ifNotRestarted, ifRestarted } = timing.markDecision;
  const reportedDecision = decideReportedSources(inputs, timing, context);
  const recordedSources = findMarksForHistory(reportedDecision.ifNotRestarted, liveMarks);
  const missedSources = listMissedSources(item, reportedDecision);
  if (canStayUnmarked(inputs, timing)) {
    return { ...item, restart: { ...item.restart, recordedSources, missedSources } };
  }
  const markOptions = { template: templatePath, digest: context.snapshot.digest };
  const marks = timing.isDue ? ifRestarted : ifNotRestarted;
  const wanted = withRestartMarks(item.wanted, marks, markOptions);
  const lastApplied = markLastApplied(item.lastApplied, liveMarks ?? ifNotRestarted, markOptions);
  const withMarksToRecord = markLastApplied(item.lastApplied, ifNotRestarted, markOptions);
  return {
    ...item,
    wanted,
    lastApplied,
    isPending:
      item.jobOutcome === undefined &&
      needsApply(wanted, { ...item, lastApplied: withMarksToRecord }),
    restart: {
      ...describeTiming(inputs, timing, context),
      changedSources: keysOf(item, reportedDecision.changed),
      lastAppliedWithMarks: findMarksToWrite(lastApplied, withMarksToRecord),
      recordedSources,
      missedSources,
    },
  };
}

function listMissedSources(
  item: ObjectState,
  { missed }: MarkDecision,
): RestartState["missedSources"] {
  return missed.map((source) => ({
    id: idOf(item, source),
    hasLostLabel: source.state.kind === "present" && source.state.hasLostLabel === true,
  }));
}

/**
 * Whether the marks can stay in memory until the workload or a source changes. Adding them alone would
 * be a needless write, unless a user has opted in. A chart opts in by a random value in its pod metadata.
 */
function canStayUnmarked(inputs: RestartInputs, { isRestartOnly, markDecision }: Timing): boolean {
  const { item, liveMarks, observedSources } = inputs;
  const isByChart = restartSettingOf(item.manifest) !== restartAnnotationOf(item.manifest.body);
  return (
    liveMarks !== undefined &&
    isUnmarked(liveMarks) &&
    (isByChart || markDecision.ifNotRestarted.uids.size === 0) &&
    isRestartOnly &&
    markDecision.changed.length === 0 &&
    !isSourceBeingWritten(observedSources)
  );
}

/**
 * Finds the changed sources to report. An unenforced workload without a known last applied state
 * never restarts, but changes to its sources since they were first observed are still reported.
 */
function decideReportedSources(
  inputs: RestartInputs,
  { markDecision }: Timing,
  context: PlanContext,
): MarkDecision {
  const { item, observedSources } = inputs;
  if (item.lastApplied.kind === "known" || item.mode.mode === "enforce") return markDecision;
  const knownMarks = chooseHistoryOrLiveMarks(item.history.recordedSources, inputs.liveMarks);
  const sources = observedSources.map(({ current }) => current);
  return decideSourceMarks(inputs, sources, knownMarks, context);
}

interface Timing extends Pick<RestartState, "isRestartOnly" | keyof typeof NOT_DUE> {
  readonly markDecision: MarkDecision;
}

const NOT_DUE = {
  dueAtMs: undefined,
  isDue: false,
  waitsForRollout: false,
  deferredUntilMs: undefined,
} as const;

/**
 * Decides when the restart is due. If Git changes the workload too, it is due at once, with the content
 * that the sources will have after this pass. Otherwise it waits for further changes of the sources.
 */
function findTiming(inputs: RestartInputs, context: PlanContext): Timing {
  const { item, observedSources } = inputs;
  const isRestartOnly = isGitUnchanged(item);
  const sources = observedSources.map(({ current, predicted }) =>
    isRestartOnly ? current : (predicted ?? current),
  );
  const baseline = findBaselineMarks(inputs, context);
  const markDecision = decideSourceMarks(inputs, sources, baseline, context);
  const { isSinglePass = false, nowMs, rules } = context.snapshot;
  const notDue = { markDecision, isRestartOnly, ...NOT_DUE };
  if (markDecision.changed.length === 0) return notDue;
  const dueAtMs = (item.history.sourcesChangedAtMs ?? nowMs) + rules.restarts.windowMs;
  const isWaitOver = isSinglePass || nowMs >= dueAtMs;
  if (!isRestartOnly) return { ...notDue, dueAtMs, isDue: true };
  if (!isWaitOver || isSourceBeingWritten(observedSources)) return { ...notDue, dueAtMs };
  const changed = keysOf(item, markDecision.changed);
  const limit = { rules: rateLimitRules(rules.restarts, rules.fights), nowMs };
  const deferredUntilMs = markDecision.isFromCommit
    ? undefined
    : findDeferredUntil(item.history.restarts, changed, limit);
  if (deferredUntilMs !== undefined) {
    return { ...notDue, dueAtMs: deferredUntilMs, deferredUntilMs };
  }
  const waitsForRollout = mustWaitForRollout(item, context);
  return { ...notDue, isDue: !waitsForRollout, waitsForRollout };
}

/**
 * The marks to compare the sources with. A source without a baseline gets the content that it has before this
 * pass. So a first sync, or the first pass after an upgrade, restarts pods only for what it changes.
 */
function findBaselineMarks(inputs: RestartInputs, context: PlanContext): RestartMarks | undefined {
  const { item, observedSources } = inputs;
  const marks = findTrustedMarks(inputs);
  // Another tool deploys a workload that is only observed, and a take-over must not catch up for it.
  if (marks === undefined || item.mode.mode !== "enforce") return marks;
  const unrecorded = observedSources.flatMap(({ current }) =>
    hasBaseline(marks.bySlot.get(current.slot)) ? [] : current,
  );
  if (unrecorded.length === 0) return marks;
  const { bySlot } = decideSourceMarks(inputs, unrecorded, marks, context).ifNotRestarted;
  const added = [...bySlot].filter(([, mark]) => hasBaseline(mark));
  return { ...marks, bySlot: new Map([...marks.bySlot, ...added]) };
}

function findTrustedMarks({ item, liveMarks }: RestartInputs): RestartMarks | undefined {
  const { kind } = item.lastApplied;
  if (kind === "known") return chooseHistoryOrLiveMarks(item.history.recordedSources, liveMarks);
  return kind === "none" ? liveMarks && withoutBaselines(liveMarks) : liveMarks;
}

/**
 * Whether this pass writes a source. The restart then waits: reverted content must not cause a restart, and
 * changed content joins the same restart.
 */
function isSourceBeingWritten(sources: readonly ObservedSource[]): boolean {
  return sources.some(
    ({ predicted, isContentUnknown }) => isContentUnknown || predicted !== undefined,
  );
}

function describeTiming(
  inputs: RestartInputs,
  { markDecision, ...timing }: Timing,
  context: PlanContext,
): Omit<
  RestartState,
  "changedSources" | "lastAppliedWithMarks" | "recordedSources" | "missedSources"
> {
  const { item, observedSources } = inputs;
  return {
    changedLiveSources: markDecision.changed.flatMap((source) =>
      source.state.kind === "present" && source.state.isLive ? [idOf(item, source)] : [],
    ),
    missingSources:
      timing.isDue || isTemplateChanging(item, inputs.templatePath)
        ? findSourcesMarkedAbsent(inputs, context).map((source) => idOf(item, source))
        : [],
    predictedSources: timing.isRestartOnly ? findPredictedChanges(inputs, context) : [],
    ...timing,
    isFromCommit: markDecision.isFromCommit,
    waitsForConfigWrite:
      !timing.isRestartOnly && observedSources.some(({ isContentUnknown }) => isContentUnknown),
  };
}

/** The last applied state with its updated marks; `undefined` if they are unchanged. */
function findMarksToWrite(
  lastApplied: LastApplied,
  withMarksToRecord: LastApplied,
): DesiredObject | undefined {
  if (lastApplied.kind !== "known" || withMarksToRecord.kind !== "known") return undefined;
  return lastApplied.desired.hash === withMarksToRecord.desired.hash
    ? undefined
    : withMarksToRecord.desired;
}

function decideSourceMarks(
  { item, templatePath, labelOnly }: RestartInputs,
  sources: readonly ConfigSource[],
  knownMarks: RestartMarks | undefined,
  { snapshot }: PlanContext,
): MarkDecision {
  return decideMarks(sources, {
    liveMarks: knownMarks,
    labelOnly,
    keys: snapshot.sources?.keys,
    isTemplateChanging: isTemplateChanging(item, templatePath),
  });
}

/**
 * The sources that are recorded as absent. They may exist by now, because a list by label misses a
 * source that was created without the watch label.
 */
function findSourcesMarkedAbsent(
  { item, liveMarks, observedSources }: RestartInputs,
  { snapshot }: PlanContext,
): readonly ConfigSource[] {
  const { watch } = snapshot.rules.restarts;
  if (watch === "all" || watch === "off" || restartSettingOf(item.manifest) === "on") return [];
  return observedSources.flatMap(({ current }) => {
    const isMarkedAbsent = liveMarks?.bySlot.get(current.slot)?.baseline === ABSENT;
    const isUnlisted = current.state.kind === "absent" || current.state.kind === "unknown";
    return isMarkedAbsent && isUnlisted ? [current] : [];
  });
}

/** The sources that this pass changes, for a workload without a change of its own. */
function findPredictedChanges(inputs: RestartInputs, context: PlanContext): readonly ObjectKey[] {
  const predictions = inputs.observedSources.flatMap(({ predicted }) => predicted ?? []);
  if (predictions.length === 0) return [];
  const baseline = findBaselineMarks(inputs, context);
  return keysOf(inputs.item, decideSourceMarks(inputs, predictions, baseline, context).changed);
}

function keysOf(item: ObjectState, sources: readonly ConfigSource[]): readonly ObjectKey[] {
  return sources.map((source) => objectKey(idOf(item, source)));
}

function idOf({ manifest }: ObjectState, source: ConfigSource): ObjectId {
  return configSourceId(source, manifest.id.namespace);
}

function markLastApplied(
  lastApplied: LastApplied,
  marks: RestartMarks,
  markOptions: Parameters<typeof withRestartMarks>[2],
): LastApplied {
  return lastApplied.kind === "known"
    ? { ...lastApplied, desired: withRestartMarks(lastApplied.desired, marks, markOptions) }
    : lastApplied;
}

function isGitUnchanged({ lastApplied, live, wanted }: ObjectState): boolean {
  return live !== undefined && equalsLastApplied(lastApplied, wanted);
}

function isTemplateChanging(item: ObjectState, templatePath: readonly string[]): boolean {
  if (item.lastApplied.kind !== "known" || isGitUnchanged(item)) return false;
  const before = objectAt(item.lastApplied.desired.body, ...templatePath);
  return !isJsonEqual(before, objectAt(item.wanted.body, ...templatePath));
}

/**
 * Whether a restart waits for the current rollout (`duringRollout: wait`). It does not wait
 * for a stalled or recovering workload, which the new content may fix, or for one that waits for a user.
 */
function mustWaitForRollout(item: ObjectState, context: PlanContext): boolean {
  const { rollouts, rules } = context.snapshot;
  const rollout = rollouts.get(item.key);
  if (rules.restarts.duringRollout !== "wait" || rollout === undefined) return false;
  if (item.live === undefined || isPausedByStrategy(item.live)) return false;
  const { isRecovering, phase } = phaseOfRollout(item, rollout, context);
  return phase === "ApplyingChanges" && isRecovering !== true;
}

/**
 * Prefers the marks from the history, unless the live workload's marks have changed since the
 * history was recorded.
 */
function chooseHistoryOrLiveMarks(
  recordedSources: RecordedSources | undefined,
  liveMarks: RestartMarks | undefined,
): RestartMarks | undefined {
  if (recordedSources === undefined || liveMarks === undefined) return liveMarks;
  return recordedSources.liveMarksText === formatMarks(liveMarks)
    ? recordedSources.marks
    : liveMarks;
}

/** The marks to keep in the history; `undefined` if the workload carries them all. */
function findMarksForHistory(
  marks: RestartMarks,
  liveMarks: RestartMarks | undefined,
): RecordedSources | undefined {
  if (liveMarks === undefined) return undefined;
  const liveMarksText = formatMarks(liveMarks);
  return liveMarksText === formatMarks(marks) ? undefined : { liveMarksText, marks };
}
