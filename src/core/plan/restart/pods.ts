import { CONTROL_PREFIXES } from "../../model/base/control-keys.ts";
import { numberAt } from "../../model/object/json.ts";
import { ROLLING_KINDS } from "../../model/object/kind-family.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import { kindKey, objectKey } from "../../model/object/object-id.ts";
import { isPausedByStrategy } from "../../rollout/health/workloads.ts";
import { isGenerationObserved } from "../../rollout/observed-generation.ts";
import { findLivePods } from "../../rollout/pods/owned-pods.ts";
import type { ConfigSource } from "../../rollout/restart/decision.ts";
import { hasBaseline, type RestartMarks } from "../../rollout/restart/marks.ts";
import { isLeaving, listReaders, selectReadersOf } from "../../rollout/restart/readers.ts";
import { type SourceReads, updateReads } from "../../rollout/restart/reads.ts";
import { hasWatchLabel } from "../../rollout/restart/rules.ts";
import { configSourceId } from "../../rollout/restart/source-view.ts";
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
  const { digest, memos, rollouts, rules, sources } = context.snapshot;
  const { slot, state } = source;
  const { live, history, manifest } = item;
  const anyMark = marks?.bySlot.get(slot);
  const mark = hasBaseline(anyMark) ? anyMark : undefined;
  const before = mark && history.sourceReads?.get(slot);
  const rollout = ROLLING_KINDS.has(kindKey(manifest.id)) ? rollouts.get(item.key) : undefined;
  const isVisible = state.kind === "present" || (state.kind === "absent" && source.isOptional);
  const unseen = { source, reads: before };
  if (!isVisible || !live || !sources?.keys || !rollout || rollout.awaitsPodList) return unseen;
  const pods = findLivePods(rollout);
  if (!before && pods.length === 0 && numberAt(live, "spec", "replicas") !== 0) return unseen;
  const podReaders = pods.flatMap((pod) => memos.call(listReaders, pod, digest));
  const readers = selectReadersOf(source, live, podReaders);
  const object = state.kind === "present" ? state.object : undefined;
  const { manager } = rules;
  const isLabelled =
    state.kind !== "present" || state.hasLostLabel === true || hasWatchLabel(state.object, manager);
  const inputs = { object, slot, mark, readers, isLabelled, keys: sources.keys, manager, digest };
  const isRolling = !isPausedByStrategy(live) && !isLiveRolledOut(manifest.id, context);
  const isMakingPods = isRolling && isGenerationObserved(rollout);
  const reads = updateReads(before, { ...inputs, isMakingPods });
  if (mark === undefined) return { source, reads };
  const isDoomed = isContentReverted(source, item, context);
  const hasStalePods = readers
    .filter(({ pod }) => !isLeaving(pod, live, isRolling))
    .some(({ id }) => isDoomed || reads.readers.get(id) !== reads.content);
  const carried = pods.map((pod) => annotationOf(pod, `${CONTROL_PREFIXES.content}${slot}`));
  return { source: { ...source, hasStalePods, carried }, reads };
}

/** Whether this pass reverts the source's data. Having the present content then does not help a pod. */
function isContentReverted(
  source: ConfigSource,
  { ref }: ObjectState,
  context: PlanContext,
): boolean {
  const plan = context.decided.get(objectKey(configSourceId(source, ref.id.namespace)));
  if (plan?.step?.why !== "revert") return false;
  return plan.drifts.some(({ drift }) => /^\/(?:data|binaryData)(?:\/|$)/.test(drift.path));
}
