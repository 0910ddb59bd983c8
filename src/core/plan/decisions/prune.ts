import { isDeletionIgnored } from "../../catalogue/delivery/operators.ts";
import { isHookTask } from "../../manifests/hook-annotations.ts";
import { once } from "../../model/base/memoize.ts";
import { hasOperatorFinalizer } from "../../model/object/finalizers.ts";
import { type JsonObject, listAt } from "../../model/object/json.ts";
import { isTerminating, resourceVersionOf, uidOf } from "../../model/object/live-object.ts";
import { type ObjectKey, objectKey, parseObjectId } from "../../model/object/object-id.ts";
import { isActiveHook } from "../../rollout/hooks/task.ts";
import { because, type Message } from "../../rollout/messages/message.ts";
import { findFreshQueries } from "../context/endpoints.ts";
import { type PlanContext, requestQueries } from "../context/plan-context.ts";
import { isOverdue } from "../desired/hook-deadline.ts";
import type { OrphanPlan } from "../model/plan.ts";
import { findSkip } from "../model/skip.ts";
import { planClaims } from "../prune/closing.ts";
import type { OrphanCycle } from "../prune/cycles.ts";
import type { Orphan } from "../prune/dependents.ts";
import { buildPruneInputs, type PruneInputs } from "../prune/inputs.ts";
import { withJobResult } from "../prune/job-results.ts";
import { keepNeeded } from "../prune/kept-dependents.ts";
import { findOrphans, selectUnreadable } from "../prune/orphans.ts";
import { canHandOverSecret, findSecretSuccessor } from "../prune/secret-successors.ts";
import { findOrphanWaits } from "../prune/waits.ts";
import { OVERDUE_HOOK_RULES, PRUNE_RULES, SECRET_HANDOVER_RULES } from "../rules/prune/order.ts";
import { runRules } from "../rules/rule.ts";

/**
 * Plans the members that Git no longer has. They are deleted, dependents before their targets,
 * unless something protects or holds them.
 */
export function decidePrune(context: PlanContext): readonly OrphanPlan[] {
  const { value: found, queries } = findOrphans(context);
  const orphans = keepNeeded(found, context);
  requestQueries(context, queries);
  const plans = decideOrphans(orphans, new Set(), context);
  // If a prune waits for an orphan that pods still use, plan again without that orphan's ordering
  // edges. A PersistentVolumeClaim keeps its edges, because its deletion may need a storage driver
  // that is also an orphan.
  const inUseKeys = new Set(
    plans.flatMap(({ ref: { id }, user }) =>
      user === undefined || id.kind === "PersistentVolumeClaim" ? [] : objectKey(id),
    ),
  );
  const waitsForOrphanInUse = plans.some(
    ({ waits, step }) => (waits ?? step?.after)?.some((key) => inUseKeys.has(key)) === true,
  );
  return [
    ...(waitsForOrphanInUse ? decideOrphans(orphans, inUseKeys, context) : plans),
    ...holdUnreadable(context),
  ];
}

/** @param inUseKeys Orphans that pods use. Only their `structure:` edges hold other prunes. */
function decideOrphans(
  orphans: readonly Orphan[],
  inUseKeys: ReadonlySet<ObjectKey>,
  context: PlanContext,
): readonly OrphanPlan[] {
  // This builds graphs of the whole stack, so do it only if an orphan may be deleted. Kept orphans
  // such as PVCs may stay for years, and would otherwise cause that work in every pass.
  const getInputs = once(() => {
    const pruneInputs = buildPruneInputs(orphans, inUseKeys, context);
    requestQueries(context, pruneInputs.queries);
    return pruneInputs;
  });
  return orphans.map((orphan) => {
    const plan = decideKeptOrTerminating(orphan, context) ?? decideDelete(orphan, getInputs());
    const { value, queries } = withJobResult(plan, context);
    requestQueries(context, queries);
    return value;
  });
}

/** The plan of an orphan that is already terminating or is kept; `undefined` for any other. */
function decideKeptOrTerminating(orphan: Orphan, context: PlanContext): OrphanPlan | undefined {
  const { ref, object, keepReason } = orphan;
  const plan = { ref, blockingStacks: [], step: undefined, ...carryOverHistory(orphan, context) };
  if (isTerminating(object)) {
    return { ...plan, action: "prune", ...because(describeTerminating(object)), terminating: true };
  }
  if (keepReason === undefined) return undefined;
  const action = keepReason.keptAs === "held" ? "hold" : "keep";
  const hold = action === "hold" && because({ code: "Held", detail: keepReason.reason });
  const { profile } = context.snapshot.rules;
  return { ...plan, action, ...keepReason, ...hold, isActiveHook: isActiveHook(object, profile) };
}

