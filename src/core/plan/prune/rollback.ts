import { mayHoldPassword } from "../../catalogue/security/secret-producers.ts";
import { retentionOf } from "../../manifests/hooks/retention.ts";
import { textAt } from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { isActiveHook } from "../../rollout/hooks/task.ts";
import type { PlanContext } from "../context/plan-context.ts";
import { findActiveTask } from "../hooks/cleanup.ts";
import { findLive, type Snapshot } from "../model/snapshot.ts";
import { holdsData } from "../policy/data-loss.ts";
import { findLiveDependents, type Orphan } from "./dependents.ts";
import { ENCLOSING_KINDS } from "./removal.ts";
import { findSecretSuccessor } from "./secret-successors.ts";

/**
 * Keeps the orphans that a rollback must not prune: data and possible passwords, running hooks
 * (which may be migrating data), all objects of a child that must stay, and whatever these need.
 */
export function keepRollbackData(
  orphans: readonly Orphan[],
  context: PlanContext,
): readonly Orphan[] {
  const { snapshot } = context;
  if (snapshot.isRollback !== true) return orphans;
  const holders = orphans.filter(({ object }) => holdsData(object, snapshot.rules));
  const runningHooks = orphans.filter((each) => isRunningHook(each, context));
  const keepReasons = new Map<ObjectKey, string>([
    ...holders.map(({ key }) => [key, "a rollback deletes nothing that may hold data"] as const),
    ...runningHooks.map(({ key }) => [key, "a rollback deletes no running hook"] as const),
  ]);
  const namespacesWithData = new Set(context.select(selectDataNamespace).values());
  const { keptDependent, predatesRollback } = snapshot.family?.removal ?? {};
  const holder =
    snapshot.family?.removal && holders.find(({ ref }) => !ENCLOSING_KINDS.has(kindKey(ref.id)));
  for (const { key, ref, object } of orphans) {
    if (keepReasons.has(key)) continue;
    if (keptDependent !== undefined) {
      keepReasons.set(key, `stack ${keptDependent} needs it, and a rollback keeps that`);
    } else if (predatesRollback === true) {
      keepReasons.set(key, "a rollback removes no child stack that had another name or parent");
    } else if (holder !== undefined) {
      keepReasons.set(key, `a rollback removes no child stack with data, such as ${holder.key}`);
    } else if (
      namespacesWithData.has(ref.id.namespace) &&
      mayBePassword({ ref, object }, snapshot)
    ) {
      keepReasons.set(key, "a rollback deletes no Secret that may have the password of data");
    }
  }
  const keptInGit = context.select(selectKeptByRollback);
  if (keepReasons.size + keptInGit.size > 0) {
    keepTargetsOfKeptObjects(keepReasons, orphans, context, [...keptInGit.keys()]);
  }
  // Replace any other keep reason, which would tell the user how to prune an object that the newest
  // commit still declares.
  return orphans.map((each) => {
    const reason = keepReasons.get(each.key);
    return reason === undefined ? each : { ...each, keepReason: { reason } };
  });
}

/**
 * A generated password exists only in its Secret, and may be read without any visible reference. So any
 * Secret may be a password. A producer whose Secret stays would only fight its successor.
 */
function mayBePassword(orphan: Pick<Orphan, "ref" | "object">, snapshot: Snapshot): boolean {
  return (
    mayHoldPassword(orphan.ref.id) &&
    findSecretSuccessor(orphan, snapshot) === undefined &&
    retentionOf(orphan.object, snapshot.rules.profile) !== "disposable"
  );
}

/**
 * Whether the orphan is a running hook. A hook whose pods cannot start does not count, because
 * deleting it interrupts nothing. For such a hook, `findActiveTask` returns queries or `undefined`.
 */
function isRunningHook({ key, object }: Orphan, context: PlanContext): boolean {
  return (
    isActiveHook(object, context.snapshot.rules.profile) &&
    findActiveTask(key, context)?.queries.length === 0
  );
}

function selectKeptByRollback(key: ObjectKey, { states }: PlanContext): true | undefined {
  return states.get(key)?.isKeptByRollback;
}

function selectDataNamespace(key: ObjectKey, { snapshot }: PlanContext): string | undefined {
  const live = snapshot.members.has(key) ? findLive(key, snapshot) : undefined;
  return live !== undefined && holdsData(live, snapshot.rules) ? idOf(live).namespace : undefined;
}

/**
 * Adds to `keepReasons` the orphans that kept objects depend on, directly or not. These orphans
 * would otherwise wait for ever for their dependents to go.
 */
function keepTargetsOfKeptObjects(
  keepReasons: Map<ObjectKey, string>,
  orphans: readonly Orphan[],
  context: PlanContext,
  keptInGit: readonly ObjectKey[],
): void {
  const orphansByKey = new Map(orphans.map((each) => [each.key, each]));
  const { byOrphan } = findLiveDependents(context, orphansByKey);
  const targetsByDependent = new Map(orphans.map((each) => [each.key, findGoverningService(each)]));
  for (const key of keptInGit) targetsByDependent.set(key, []);
  for (const [target, dependents] of byOrphan) {
    for (const { id } of dependents) targetsByDependent.get(objectKey(id))?.push(target);
  }
  const keptKeys = new Set([...keepReasons.keys(), ...keptInGit]);
  for (const key of keptKeys) {
    for (const target of targetsByDependent.get(key) ?? []) {
      keptKeys.add(target);
      if (!keepReasons.has(target)) {
        keepReasons.set(target, `${key} needs it, and a rollback keeps that`);
      }
    }
  }
}

/** The Service through which a StatefulSet's pods find each other. The graph has no edge to it. */
function findGoverningService({ ref: { id }, object }: Orphan): ObjectKey[] {
  const name = id.kind === "StatefulSet" ? textAt(object, "spec", "serviceName") : undefined;
  return name ? [objectKey({ group: "", kind: "Service", namespace: id.namespace, name })] : [];
}
