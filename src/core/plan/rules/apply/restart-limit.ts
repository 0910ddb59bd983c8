import { compareText } from "../../../model/base/text.ts";
import { type ObjectKey, objectKey } from "../../../model/object/object-id.ts";
import type { DesiredState } from "../../../revisions/desired-state.ts";
import { isPausedByStrategy } from "../../../rollout/health/workloads.ts";
import { readMarks } from "../../../rollout/restart/marks.ts";
import { podTemplatePathOf, type RestartRules } from "../../../rollout/restart/rules.ts";
import { configSourceId } from "../../../rollout/restart/source-view.ts";
import { findConfigSources } from "../../../rollout/restart/sources.ts";
import type { Blocker } from "../../../rollout/verdict.ts";
import type { Phase } from "../../../state/status/status-document.ts";
import { isLiveRolledOut } from "../../context/endpoints.ts";
import { type PlanContext } from "../../context/plan-context.ts";
import type { ObjectState } from "../../desired/object-state.ts";
import type { ObjectPlan } from "../../model/plan.ts";
import { phaseOfRollout } from "../../result/phase.ts";
import { PASS } from "../rule.ts";
import {
  type ApplyCheck,
  blockSelf,
  blockWith,
  type GateSubject,
  isRestartOnlyWrite,
} from "./subject.ts";

/** The `origin` of a blocker that names a stalled workload. */
const ORIGIN = "limit:secrets.rollAtOnce";

/**
 * Holds a restart while `secrets.rollAtOnce` workloads are already restarting. A stalled workload
 * counts only if it shares a changed Secret or ConfigMap, so bad content does not spread. A
 * workload whose own rollout is unfinished never waits, because the new content may fix it.
 *
 * The hold names other workloads only if they have all stalled. Otherwise the plan, the status and
 * the Events of every waiting workload would change with each restart.
 */
export function checkRestartLimit(subject: GateSubject): ApplyCheck {
  const { item, context } = subject;
  if (!isRestartOnlyWrite(subject) || !isLiveRolledOut(item.manifest.id, context)) return PASS;
  const { rollAtOnce } = context.snapshot.rules.restarts;
  const want = `at most ${rollAtOnce} restarting at a time`;
  const stalled = findRelatedStalls(item, context);
  if (stalled.length >= rollAtOnce) {
    const blockers = stalled.slice(0, rollAtOnce).map(
      ({ manifest }): Blocker => ({
        to: manifest.id,
        gate: "rolled-out",
        origin: ORIGIN,
        reason: "RollingOut",
        want,
        have: "it is also restarting",
      }),
    );
    return blockWith(blockers, "event");
  }
  const mustWait =
    isBehindWaitingWorkload(item, stalled, context) ||
    countRestarts(item, stalled, context) >= rollAtOnce;
  return mustWait ? blockSelf(item, { reason: "RestartLimit", want, have: "" }) : PASS;
}

/** The stalled restarts that count against the workload, in key order. */
function findRelatedStalls(item: ObjectState, context: PlanContext): readonly ObjectState[] {
  return context
    .computeOncePerPlan(findStalledRestarts)
    .flatMap((key) => context.states.get(key) ?? [])
    .filter((other) => other.key !== item.key && sharesChangedSource(other, item, context));
}

/**
 * Whether an earlier workload waits for restarts that all count against this one too. That gives the
 * same answer as `countRestarts`, but does not read what changes with each restart. So only the first
 * workload that waits is planned again.
 */
function isBehindWaitingWorkload(
  item: ObjectState,
  stalled: readonly ObjectState[],
  context: PlanContext,
): boolean {
  const { desired, memos, rules } = context.snapshot;
  const predecessors = memos.call(mapPredecessors, desired, rules.restarts);
  for (let key = predecessors.get(item.key); key !== undefined; key = predecessors.get(key)) {
    const isWaiting = context.decided.get(key)?.blockers.some(isRestartLimit) === true;
    const other = isWaiting ? context.states.get(key) : undefined;
    if (other && findRelatedStalls(other, context).every((each) => stalled.includes(each))) {
      return true;
    }
  }
  return false;
}

