import type { JsonObject } from "../../../src/core/model/object/json.ts";
import type { ObjectKey } from "../../../src/core/model/object/object-id.ts";
import { findHistoryUpdates } from "../../../src/core/plan/history.ts";
import type { Plan } from "../../../src/core/plan/model/plan.ts";
import type { ObjectHistory, Snapshot } from "../../../src/core/plan/model/snapshot.ts";
import { type StepResult } from "../../../src/core/plan/model/step-result.ts";
import { Planner } from "../../../src/core/plan/planner.ts";
import {
  type PassSummary,
  type PassSummaryInput,
  StatusSummarizer,
} from "../../../src/core/report/status/summary.ts";

/** Plans every object from scratch. Equal input gives an equal plan. */
export function planPass(snapshot: Snapshot): Plan {
  return planWith(new Planner(), snapshot, "all");
}

/** Runs all steps of one plan. */
export function planWith(
  planner: Planner,
  snapshot: Snapshot,
  changed: ReadonlySet<ObjectKey> | "all",
): Plan {
  const steps = planner.planInSteps(snapshot, changed);
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** The object history after a pass, updated from its observations and the results of its writes. */
export function historyAfterPass(
  plan: Plan,
  outcomes: ReadonlyMap<ObjectKey, StepResult & { readonly object?: JsonObject }>,
  snapshot: Snapshot,
): ReadonlyMap<ObjectKey, ObjectHistory> {
  const history = new Map(snapshot.history);
  for (const [key, update] of findHistoryUpdates(plan, outcomes, snapshot)) {
    if (update === undefined) history.delete(key);
    else history.set(key, update);
  }
  return history;
}

/** Summarizes every object from scratch. */
export function summarizePass(passResult: PassSummaryInput): PassSummary {
  return new StatusSummarizer().summarize(passResult);
}
