import { explainProblem } from "../../model/base/problem.ts";
import { type GraphFinding, isInvalidInput } from "../../plan/stacks/graph/finding.ts";
import type { StackStatus } from "../../state/status/status-document.ts";
import { withVerdict } from "../../state/verdict/assessment.ts";

/**
 * Adds to the plans of several stacks the findings that no single plan has: duplicates as errors,
 * and misspelled targets, cycles and annotations that hold nothing, and uncertain findings as warnings.
 */
export function withGraphFindings(
  plans: readonly StackStatus[],
  findings: readonly GraphFinding[],
): readonly StackStatus[] {
  const byName = new Map(plans.map((each) => [each.name, each]));
  function stackOf({ kind, key, stacks }: GraphFinding): string | undefined {
    const newcomer = stacks.find((name) =>
      byName
        .get(name)
        ?.objects.find(({ id }) => id === key)
        ?.blockers.some(({ reason }) => reason === "OwnedByOther"),
    );
    return (kind === "duplicate" ? newcomer : undefined) ?? stacks[0];
  }
  const heldInCycles = new Set(plans.flatMap(({ cycles }) => cycles.flat()));
  const byStack = Map.groupBy(findings, stackOf);
  return plans.map((plan) => {
    const own = byStack.get(plan.name) ?? [];
    const problems = own.filter(isInvalidInput).map(({ problem }) => problem);
    const warnings = own
      .filter(
        ({ kind, key, severity }) =>
          kind === "target" ||
          severity === "warning" ||
          (kind === "order" && !plan.refusals.some(({ id }) => id === key)) ||
          (kind === "cycle" && !heldInCycles.has(key)),
      )
      .map(({ problem }) => ({ where: problem.where, what: explainProblem(problem) }));
    const lints = [...plan.lints, ...warnings];
    return withVerdict({ ...plan, problems: [...plan.problems, ...problems], lints }, plan.inSync);
  });
}
