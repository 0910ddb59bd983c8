import type { ObjectKey } from "../../../model/object/object-id.ts";
import type { PlanContext, Queried } from "../../context/plan-context.ts";
import { findMove, mayStartEmpty } from "../../data/empty-start.ts";
import { requestFor } from "../../prune/limit.ts";
import { needs, PASS } from "../rule.ts";
import { holdUntilConfirmed } from "./confirmation.ts";
import type { PruneCheck, PruneSubject } from "./subject.ts";

/** Holds all prunes while an object is held as a probable move, so that the old workload goes on serving. */
export function checkProbableMove(subject: PruneSubject): PruneCheck {
  const { context } = subject;
  const { value: key, queries } = context.computeOncePerPlan(findMovedObject);
  if (queries.length > 0) return needs(queries);
  if (key === undefined) return PASS;
  const { snapshot } = context;
  const request = requestFor([{ code: "MoveHeld", object: key }], snapshot.rules.name, snapshot);
  return holdUntilConfirmed(subject, request.parts, "event");
}

function findMovedObject(context: PlanContext): Queried<ObjectKey | undefined> {
  const moves = [...context.states.values()]
    .filter((item) => mayStartEmpty(item, context))
    .map((item) => ({ key: item.key, ...findMove(item, context) }));
  return {
    value: moves.find(({ value }) => value !== undefined)?.key,
    queries: moves.flatMap(({ queries }) => queries),
  };
}