function decideDelete(orphan: Orphan, inputs: PruneInputs): OrphanPlan {
  const { key, ref, object } = orphan;
  const plan = { ref, blockingStacks: [], ...carryOverHistory(orphan, inputs.context) };
  const { snapshot } = inputs.context;
  const isOverdueHook = isHookTask(object, snapshot.rules.profile) && isOverdue(object, snapshot);
  // Its pod may have started since the cache saw it.
  if (isOverdueHook) requestQueries(inputs.context, findFreshQueries(inputs.context, [ref]));
  const successor = findSecretSuccessor(orphan, snapshot);
  const usualRules = successor === undefined ? PRUNE_RULES : SECRET_HANDOVER_RULES;
  const rules = isOverdueHook ? OVERDUE_HOOK_RULES : usualRules;
  const { holds, untilMs } = runRules(rules, { orphan, inputs, context: inputs.context });
  const [hold] = holds;
  if (hold !== undefined) {
    return {
      ...plan,
      action: "hold",
      step: undefined,
      requeueAtMs: untilMs,
      ...hold,
      ...because(hold.why),
    };
  }
  const cycle = inputs.cyclicComponents.get(key);
  const after = cycle === undefined ? [] : findEarlierInCycle(key, cycle, inputs);
  const keepsSecret = successor !== undefined && canHandOverSecret(ref.id, successor);
  const notes = keepsSecret ? [`its Secret stays for ${successor}`] : explainCycles(orphan, inputs);
  return {
    ...plan,
    action: "prune",
    reason: ["removed from Git", ...notes].join("; "),
    // Only a preview prunes while the hooks are still due.
    ...(inputs.isUninstall && snapshot.deleteHooks?.stage === "due" && { startsDeleteHooks: true }),
    step: {
      ref,
      uid: uidOf(object),
      resourceVersion: resourceVersionOf(object),
      after,
      ...planClaims(orphan, inputs),
      ...((hasOperatorFinalizer(object) || isDeletionIgnored(ref.id)) && { isBackground: true }),
      ...(keepsSecret && { keepsDependents: true }),
    },
  };
}

function explainCycles({ key }: Orphan, inputs: PruneInputs): readonly string[] {
  const cycle = inputs.cyclicComponents.get(key);
  // An orphan may be pruned before its dependents, for example to break a cycle across stacks.
  const dependents = findOrphanWaits(key, inputs)?.waits ?? [];
  return [
    ...(cycle === undefined
      ? []
      : [`it is pruned with the rest of the dependency cycle ${cycle.text}`]),
    ...(dependents.length === 0
      ? []
      : [`it is pruned before ${dependents.join(", ")}, which wait for it`]),
  ];
}

/** The orphans to delete before `key`. A cycle is deleted one orphan at a time, sorted by key. */
function findEarlierInCycle(
  key: ObjectKey,
  { keys }: OrphanCycle,
  inputs: PruneInputs,
): readonly ObjectKey[] {
  return keys.slice(0, keys.indexOf(key)).filter((each) => {
    const object = inputs.orphans.get(each)?.object;
    return object !== undefined && !isTerminating(object);
  });
}

/** Copies the history that an orphan keeps, and requeues it when its skip ends. */
function carryOverHistory(
  { key, object }: Orphan,
  { snapshot }: PlanContext,
): Pick<OrphanPlan, "requeueAtMs" | "ownMode" | "unappliedMark" | "unproven"> {
  const { ownMode, unappliedMark } = snapshot.history.get(key) ?? {};
  return {
    ...(unappliedMark === undefined ? {} : { unappliedMark }),
    ...(ownMode === undefined ? {} : { ownMode }),
    ...(snapshot.unprovenOrphans?.has(key) === true && { unproven: true }),
    requeueAtMs: findSkip(object, snapshot.rules, snapshot.nowMs).skip?.endsAtMs,
  };
}

function describeTerminating(object: JsonObject): Message {
  const name = listAt(object, "metadata", "finalizers").map(String).join(", ");
  return name === "" ? { code: "Terminating" } : { code: "Finalizers", name };
}

/**
 * Holds the orphans that cannot be read. They may still exist, so they stay in the status and the
 * history.
 */
function holdUnreadable(context: PlanContext): readonly OrphanPlan[] {
  return [...context.select(selectUnreadable)].flatMap(([key, cause]): OrphanPlan[] => {
    const id = context.states.has(key) ? undefined : parseObjectId(key);
    if (id === undefined) return [];
    const ownMode = context.snapshot.history.get(key)?.ownMode;
    return [
      {
        // The API version is unknown, and only a step would need it.
        ref: { id, apiVersion: "" },
        action: "hold",
        ...because({ code: "OrphanUnreadable", quote: cause }),
        ...(ownMode === undefined ? {} : { ownMode }),
        blockingStacks: [],
        requeueAtMs: undefined,
        step: undefined,
      },
    ];
  });
}
