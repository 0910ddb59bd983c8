import { maskCredentials } from "../../model/base/masking.ts";
import type { Problem } from "../../model/base/problem.ts";
import { countText, truncate } from "../../model/base/text.ts";
import type { StackStatus } from "../documents/status-document.ts";
import { isSettled, isTipRejected } from "../documents/status-predicates.ts";
import { explainHeld } from "./blockers.ts";
import { groupByTier, nameObjects } from "./objects.ts";
import { describeState, type StateSummary } from "./stack-state.ts";

/** A commit status for a forge. */
export interface CommitState {
  readonly commit: string;
  readonly state: "pending" | "success" | "failure";
  /** One line. */
  readonly description: string;
}

/**
 * The commit statuses of the active revision and of a newer commit that was rejected.
 *
 * @param max The length limit of a description, in UTF-16 units.
 */
export function describeCommits(stack: StackStatus, max: number): readonly CommitState[] {
  const rejected: readonly CommitState[] = isTipRejected(stack)
    ? [
        {
          commit: stack.tip,
          state: "failure",
          description: toDescription(problemText(stack.problems), max),
        },
      ]
    : [];
  if (stack.revision === "") return rejected;
  return [describeActiveCommit(stack, max), ...rejected];
}

/**
 * The commit status of the active revision. Outages of the cluster, the repository and the forge
 * are ignored, because the commit did not cause them.
 */
function describeActiveCommit(stack: StackStatus, max: number): CommitState {
  const { notEnforcing: _, ...known } = stack;
  const { revision } = stack;
  const own: StackStatus = {
    ...known,
    tip: revision,
    problems: isTipRejected(stack) ? [] : stack.problems,
    refusals: stack.refusals.filter(({ id }) => id !== ""),
  };
  const { text, tone } = describeState(own);
  const description = toDescription([text, ...heldTiers(own)].join("; "), max);
  return { commit: revision, state: stateOf(own, tone), description };
}

/**
 * Maps the stack's state to a commit state. A fully applied commit is a success, even if the
 * cluster has drifted since.
 */
function stateOf(own: StackStatus, tone: StateSummary["tone"]): CommitState["state"] {
  if (tone === "wait") return "pending";
  const isApplied =
    own.objects.every(isSettled) && own.refusals.length === 0 && own.problems.length === 0;
  return tone === "good" || isApplied ? "success" : "failure";
}

/** Describes the first held object of each tier. */
function heldTiers(stack: StackStatus): readonly string[] {
  const name = nameObjects(stack);
  const held = stack.objects.filter(({ blockers }) => blockers.length > 0);
  return groupByTier(held).flatMap(([tier, [first, ...more]]) => {
    const blocker = first?.blockers[0];
    if (first === undefined || blocker === undefined) return [];
    const others = more.length === 0 ? "" : ` (and ${more.length} more)`;
    return [`tier ${tier} held: ${name(first.id)} ${explainHeld(blocker, name)}${others}`];
  });
}

function problemText(problems: readonly Problem[]): string {
  const [first, ...more] = problems;
  if (first === undefined) return "not applied";
  const others = more.length === 0 ? "" : `, and ${countText(more.length, "more error")}`;
  return `not applied: ${first.where}: ${first.what}${others}`;
}

function toDescription(text: string, max: number): string {
  // A validation error may quote a manifest.
  const masked = maskCredentials(text.replaceAll(/\s+/g, " "));
  // GitHub refuses a description with characters above U+FFFF.
  const line = masked.replaceAll(/[\u{10000}-\u{10FFFF}]/gu, "\uFFFD");
  return truncate(line, max);
}
