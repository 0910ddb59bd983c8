import { findStronglyConnectedComponents } from "../../rollout/graph/order/components.ts";
import type { StackStatus } from "../../state/status/status-document.ts";
import type { PlanSteps } from "./steps.ts";

/** The step of each orphan that a sync would delete, by id. A prune whose wait no step ends has none. */
export function orderPrunes(
  { objects, orphans, suspended }: StackStatus,
  { stepOf, writes }: PlanSteps,
): ReadonlyMap<string, number> {
  // An orphan without `writes` is already terminating, except that a suspended stack never lists them.
  const immediate = orphans.filter(
    (each) => each.action === "prune" && (each.writes ?? suspended) !== undefined,
  );
  const steps = new Map(immediate.map(({ id }) => [id, 1]));
  const changes = objects.filter(({ id, mode }) => writes(id) && mode !== "observe");
  // A hold names only its first cause, and any other rollout may use the orphan too.
  const lastRollout = changes
    .filter(({ conditions }) => conditions.every(({ type }) => type !== "Hook"))
    .reduce((max, each) => Math.max(max, Number(stepOf(each))), 0);
  const changeSteps = new Map(
    changes.map((each) => [each.id, Math.max(lastRollout, Number(stepOf(each)))]),
  );
  const waits = new Map(
    orphans.map(({ action, after = [], id }) => [id, action === "hold" ? after : []]),
  );
  for (const id of findStronglyConnectedComponents(waits).flat()) {
    const last = (waits.get(id) ?? []).reduce(
      (max, each) => Math.max(max, steps.get(each) ?? changeSteps.get(each) ?? Infinity),
      0,
    );
    if (last > 0 && last < Infinity) steps.set(id, last + 1);
  }
  return steps;
}
