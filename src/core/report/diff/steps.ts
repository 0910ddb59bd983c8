import { findStronglyConnectedComponents } from "../../rollout/graph/order/components.ts";
import { STACK_PREFIX } from "../../state/status/rollout-record.ts";
import type { ObjectStatus, StackStatus } from "../../state/status/status-document.ts";
import { isSettled } from "../../state/status/status-predicates.ts";
import { findLastingHolds, type LastingHold } from "./lasting-holds.ts";

/** The order in which some plans, carried out together, write their objects. */
export interface PlanSteps {
  /** From 1, across all plans. `held` if no step ends the object's wait. */
  readonly stepOf: (object: ObjectStatus) => number | "held";
  /** Whether the steps write a blocker's target, so that the blocker only states their order. */
  readonly writes: (target: string) => boolean;
}

/** A change, or a stack, which stands for all of its changes. */
type Node = ObjectStatus | StackStatus;

/**
 * Puts each change one step after the last change that it waits for. Tiers cannot give this order,
 * because a rollback and a downgrade run against them.
 * @param knownHolds The lasting holds, if the caller knows of changes outside these plans.
 */
export function orderSteps(
  plans: readonly StackStatus[],
  knownHolds?: readonly LastingHold[],
): PlanSteps {
  const targets = indexTargets(plans);
  const holds = knownHolds ?? findLastingHolds(plans, (id) => targets.has(id));
  const heldKeys = new Set(holds.map(({ stack, id }) => `${stack} ${id}`));
  const held = new Set<Node>();
  const waits = new Map<Node, readonly Node[]>();
  for (const plan of plans) {
    const changes = plan.objects.filter(isChange);
    waits.set(plan, changes);
    for (const each of changes) {
      const { action, blockers, id } = each;
      const named = blockers.flatMap(({ to }) => (to === id ? [] : (targets.get(to) ?? [])));
      waits.set(each, [...named, ...findUnnamedWaits(each, changes)]);
      if (heldKeys.has(`${plan.name} ${id}`) || (action === "hold" && blockers.length === 0)) {
        held.add(each);
      }
    }
  }
  const steps = new Map<Node, number>();
  function isHeld(node: Node): boolean {
    if ("objects" in node) return node.objects.some((each) => held.has(each));
    // A rollback stops waiting for a dependent that is stuck.
    const awaited = node.blockers.filter(({ reason }) => reason !== "DependentFirst");
    return held.has(node) || awaited.some(({ to }) => held.has(targets.get(to) ?? node));
  }
  for (const members of findStronglyConnectedComponents(waits)) {
    const last = members
      .flatMap((each) => waits.get(each) ?? [])
      .reduce((max, each) => Math.max(max, steps.get(each) ?? 0), 0);
    for (const each of members) {
      if (isHeld(each)) held.add(each);
      else steps.set(each, "objects" in each ? last : last + 1);
    }
  }
  const written = new Set([...targets].flatMap(([id, node]) => (steps.has(node) ? id : [])));
  return {
    stepOf: (object) => (held.has(object) ? "held" : (steps.get(object) ?? 1)),
    writes: (target) => written.has(target),
  };
}

/** A preview plans only the stacks that a pull request changes, so any other object may still change. */
export function orderPreviewSteps(reviews: readonly { readonly plan?: StackStatus }[]): PlanSteps {
  const plans = reviews.flatMap(({ plan }) => plan ?? []);
  const holds = findLastingHolds(plans, () => true);
  return orderSteps(plans, holds);
}

function isChange({ action }: ObjectStatus): boolean {
  return action !== "keep" && action !== "skip";
}

/** What the plans change, by the id that a blocker has for it. */
function indexTargets(plans: readonly StackStatus[]): ReadonlyMap<string, Node> {
  return new Map(
    plans.flatMap((plan) => [
      ...(canRollOut(plan) ? [[STACK_PREFIX + plan.name, plan] as const] : []),
      ...plan.objects.filter(isChange).map((each): [string, Node] => [each.id, each]),
    ]),
  );
}

/** Whether carrying out its plan lets the stacks go on that have it in `dependsOn`. */
function canRollOut({ objects, problems, rollback, suspended, window }: StackStatus): boolean {
  const isSuspended = suspended !== undefined && suspended.manual !== true;
  if (isSuspended || (rollback ?? window) !== undefined || problems.length > 0) return false;
  return objects.every((each) =>
    isChange(each) ? each.mode !== "observe" : isSettled(each) || each.phase === "ApplyingChanges",
  );
}

/**
 * A status names only the first blockers of a hook, one dependent in a rollback, and no blocker for
 * the Secret or ConfigMap that causes a restart. The tiers bound what else these may wait for.
 */
function findUnnamedWaits(
  object: ObjectStatus,
  changes: readonly ObjectStatus[],
): readonly ObjectStatus[] {
  const { action, blockers, conditions, tier } = object;
  if (blockers.some(({ reason }) => reason === "DependentFirst")) {
    return changes.filter((each) => each.tier > tier && waitsForDependent(each));
  }
  if (blockers.length > 0 && conditions.some(({ type }) => type === "Hook")) {
    return changes.filter((each) => each.tier < tier);
  }
  return action === "restart"
    ? changes.filter((each) => each.tier < tier && /^(?:Secret|ConfigMap)\//.test(each.id))
    : [];
}

function waitsForDependent({ blockers }: ObjectStatus): boolean {
  return blockers.some(({ reason }) => reason === "DependentFirst" || reason === "VersionAhead");
}
