import { objectKey } from "../../../model/object/object-id.ts";
import { type Queried, withoutQueries } from "../../context/plan-context.ts";
import { findCapacityDeadlock, findContentionRecheckMs } from "../../prune/contention.ts";
import type { Orphan } from "../../prune/dependents.ts";
import { findCycleMembers, type PruneInputs } from "../../prune/inputs.ts";
import { causesOutage } from "../../webhooks/repair.ts";
import { holdWith, needs, PASS } from "../rule.ts";
import type { PruneCheck, PruneHold, PruneSubject } from "./subject.ts";

/**
 * Holds a prune while the orphan's successor cannot serve traffic yet, or an unfinished rollout may
 * use the orphan. Orphans in a dependency cycle are deleted together, so if one is held, all are.
 */
export function checkRollouts({ orphan, inputs, context }: PruneSubject): PruneCheck {
  // A webhook or APIService that is down may stop rollouts from completing. So it is pruned without
  // waiting for any rollout, even one that uses another orphan in the same dependency cycle.
  if (causesOutage(orphan.object, context)) return PASS;
  const results = findCycleMembers(orphan.key, inputs).map((each) => findRolloutHold(each, inputs));
  const queries = results.flatMap((each) => each.queries);
  const hold = results.find(({ value }) => value !== undefined)?.value;
  if (hold === undefined) return needs(queries);
  return holdWith(hold, findContentionRecheckMs(orphan.object, context) ?? "event", queries);
}

function findRolloutHold(orphan: Orphan, inputs: PruneInputs): Queried<PruneHold | undefined> {
  const successor = inputs.findSuccessor(orphan);
  const rollout =
    successor.value === undefined ? inputs.findUsingRollout(orphan) : withoutQueries(undefined);
  const queries = [...successor.queries, ...rollout.queries];
  const awaitedPlan = successor.value ?? rollout.value;
  if (awaitedPlan === undefined) return { value: undefined, queries };
  const id = objectKey(awaitedPlan.ref.id);
  const code = successor.value === undefined ? "UsedByRollout" : "UnreadySuccessor";
  const deadlock = findCapacityDeadlock(awaitedPlan, orphan.object, inputs.context);
  return {
    value:
      deadlock === undefined
        ? { why: { code, object: id }, after: [id] }
        : { why: { code: "Held", detail: deadlock.message }, deadlock },
    queries,
  };
}
