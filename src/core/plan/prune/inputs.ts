import { groupBy } from "../../base/group-by.ts";
import { once } from "../../base/memoize.ts";
import type { ObjectKey } from "../../object/object-id.ts";
import { answered, type Queried, type World } from "../context/world.ts";
import { findHookHold } from "../hooks/cleanup.ts";
import type { ObjectPlan, Question } from "../model/plan.ts";
import { findMissingConfirmation } from "../policy/confirmation.ts";
import { findKnotFirsts, findOrphanKnots } from "./cycles.ts";
import {
  findLiveDependents,
  type Orphan,
  waitForFinalizers,
  withoutOrderOf,
} from "./dependents.ts";
import { findUnreadySuccessor } from "./handover.ts";
import { findPruneBrake } from "./limit.ts";
import { findSiblingUse } from "./siblings.ts";
import { findSuccessors, withoutMoving } from "./successors.ts";
import { findHeldBehind, findUnsettled } from "./unsettled.ts";
import { findOrphanWaits, type Needs } from "./waits.ts";

/** What the prune rules need to know about all orphans, computed once for a plan. */
export interface PruneInputs extends Needs {
  /** Set if an order annotation of a live orphan is invalid, so that its targets are unknown. */
  readonly orderError: string | undefined;
  /** Reads without which `dependents` is provisional. */
  readonly queries: readonly Question[];
  /** A hook that has not completed. */
  readonly hook: string | undefined;
  readonly brake: string | undefined;
  /** The object in Git whose rollout may use the orphan. */
  readonly unsettled: (orphan: Orphan) => Queried<ObjectPlan | undefined>;
  /** The object in Git that replaces the orphan and cannot serve yet. */
  readonly unready: (orphan: Orphan) => Queried<ObjectPlan | undefined>;
  /** `findKnotFirsts`, at the first orphan that waits for somebody. */
  readonly firsts: () => ReadonlySet<ObjectKey>;
}

export function buildPruneInputs(
  orphans: readonly Orphan[],
  inUse: ReadonlySet<ObjectKey>,
  world: World,
): PruneInputs {
  const byKey = new Map(orphans.map((each) => [each.key, each]));
  const dependents = findLiveDependents(world, byKey);
  const going = orphans.filter(({ keep }) => keep === undefined);
  const { value: successors, queries } = findSuccessors(going, world);
  const waitsFor = waitForFinalizers(
    withoutMoving(withoutOrderOf(inUse, dependents.of), successors, world),
    going,
  );
  const waiting = once(() => findHeldBehind(world, byKey.keys()));
  const unsettled = once(() => findUnsettled(world, waiting()));
  const needs = {
    world,
    orphans: byKey,
    dependents: waitsFor,
    uses: groupBy(findSiblingUse(world, byKey), ({ target }) => target),
    knots: findOrphanKnots(new Map(going.map(({ key, ref }) => [key, ref.id])), waitsFor),
  };
  return {
    ...needs,
    firsts: once(() => {
      const waits = going.map(
        ({ key }) => [key, findOrphanWaits(key, needs)?.waits ?? []] as const,
      );
      return findKnotFirsts(new Map(waits), world.look.siblings);
    }),
    orderError: dependents.problem,
    queries,
    hook: findHookHold(world),
    unsettled: ({ key, object }) =>
      successors.has(key)
        ? findUnsettled(
            world,
            findHeldBehind(world, [...byKey.keys(), ...successors.values()]),
          )(object)
        : unsettled()(object),
    unready: (orphan) =>
      successors.has(orphan.key)
        ? answered(undefined)
        : findUnreadySuccessor(orphan, going, waiting(), world),
    // An orphan that waits for its own confirmation must not hold the others through the limit.
    brake: findPruneBrake(
      going.filter(({ object }) => findMissingConfirmation(object, world.look) === undefined),
      world.look,
    ),
  };
}

/** It and those that go together with it. */
export function findCycleMembers(
  key: ObjectKey,
  { knots, orphans }: PruneInputs,
): readonly Orphan[] {
  return (knots.get(key)?.keys ?? [key]).flatMap((each) => orphans.get(each) ?? []);
}
