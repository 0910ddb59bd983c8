import type { Parsed, Problem } from "../../core/model/base/problem.ts";

/** A failed result with one validation error. */
export function invalid(where: string, what: string, expected: string): Parsed<never> {
  return { ok: false, problems: [{ where, what, expected }] };
}

/** The error for an option that cannot apply to several stacks at once. */
export function oneStackRequiredProblem(where: string, count: number, purpose: string): Problem {
  const what = `applies to one stack, but ${count} are configured`;
  return { where, what, expected: `--stack <name> to select the stack ${purpose}` };
}

/** For `sync --commit`, if the branch has moved on. */
export function unreviewedTipProblem(stack: string, commit: string, tip: string): Problem {
  const what = `${commit} is not the latest commit of the stack ${stack}, nothing was approved`;
  const expected = tip === "" ? "a reachable repository" : `${tip}, after lockstep plan ${stack}`;
  return { where: "--commit", what, expected };
}
