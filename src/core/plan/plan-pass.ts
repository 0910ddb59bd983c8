import type { Look } from "./model/look.ts";
import type { Plan } from "./model/plan.ts";
import { Planner } from "./planner.ts";

/** Plans every object from scratch. Equal input gives an equal plan. */
export function planPass(look: Look): Plan {
  return new Planner().plan(look, "all");
}