function isRestartLimit({ reason }: Blocker): boolean {
  return reason === "RestartLimit";
}

/** For each workload, the one that is planned before it. */
function mapPredecessors(
  { manifests, graph: { tiers } }: DesiredState,
  rules: RestartRules,
): ReadonlyMap<ObjectKey, ObjectKey | undefined> {
  const keys = manifests
    .flatMap(({ id }) => (podTemplatePathOf(id, rules) === undefined ? [] : objectKey(id)))
    .toSorted((a, b) => (tiers.get(a) ?? 0) - (tiers.get(b) ?? 0) || compareText(a, b));
  return new Map(keys.map((key, index) => [key, keys[index - 1]]));
}

/** The other workloads that restart in this plan, are still restarting, or are among `stalled`. */
function countRestarts(
  item: ObjectState,
  stalled: readonly ObjectState[],
  context: PlanContext,
): number {
  return new Set([
    ...context.findPlans(hasRestartStep).map(({ ref }) => objectKey(ref.id)),
    ...context.computeOncePerPlan(findProgressingRestarts).filter((key) => key !== item.key),
    ...stalled.map(({ key }) => key),
  ]).size;
}

function hasRestartStep({ step }: ObjectPlan): boolean {
  return step?.why === "restart";
}

function findStalledRestarts(context: PlanContext): readonly ObjectKey[] {
  return findRestartRollouts(context, (phase) => phase === "Stalled");
}

function findProgressingRestarts(context: PlanContext): readonly ObjectKey[] {
  return findRestartRollouts(context, (phase) => phase !== "Stalled");
}

/**
 * Selects the restarted workloads that are not ready. `context.select` does not run this again when
 * only time passes. That is safe here, because time alone cannot start a rollout.
 */
function selectUnreadyAfterRestart(key: ObjectKey, context: PlanContext): true | undefined {
  const phase = phaseAfterRestart(key, context);
  return phase === undefined || phase === "Ready" ? undefined : true;
}

/**
 * The workloads that were restarted and have not rolled out. One whose strategy waits for a user,
 * such as a paused Deployment, does not count.
 */
function findRestartRollouts(
  context: PlanContext,
  isWanted: (phase: Phase) => boolean,
): readonly ObjectKey[] {
  return [...context.select(selectUnreadyAfterRestart).keys()].filter((key) => {
    const phase = phaseAfterRestart(key, context);
    return phase !== undefined && phase !== "Ready" && isWanted(phase);
  });
}

function phaseAfterRestart(key: ObjectKey, context: PlanContext): Phase | undefined {
  const item = context.states.get(key);
  if (item === undefined) return undefined;
  const { manager, renamedFrom, restarts } = context.snapshot.rules;
  const { live, manifest } = item;
  const templatePath = podTemplatePathOf(manifest.id, restarts);
  const rollout = context.snapshot.rollouts.get(key);
  if (templatePath === undefined || live === undefined || rollout === undefined) return undefined;
  const { bySlot } = readMarks(live, { managers: [manager, ...renamedFrom], templatePath });
  // A restart puts a digest (`content`) on the pod template.
  const wasRestarted = [...bySlot.values()].some(({ content }) => content !== undefined);
  return wasRestarted && !isPausedByStrategy(live)
    ? phaseOfRollout(item, rollout, context).phase
    : undefined;
}

function sharesChangedSource(
  otherWorkload: ObjectState,
  item: ObjectState,
  { snapshot }: PlanContext,
): boolean {
  const templatePath = podTemplatePathOf(otherWorkload.manifest.id, snapshot.rules.restarts) ?? [];
  const { namespace } = otherWorkload.manifest.id;
  const sourceKeys = snapshot.memos
    .call(findConfigSources, otherWorkload.manifest.body, templatePath, snapshot.rules.restarts)
    .map((source): ObjectKey => objectKey(configSourceId(source, namespace)));
  return sourceKeys.some((key) => item.restart.changedSources.includes(key));
}
