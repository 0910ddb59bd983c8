import type { JsonObject } from "../../../src/core/object/json.ts";
import type { ObjectKey } from "../../../src/core/object/object-id.ts";
import { learnChanges } from "../../../src/core/plan/memory.ts";
import type { Look, ObjectMemory } from "../../../src/core/plan/model/look.ts";
import type { Plan } from "../../../src/core/plan/model/plan.ts";
import { Planner } from "../../../src/core/plan/planner.ts";
import {
  type PassRecord,
  type PassSummary,
  StatusSummarizer,
  type StepResult,
} from "../../../src/core/status/summary.ts";

/** Plans every object from scratch. Equal input gives an equal plan. */
export function planPass(look: Look): Plan {
  return planWith(new Planner(), look, "all");
}

/** Runs all steps of one plan. */
export function planWith(
  planner: Planner,
  look: Look,
  changed: ReadonlySet<ObjectKey> | "all",
): Plan {
  const steps = planner.planInSteps(look, changed);
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** What a pass remembers for the next one: what it learned by looking, and what became of its writes. */
export function learnOutcomes(
  plan: Plan,
  outcomes: ReadonlyMap<ObjectKey, StepResult & { readonly object?: JsonObject }>,
  look: Look,
): ReadonlyMap<ObjectKey, ObjectMemory> {
  const memory = new Map(look.memory);
  for (const [key, learned] of learnChanges(plan, outcomes, look)) {
    if (learned === undefined) memory.delete(key);
    else memory.set(key, learned);
  }
  return memory;
}

/** Summarizes every object from scratch. */
export function summarizePass(record: PassRecord): PassSummary {
  return new StatusSummarizer().summarize(record);
}
