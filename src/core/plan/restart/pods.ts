import { isOwnPath } from "../../drift/ownership/field-owners.ts";
import { metadataPath } from "../../drift/ownership/fields/path.ts";
import { CONTROL_KEYS, CONTROL_PREFIXES } from "../../model/base/control-keys.ts";
import { type JsonObject, numberAt } from "../../model/object/json.ts";
import { ROLLING_KINDS } from "../../model/object/kind-family.ts";
import { annotationOf, isTerminating } from "../../model/object/live-object.ts";
import { kindKey, objectKey } from "../../model/object/object-id.ts";
import { isPausedByStrategy } from "../../rollout/health/workloads.ts";
import { isGenerationObserved } from "../../rollout/observed-generation.ts";
import { findLivePods } from "../../rollout/pods/owned-pods.ts";
import { digestContent, isOtherContent } from "../../rollout/restart/content.ts";
import type { ConfigSource } from "../../rollout/restart/decision.ts";
import { hasBaseline, type RestartMarks } from "../../rollout/restart/marks.ts";
import { listReaders, listReplacedPods, selectReadersOf } from "../../rollout/restart/readers.ts";
import { type ReadsInputs, type SourceReads, updateReads } from "../../rollout/restart/reads.ts";
import { hasWatchLabel } from "../../rollout/restart/rules.ts";
import { type ContentDigester, configSourceId } from "../../rollout/restart/source-view.ts";
import { isLiveRolledOut } from "../context/endpoints.ts";
import type { PlanContext } from "../context/plan-context.ts";
import type { ObjectState } from "../desired/object-state.ts";

/**
 * Adds to a source what the workload's pods have read from it. While the source or the pods cannot
 * be seen, the earlier record is kept, and the workload's mark decides alone.
 */
export function observeReads(
  source: ConfigSource,
  { item, marks }: { readonly item: ObjectState; readonly marks: RestartMarks | undefined },
  context: PlanContext,
): { readonly source: ConfigSource; readonly reads: SourceReads | undefined } {
  const { digest, memos, rules, sources } = context.snapshot;
  const { slot, state } = source;
  // What happens while another tool deploys the workload is no reason to restart it at a take-over.
  if (item.mode.mode !== "enforce" && item.lastApplied.kind === "none") {
    return { source, reads: undefined };
  }
  const { mark, before, isTracked } = recall(source, item, marks);
  const workload = observeWorkload(item, before !== undefined, context);
  const isVisible = state.kind === "present" || (state.kind === "absent" && source.isOptional);
  if (!isVisible || !workload || !sources?.keys) return { source, reads: before };
  const { live, pods, isMakingPods } = workload;
  const readers = selectReadersOf(
    source,
    live,
    pods.flatMap((pod) => memos.call(listReaders, pod, digest)),
  );
  const { manager } = rules;
  const inputs = { mark, readers, isMakingPods, keys: sources.keys, manager, digest };
  const reads = updateReads(before, { ...inputs, ...describeSource(source, manager) });
  if (!isTracked || workload.isScaledToZero) return { source, reads };
  const isReverted = mark !== undefined && isContentReverted(source, item, context);
  const wanted = isReverted ? digestCommitted(source, sources.keys) : reads.content;
  const stalePods = readers
    .filter(({ id }) => reads.readers.get(id) !== wanted)
    .map(({ pod }) => pod);
  // The value of the other pods may return, as when a bad Secret is reverted. They then keep running.
  const carried = stalePods.map((pod) => annotationOf(pod, `${CONTROL_PREFIXES.content}${slot}`));
  // The pods with another value have had their restart, even if their controller never gets to them.
  const wasRestarted =
    state.kind === "present" && mark && !isOtherContent(state, mark.baseline, sources.keys);
  const hasStalePods = stalePods.some(
    (pod, index) =>
      !(wasRestarted && carried[index] !== mark.content) && !workload.leavingPods.has(pod),
  );
  return { source: { ...source, hasStalePods, carried, isReverted }, reads };
}

