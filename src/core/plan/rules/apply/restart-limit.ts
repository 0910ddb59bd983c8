import { compareText } from "../../../model/base/text.ts";
import { type ObjectKey, objectKey } from "../../../model/object/object-id.ts";
import { isPausedByStrategy } from "../../../rollout/health/workloads.ts";
import { readMarks } from "../../../rollout/restart/marks.ts";
import { podTemplatePathOf } from "../../../rollout/restart/rules.ts";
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
import { type ApplyCheck, blockWith, type GateSubject, isRestartOnlyWrite } from "./subject.ts";

/** The `origin` of this rule's blockers. */
const ORIGIN = "limit:secrets.rollAtOnce";

/**
 * Holds a restart while `secrets.rollAtOnce` workloads are already restarting. A stalled workload
 * counts only if it shares a changed Secret or ConfigMap, so bad content does not spread. A
 * workload whose own rollout is unfinished never waits, because the new content may fix it.
 */
export function checkRestartLimit(subject: GateSubject): ApplyCheck {
  const { item, context } = subject;
  if (!isRestartOnlyWrite(subject) || !isLiveRolledOut(item.manifest.id, context)) return PASS;
  const { rollAtOnce } = context.snapshot.rules.restarts;
  const restarting = context.findPlans(hasRestartStep).map(({ ref }) => objectKey(ref.id));
  const competingWorkloads = [...new Set([...restarting, ...findCompetingRollouts(item, context)])]
    .toSorted(compareText)
    .flatMap((key) => context.states.get(key) ?? []);
  if (competingWorkloads.length < rollAtOnce) return PASS;
  const blockers = competingWorkloads.slice(0, rollAtOnce).map(
    ({ manifest }): Blocker => ({
      to: manifest.id,
      gate: "rolled-out",
      origin: ORIGIN,
      reason: "RollingOut",
      want: `at most ${rollAtOnce} restarting at a time`,
      have: "it is also restarting",
    }),
  );
  return blockWith(blockers, "event");
}

function hasRestartStep({ step }: ObjectPlan): boolean {
  return step?.why === "restart";
}

/**
 * The other workloads whose unfinished restarts count against `rollAtOnce`: at most that many, in
 * key order.
 */
function findCompetingRollouts(item: ObjectState, context: PlanContext): readonly ObjectKey[] {
  const found: ObjectKey[] = [];
  for (const [key, state] of context.computeOncePerPlan(findRestartRollouts)) {
    if (found.length >= context.snapshot.rules.restarts.rollAtOnce) break;
    const workload = context.states.get(key);
    if (workload === undefined || key === item.key) continue;
    if (state === "progressing" || sharesChangedSource(workload, item, context)) found.push(key);
  }
  return found;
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
): ReadonlyMap<ObjectKey, "progressing" | "stalled"> {
  return new Map(
    [...context.select(selectUnreadyAfterRestart).keys()].flatMap((key) => {
      const phase = phaseAfterRestart(key, context);
      if (phase === undefined || phase === "Ready") return [];
      return [[key, phase === "Stalled" ? "stalled" : "progressing"] as const];
    }),
  );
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
