import { type PlanContext, requestQueries } from "../context/plan-context.ts";
import { earliest, type Query } from "../model/plan.ts";

/**
 * When a hold is checked again.
 *
 * - A number: at that time, in epoch milliseconds.
 * - `"event"`: after a watch event, a commit or another stack's pass.
 * - `"backoff"`: at the retry time in the object's history.
 */
export type Until = number | "event" | "backoff";

/**
 * The result of a rule. `needs`: it passes provisionally, and requests cluster reads. A plan with
 * such queries is never executed, but computed again with their results.
 */
export type Check<Hold> =
  | { readonly kind: "pass" }
  | { readonly kind: "needs"; readonly queries: readonly Query[] }
  | {
      readonly kind: "hold";
      readonly hold: Hold;
      readonly until: Until;
      readonly queries: readonly Query[];
    };

/** One reason to hold an apply or a prune. It returns the reads that it needs, and `runRules` requests them. */
type Rule<Subject, Hold> = (subject: Subject) => Check<Hold>;

export interface RuleList<Subject, Hold> {
  /** The results after which the remaining rules are not run. */
  readonly stopAt: readonly ("hold" | "needs")[];
  readonly rules: readonly Rule<Subject, Hold>[];
}

export const PASS: Check<never> = { kind: "pass" };

/** Requests these queries, or passes if there are none. */
export function needs(queries: readonly Query[]): Check<never> {
  return queries.length === 0 ? PASS : { kind: "needs", queries };
}

/**
 * A result that holds the write or prune.
 * @param queries Reads whose results may end the hold.
 */
export function holdWith<Hold>(
  hold: Hold,
  until: Until,
  queries: readonly Query[] = [],
): Check<Hold> {
  return { kind: "hold", hold, until, queries };
}

export interface RuleResults<Hold> {
  readonly holds: readonly Hold[];
  readonly hasQueries: boolean;
  /** The earliest time at which one of the holds asks to be checked again. */
  readonly untilMs: number | undefined;
}

/** Runs the rules in order, and adds their queries to the plan. */
export function runRules<Subject extends { readonly context: PlanContext }, Hold>(
  { rules, stopAt }: RuleList<Subject, Hold>,
  subject: Subject,
): RuleResults<Hold> {
  const holds: Hold[] = [];
  let hasQueries = false;
  let untilMs: number | undefined;
  for (const rule of rules) {
    const check = rule(subject);
    if (check.kind === "pass") continue;
    requestQueries(subject.context, check.queries);
    hasQueries ||= check.queries.length > 0;
    if (check.kind === "hold") {
      holds.push(check.hold);
      if (typeof check.until === "number") untilMs = earliest([untilMs, check.until]);
    }
    if (stopAt.includes(check.kind)) break;
  }
  return { holds, hasQueries, untilMs };
}