/** The baseline and the record that count. A source that is only reported has a record, but no baseline. */
function recall(
  { slot, state }: ConfigSource,
  { history, live }: ObjectState,
  marks: RestartMarks | undefined,
): Pick<ReadsInputs, "mark"> & { before: SourceReads | undefined; isTracked: boolean } {
  // What the pods of a deleted workload have read says nothing about those of its successor.
  const record = live && history.sourceReads?.get(slot);
  if (state.kind === "present" && state.isOnlyReported) {
    return { mark: undefined, before: record, isTracked: true };
  }
  const mark = marks?.bySlot.get(slot);
  if (hasBaseline(mark)) return { mark, before: record, isTracked: true };
  const isUnseen = state.kind === "unknown" || state.kind === "absent";
  return { mark: undefined, before: isUnseen ? record : undefined, isTracked: false };
}

interface ObservedWorkload extends Pick<ReadsInputs, "isMakingPods"> {
  readonly live: JsonObject;
  readonly pods: readonly JsonObject[];
  /** They are deleted, or a rollout is replacing them. */
  readonly leavingPods: ReadonlySet<JsonObject>;
  /** A change of its template then replaces no pod. */
  readonly isScaledToZero: boolean;
}

/** `undefined` if its pods are not known. Until a pod has been seen, an empty list may only be late. */
function observeWorkload(
  { key, live, ref }: ObjectState,
  hasRecord: boolean,
  context: PlanContext,
): ObservedWorkload | undefined {
  const rollout = ROLLING_KINDS.has(kindKey(ref.id))
    ? context.snapshot.rollouts.get(key)
    : undefined;
  if (!live || !rollout || rollout.awaitsPodList) return undefined;
  const pods = findLivePods(rollout);
  const isScaledToZero = pods.length === 0 && numberAt(live, "spec", "replicas") === 0;
  if (pods.length === 0 && !hasRecord && !isScaledToZero) return undefined;
  const isRolling = !isPausedByStrategy(live) && !isLiveRolledOut(ref.id, context);
  const isMakingPods = isRolling && isGenerationObserved(rollout);
  const replaced = isRolling ? listReplacedPods(rollout) : [];
  const leavingPods = new Set([...pods.filter(isTerminating), ...replaced]);
  return { live, pods, leavingPods, isMakingPods, isScaledToZero };
}

const LABEL_PATH = metadataPath("labels", CONTROL_KEYS.watchedBy);

function describeSource(
  { state }: ConfigSource,
  manager: string,
): Pick<ReadsInputs, "source" | "isLabelled"> {
  if (state.kind !== "present") return { source: undefined, isLabelled: true };
  const { object, hasLostLabel = false } = state;
  // A label from Git is restored if it is lost, so it goes only on purpose.
  const isByHand = hasWatchLabel(object, manager) && !isOwnPath(object, LABEL_PATH, manager);
  return { source: state, isLabelled: hasLostLabel || isByHand };
}

/** `undefined` for a source that is opted in, whose content after a revert is not known. */
function digestCommitted({ state }: ConfigSource, keys: ContentDigester): string | undefined {
  if (state.kind !== "present" || state.committed === undefined) return undefined;
  return digestContent({ ...state, object: state.committed }, keys);
}

/** Whether this pass reverts the source's data. Having the present content then does not help a pod. */
function isContentReverted(
  source: ConfigSource,
  { ref }: ObjectState,
  context: PlanContext,
): boolean {
  const plan = context.decided.get(objectKey(configSourceId(source, ref.id.namespace)));
  if (plan?.step?.why !== "revert" || context.snapshot.isSuspended === true) return false;
  return plan.drifts.some(({ drift }) => /^\/(?:data|binaryData)(?:\/|$)/.test(drift.path));
}
