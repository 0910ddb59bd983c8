import { isBuiltInKind } from "../../model/object/kind-family.ts";
import { objectKey } from "../../model/object/object-id.ts";
import { declaredVersion } from "../../rollout/graph/declared-version.ts";
import type { PlanContext } from "../context/plan-context.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { asLeftUnchanged, changeIdOf, changeOf, KEPT } from "../desired/rollback.ts";
import type { ObjectPlan } from "../model/plan.ts";
import type { ObjectHistory, Snapshot } from "../model/snapshot.ts";
import { describeDowngrade, findDatabaseDowngrade, mayBeDowngrade } from "../policy/downgrade.ts";

type DropCause = Omit<NonNullable<ObjectHistory["droppedChange"]>, "id">;

/**
 * Plans an object. If that shows that the rollback has to give up its change, plans again without the
 * change. The history records why, so that from the next pass on, dependents no longer wait for it.
 */
export function decideWithRollbackProtection(
  item: ObjectState,
  context: PlanContext,
  decide: (item: ObjectState) => ObjectPlan,
): ObjectPlan {
  const plan = decide(item);
  if (context.snapshot.isRollback !== true) return withoutDroppedChange(plan);
  if (!item.isPending || item.live === undefined || item.mode.mode !== "enforce") return plan;
  const cause = findRejection(item, plan, context.snapshot) ?? findKeptPartner(item, plan, context);
  if (cause === undefined) return plan;
  const unchangedPlan = decide(asLeftUnchanged(item, cause.reason));
  const droppedChange = { ...cause, id: changeIdOf(item) };
  const nextHistory = { ...unchangedPlan.nextHistory, droppedChange };
  return { ...unchangedPlan, waitsForNextPass: true, nextHistory };
}

/** Lets a later rollback to the same commit try the change again. */
function withoutDroppedChange(plan: ObjectPlan): ObjectPlan {
  if (plan.nextHistory.droppedChange === undefined) return plan;
  const { droppedChange: _, ...nextHistory } = plan.nextHistory;
  return { ...plan, nextHistory };
}

/** Any other rejection stays an error, such as that of a Deployment's earlier image. */
function findRejection(
  item: ObjectState,
  { error }: ObjectPlan,
  snapshot: Snapshot,
): DropCause | undefined {
  if (error?.code === "immutable" && item.isProtectedInRollback === true) {
    return {
      reason: "an immutable field differs, and a rollback recreates nothing that may hold data",
    };
  }
  if (error?.code !== "invalid" && error?.code !== "immutable") return undefined;
  const change = changeOf(item);
  if (item.isProtectedInRollback !== true && isBuiltInKind(change.live)) return undefined;
  const [before = null, after = null] = [change.applied ?? change.live, change.wanted].map((each) =>
    declaredVersion(each, snapshot.rules.versionPaths),
  );
  const step = findDatabaseDowngrade(change) ?? { before, after };
  const reason = `its downgrade ${describeDowngrade(step)} was refused: ${error.message}`;
  return mayBeDowngrade(step) ? { reason, isRefusedDowngrade: true } : undefined;
}

/**
 * Finds a kept object without which this one cannot go back: a dependent that needs its version, the
 * workload behind a Service, or the database in which it has its data.
 */
function findKeptPartner(
  item: ObjectState,
  { blockers }: ObjectPlan,
  { decided, edgesFrom, states }: PlanContext,
): DropCause | undefined {
  const awaited = blockers
    .filter(({ reason }) => reason === "VersionAhead" || reason === "NoReadyPods")
    .flatMap(({ to }) => states.get(objectKey(to)) ?? []);
  const databases = (downgradesDatabase(item) ? (edgesFrom.get(item.key) ?? []) : [])
    .filter(({ gate }) => gate.kind === "lockstep")
    .flatMap(({ target }) => states.get(objectKey(target)) ?? [])
    .filter(downgradesDatabase);
  const partner = [...awaited, ...databases].find(
    (each) => (decided.get(each.key) ?? each).mode.mark === KEPT.mark,
  );
  return partner && { reason: `it has to match ${partner.key}, which stays too` };
}

function downgradesDatabase(item: ObjectState): boolean {
  return findDatabaseDowngrade(changeOf(item)) !== undefined;
}
