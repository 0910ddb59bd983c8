import { maskCredentials } from "../../model/base/masking.ts";
import type { Problem } from "../../model/base/problem.ts";
import { countText, shortCommit, truncate } from "../../model/base/text.ts";
import type { StackStatus } from "../documents/status-document.ts";
import { isTipRejected } from "../documents/status-predicates.ts";
import { assess } from "../verdict/assessment.ts";
import { EFFECTS } from "../verdict/effects.ts";
import { explainHeld } from "./blockers.ts";
import { listNames, nameChild } from "./child-names.ts";
import { explainWindow, onHoldCountsSuffix } from "./incidents.ts";
import { createObjectNamer, groupByTier } from "./objects.ts";
import { describeState } from "./stack-state.ts";

/** A commit status for a forge. */
export interface CommitState {
  readonly commit: string;
  readonly state: "pending" | "success" | "failure";
  /** One line. */
  readonly description: string;
}

/**
 * The commit statuses of the active revision and of newer commits that were rejected, rolled back or
 * wait for a window.
 *
 * @param lengthMax The length limit of a description, in UTF-16 units.
 */
export function describeCommitStatuses(
  stack: StackStatus,
  lengthMax: number,
): readonly CommitState[] {
  const { revision, rollback, tip } = stack;
  const verdicts = new Map<string, Verdict>();
  if (revision !== "") verdicts.set(revision, describeActiveCommit(stack));
  if (rollback !== undefined) {
    const reason = rollback.reason === "" ? "" : `: ${rollback.reason}`;
    const target = shortCommit(rollback.to);
    if (tip !== revision) {
      const text = `not applied: the stack is rolled back to ${target}${reason}`;
      verdicts.set(tip, { state: "failure", text });
    }
    if (rollback.from !== revision) {
      verdicts.set(rollback.from, { state: "failure", text: `rolled back to ${target}${reason}` });
    }
  }
  if (stack.window !== undefined && tip !== revision && tip !== rollback?.from) {
    verdicts.set(tip, { state: "pending", text: explainWindow(stack.window, stack) });
  }
  if (isTipRejected(stack)) {
    verdicts.set(tip, { state: "failure", text: problemText(stack.problems) });
  }
  return [...verdicts].map(([commit, { state, text }]) => ({
    commit,
    state,
    description: toDescription(text, lengthMax),
  }));
}

/**
 * The commit status of the active revision. Errors of the whole stack (`refusals` without an object
 * id), such as outages, are not blamed on the commit.
 */
function describeActiveCommit(stack: StackStatus): Verdict {
  const { notEnforcing: _, children: __, window: ___, ...rest } = stack;
  const { revision } = stack;
  const revisionStatus: StackStatus = {
    ...rest,
    tip: revision,
    problems: isTipRejected(stack) ? [] : stack.problems,
    refusals: stack.refusals.filter(({ id }) => id !== ""),
  };
  const { commitStatus, hold, reasons } = assess(revisionStatus);
  // Despite the stack's own window, rollback or hot-fix, the active commit counts as rolled out.
  const isOnHold =
    hold !== undefined || (stack.window !== undefined && reasons[0] === "Unverified");
  const isPruning = reasons.some(
    (each) => EFFECTS[each].rollout === "pruning" && EFFECTS[each].commitStatus === "pending",
  );
  const text =
    isOnHold && commitStatus === "success"
      ? `rolled out ${shortCommit(revision)}`
      : [describeState(revisionStatus).text, ...describeHeldTiers(revisionStatus)].join("; ");
  const waitsOnlyToPrune = isPruning && assess(revisionStatus).rollout === "pruning";
  const ownVerdict: Verdict = { state: waitsOnlyToPrune ? "success" : commitStatus, text };
  const verdict = stack.children ? withChildren(ownVerdict, stack.children) : ownVerdict;
  const orphan = stack.orphans.find(({ action }) => action !== "keep");
  const reason = (orphan?.reason ?? "") === "" ? "" : `: ${orphan?.reason}`;
  return verdict.state === "success" && (isPruning || (!isOnHold && stack.rollout === "pruning"))
    ? { state: "pending", text: `waiting to prune${reason}; ${verdict.text}` }
    : verdict;
}

interface Verdict {
  readonly state: CommitState["state"];
  readonly text: string;
}

/**
 * Adds the children to a commit status. It succeeds once all children have rolled out and pruned,
 * and fails once the remaining ones cannot progress. It stays pending while a child has yet to
 * prune, or waits for its deployment window.
 */
function withChildren(
  ownVerdict: Verdict,
  children: NonNullable<StackStatus["children"]>,
): Verdict {
  const { total, inSync, rolledOut, progressing, notInSync, rejected } = children;
  const ownText = ownVerdict.state === "success" ? "" : `; ${ownVerdict.text}`;
  if (rejected.length > 0) return { state: "failure", text: problemText(rejected) + ownText };
  if (inSync === total) {
    return { ...ownVerdict, text: `${ownVerdict.text}; ${inSync} of ${total} children in sync` };
  }
  const names = listNames(notInSync.map(nameChild), total - inSync);
  const text = `${total - inSync} of ${total} children not in sync${onHoldCountsSuffix(children)}: ${names}${ownText}`;
  if (ownVerdict.state !== "success") return { ...ownVerdict, text };
  if (progressing > 0) return { state: "pending", text };
  if (rolledOut < total) {
    const waitsForWindows = rolledOut + (children.onHold?.window ?? 0) >= total;
    return { state: waitsForWindows ? "pending" : "failure", text };
  }
  return children.pruning === undefined
    ? { state: "success", text: `rolled out; ${text}` }
    : { state: "pending", text: `waiting to prune; ${text}` };
}

/** Describes the first held object of each tier. */
function describeHeldTiers(stack: StackStatus): readonly string[] {
  const name = createObjectNamer(stack);
  const held = stack.objects.filter(({ blockers }) => blockers.length > 0);
  return groupByTier(held).flatMap(([tier, [first, ...more]]) => {
    const blocker = first?.blockers[0];
    if (first === undefined || blocker === undefined) return [];
    const overflowText = more.length === 0 ? "" : ` (and ${more.length} more)`;
    return [`tier ${tier} held: ${name(first.id)} ${explainHeld(blocker, name)}${overflowText}`];
  });
}

function problemText(problems: readonly Problem[]): string {
  const [first, ...more] = problems;
  if (first === undefined) return "not applied";
  const overflowText = more.length === 0 ? "" : `, and ${countText(more.length, "more error")}`;
  return `not applied: ${first.where}: ${first.what}${overflowText}`;
}

function toDescription(text: string, lengthMax: number): string {
  // A validation error may quote a manifest.
  const masked = maskCredentials(text.replaceAll(/\s+/g, " "));
  // GitHub refuses a description with characters above U+FFFF.
  const line = masked.replaceAll(/[\u{10000}-\u{10FFFF}]/gu, "\uFFFD");
  return truncate(line, lengthMax);
}
