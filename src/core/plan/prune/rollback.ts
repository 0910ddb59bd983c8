import { retentionOf } from "../../manifests/hooks/retention.ts";
import { isActiveHook } from "../../manifests/hooks/task.ts";
import { textAt } from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import type { PlanContext } from "../context/plan-context.ts";
import { findActiveTask } from "../hooks/cleanup.ts";
import { findLive } from "../model/snapshot.ts";
import { isSparedByRollback } from "../policy/rollback.ts";
import { findLiveDependents, type Orphan } from "./dependents.ts";
import { ENCLOSING_KINDS } from "./removal.ts";

/**
 * Keeps what a rollback must not prune: the orphans that hold data, those that they need, the whole
 * of a removed child that has data, and running hooks, which may be in the middle of a migration.
 */
export function keepRollbackData(
  orphans: readonly Orphan[],
  context: PlanContext,
): readonly Orphan[] {
  const { snapshot } = context;
  if (snapshot.isRollback !== true) return orphans;
  const holders = orphans.filter(({ object }) => isSparedByRollback(object, snapshot));
  const runningHooks = orphans.filter((each) => isRunningHook(each, context));
  const reasons = new Map<ObjectKey, string>([
    ...holders.map(({ key }) => [key, "a rollback deletes nothing that may hold data"] as const),
    ...runningHooks.map(({ key }) => [key, "a rollback deletes no running hook"] as const),
  ]);
  const namespaces = new Set(context.select(selectDataNamespace).values());
  const { keptDependent, predatesRollback } = snapshot.family?.removal ?? {};
  const childData =
    snapshot.family?.removal && holders.find(({ ref }) => !ENCLOSING_KINDS.has(kindKey(ref.id)));
  for (const { key, ref, object } of orphans) {
    if (reasons.has(key)) continue;
    // A generated password exists only in its Secret, and may be read without any visible reference. So any
    // Secret may be a password.
    const isPassword = kindKey(ref.id) === "Secret" && retentionOf(object) !== "disposable";
    if (keptDependent !== undefined) {
      reasons.set(key, `stack ${keptDependent} needs it, and a rollback keeps that`);
    } else if (predatesRollback === true) {
      reasons.set(key, "a rollback removes no child stack that came from another parent");
    } else if (childData !== undefined) {
      reasons.set(key, `a rollback removes no child stack with data, such as ${childData.key}`);
    } else if (isPassword && namespaces.has(ref.id.namespace)) {
      reasons.set(key, "a rollback deletes no Secret that may have the password of data");
    }
  }
  const kept = context.select(selectKept);
  if (reasons.size + kept.size > 0) addNeeded(reasons, orphans, context, [...kept.keys()]);
  // The rollback's reason replaces any other. Another reason would tell the user how to prune the object,
  // although the newest commit still declares it.
  return orphans.map((each) => {
    const reason = reasons.get(each.key);
    return reason === undefined ? each : { ...each, keepReason: { reason } };
  });
}

/**
 * False for a hook whose pods cannot start, or seem so and await a fresh read. Deleting that interrupts nothing,
 * so it is left to the prune rules.
 */
function isRunningHook({ key, object }: Orphan, context: PlanContext): boolean {
  return isActiveHook(object) && findActiveTask(key, context)?.queries.length === 0;
}

function selectKept(key: ObjectKey, { states }: PlanContext): true | undefined {
  return states.get(key)?.isKeptByRollback;
}

function selectDataNamespace(key: ObjectKey, { snapshot }: PlanContext): string | undefined {
  const live = snapshot.members.has(key) ? findLive(key, snapshot) : undefined;
  const isData =
    live !== undefined && isSparedByRollback(live, { rules: snapshot.rules, isRollback: true });
  return isData ? idOf(live).namespace : undefined;
}

/**
 * Adds to `reasons` the orphans that the kept objects depend on. Their prunes would otherwise wait for ever.
 */
function addNeeded(
  reasons: Map<ObjectKey, string>,
  orphans: readonly Orphan[],
  context: PlanContext,
  keptInGit: readonly ObjectKey[],
): void {
  const { byOrphan } = findLiveDependents(
    context,
    new Map(orphans.map((each) => [each.key, each])),
  );
  const targets = new Map(orphans.map((each) => [each.key, findGoverningService(each)]));
  for (const key of keptInGit) targets.set(key, []);
  for (const [target, dependents] of byOrphan) {
    for (const { id } of dependents) targets.get(objectKey(id))?.push(target);
  }
  const needing = new Set([...reasons.keys(), ...keptInGit]);
  for (const key of needing) {
    for (const target of targets.get(key) ?? []) {
      needing.add(target);
      if (!reasons.has(target)) reasons.set(target, `${key} needs it, and a rollback keeps that`);
    }
  }
}

/** The pods of a StatefulSet find each other through this Service, although no edge leads to it. */
function findGoverningService({ ref: { id }, object }: Orphan): ObjectKey[] {
  const name = id.kind === "StatefulSet" ? textAt(object, "spec", "serviceName") : undefined;
  return name ? [objectKey({ group: "", kind: "Service", namespace: id.namespace, name })] : [];
}
