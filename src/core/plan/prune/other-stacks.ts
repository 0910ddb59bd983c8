import type { Memos } from "../../model/base/memoize.ts";
import { isBuiltInKind, workloadFamilyOf } from "../../model/object/kind-family.ts";
import { idOf } from "../../model/object/live-object.ts";
import { type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { indexAssociations } from "../../rollout/graph/associations/association-index.ts";
import { findEdges } from "../../rollout/graph/edges.ts";
import { graphObjectOf, indexObjects } from "../../rollout/graph/model/object-set.ts";
import { describeOrigin } from "../../rollout/graph/model/origin.ts";
import { assessHealth } from "../../rollout/health/health.ts";
import type { Message } from "../../rollout/messages/message.ts";
import { mayRunOlderSpec } from "../../rollout/pods/revisions.ts";
import type { RolloutStatus } from "../../rollout/rollout-status.ts";
import { isOrderOnly } from "../context/live-edges.ts";
import type { PlanContext } from "../context/plan-context.ts";
import { belongsToStack, type OtherStack } from "../model/snapshot.ts";
import type { Orphan } from "./dependents.ts";
import { USED_BY_PODS } from "./pod-use.ts";

/** A live object of another stack that uses an orphan, or may use it. */
export interface OtherStackUse {
  readonly target: ObjectKey;
  readonly by: ObjectKey;
  readonly stack: string;
  /** What the orphan waits for. */
  readonly why: Message;
}

/**
 * The objects of other stacks that use the orphans, according to those stacks' last passes. One
 * commit may remove an object from this stack and the reference to it from another stack. The
 * object stays in use until the other stack has rolled out that change.
 */
export function findOtherStackUses(
  { snapshot, states }: PlanContext,
  orphans: ReadonlyMap<ObjectKey, Orphan>,
): readonly OtherStackUse[] {
  return snapshot.otherStacks.all().flatMap((otherStack) => {
    const live = [...(otherStack.rollouts ?? [])].filter(
      ([key, { object }]) =>
        belongsToStack(object, otherStack) && !orphans.has(key) && !states.has(key),
    );
    if (live.length === 0) return [];
    const rollouts = live.map(([, rollout]) => rollout);
    const referenceUses = findReferenceUses(otherStack, rollouts, orphans);
    const referencePairs = new Set(referenceUses.map(pairKey));
    const rolloutUses = findRolloutUses(otherStack, rollouts, orphans, snapshot.memos);
    return [...referenceUses, ...rolloutUses.filter((each) => !referencePairs.has(pairKey(each)))];
  });
}

function pairKey({ target, by }: OtherStackUse): string {
  return `${target}\n${by}`;
}

function findReferenceUses(
  { name, associations }: OtherStack,
  rollouts: readonly RolloutStatus[],
  orphans: ReadonlyMap<ObjectKey, Orphan>,
): readonly OtherStackUse[] {
  const live = rollouts.map(({ object }) => graphObjectOf(object));
  const orphanObjects = [...orphans.values()].map(({ object }) => graphObjectOf(object));
  const { edges } = findEdges(
    indexObjects([...live, ...orphanObjects]),
    indexAssociations(associations),
  );
  return edges.flatMap((edge): OtherStackUse[] => {
    const [target, dependent] = [objectKey(edge.target), objectKey(edge.dependent)];
    const isUse = orphans.has(target) && !orphans.has(dependent);
    if (!isUse || edge.informational || isOrderOnly(edge)) return [];
    const facts = { object: dependent, stack: name, name: describeOrigin(edge.origin) };
    return [{ target, by: dependent, stack: name, why: { code: "DependentInStack", ...facts } }];
  });
}

function findRolloutUses(
  { name }: OtherStack,
  rollouts: readonly RolloutStatus[],
  orphans: ReadonlyMap<ObjectKey, Orphan>,
  memos: Memos,
): readonly OtherStackUse[] {
  const podUsableOrphans = [...orphans].filter(
    ([, { ref }]) => ref.id.group === "" && USED_BY_PODS.has(ref.id.kind),
  );
  if (podUsableOrphans.length === 0) return [];
  const unfinishedRollouts = rollouts.filter((each) => memos.call(mayStillRunOldPods, each));
  return unfinishedRollouts.flatMap(({ object }) => {
    const id = idOf(object);
    const by = objectKey(id);
    const why = { code: "UsedByStackRollout", object: by, stack: name } as const;
    return podUsableOrphans
      .filter(([, { ref }]) => ref.id.namespace === id.namespace)
      .map(([target]) => ({ target, by, stack: name, why }));
  });
}

function mayStillRunOldPods(rollout: RolloutStatus): boolean {
  const { object } = rollout;
  const runsPods = workloadFamilyOf(object) !== undefined || !isBuiltInKind(object);
  return runsPods && assessHealth(rollout).kind !== "ok" && mayRunOlderSpec(rollout);
}
