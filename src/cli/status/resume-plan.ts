import type { ResumeCaveat, ResumePlan } from "../../agent/operations/resume-plan.ts";
import { listText } from "../../core/model/base/text.ts";
import { hasSomethingToShow, listPlans } from "./plan.ts";
import { type PlanParts, warningLine } from "./plan-parts.ts";

const NAMES_MAX = 10;

const CAVEATS: Readonly<Record<ResumeCaveat, string>> = {
  suspended: "stays suspended",
  "rolled-back": "stays rolled back until a commit changes it",
  "rollback-may-end": "a newer change may end the rollback, and then these steps apply",
  manual: "applies its steps only after an approval",
  removed: "no longer declared, so its objects may be deleted",
  unplanned: "not planned here, but may change too",
};

/** The steps that a resume sets off, below the stacks that do not simply follow them. */
export function listResumePlan({ caveats, plans }: ResumePlan, nowMs: number): PlanParts {
  const lines = [...Map.groupBy([...caveats], ([, caveat]) => caveat)].map(([caveat, entries]) => {
    const text = `${CAVEATS[caveat]}: ${listText(entries.map(([name]) => name).toSorted(), NAMES_MAX)}`;
    return ["rollback-may-end", "removed", "unplanned"].includes(caveat)
      ? warningLine(text)
      : [text];
  });
  const changing = plans.filter(hasSomethingToShow);
  const stacks = changing.length + caveats.size === 0 ? plans.slice(0, 1) : changing;
  return [...lines, ...listPlans({ stacks }, { nowMs, isForAction: true })];
}
