import type { PlannedWrite } from "../documents/status-document.ts";
import type { DeleteStep, WriteStep } from "../plan/model/plan.ts";

/** The requests of a step, in their order. What is deleted to be made anew is created by a later pass. */
export function listWrites(step: WriteStep | DeleteStep): readonly PlannedWrite[] {
  if (!("why" in step)) return ["delete"];
  if (step.live === undefined) return ["create"];
  if (step.why === "recreate") return ["delete"];
  if (step.why === "release") return ["transfer"];
  return step.transfer.length > 0 ? ["transfer", "apply"] : ["apply"];
}
