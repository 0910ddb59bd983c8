import { findDifferences } from "../../agent/operations/preview.ts";
import { countText, shortCommit } from "../../core/model/base/text.ts";
import type {
  Difference,
  DifferencesDocument,
  StackDifferences,
} from "../../core/report/documents/difference.ts";
import { describeStoredDifferences } from "../../core/report/messages/differences.ts";
import { explainFailedRequests } from "../../core/report/messages/errors.ts";
import { explainNotEnforcing } from "../../core/report/messages/stack-state.ts";
import { isTipRejected } from "../../core/state/status/status-predicates.ts";
import type { Invocation } from "../invocation/invocation.ts";
import { EXIT_CODES, hasStackError } from "../output/exit-code.ts";
import { driftAgeSuffix, driftDetailLines } from "../status/descriptions.ts";
import { overflowNotice } from "../status/findings.ts";
import { statusAgeText } from "../status/report.ts";
import { listErrors } from "../status/summary.ts";
import { type Line, paintSections } from "../terminal/line.ts";
import type { View } from "../terminal/palette.ts";
import { readStatuses } from "./status.ts";

/** `drift`: describes how the cluster differs from Git. Writes nothing. @returns the exit code. */
export async function showDrift(invocation: Invocation): Promise<number> {
  const { loaded } = invocation;
  // Git is not read if the configuration came from the installed agent, so show the differences
  // that the agent has stored.
  const { installed } = loaded.config;
  const stacks =
    installed === undefined
      ? await invocation.withEachStack(async ({ stack }) => {
          stack.disclosure.showAll();
          return findDifferences(stack);
        })
      : (await readStatuses(invocation)).map(describeStoredDifferences);
  const shown = invocation.withoutQuietChildren(
    stacks,
    (each) => each.differences.length + (each.unapplied ?? 0) === 0 && exitCodeOf([each]) === 0,
  );
  const hiddenCount = stacks.length - shown.length;
  const hiddenChildrenNote =
    hiddenCount === 0 ? "" : `no drift in ${countText(hiddenCount, "child stack")}\n`;
  const storedResultNote =
    installed === undefined
      ? ""
      : `this is what the agent ${installed} stored; to compare with Git now, pass --config\n`;
  invocation.show(
    { stacks },
    (_, view) => renderDifferences({ stacks: shown }, view) + hiddenChildrenNote + storedResultNote,
  );
  return exitCodeOf(stacks);
}

/**
 * The exit code of `drift`. `open` counts unresolved differences, and `refusals` lists API errors.
 * An object with an API error may have drifted too, so it does not count as clean.
 */
function exitCodeOf(stacks: readonly StackDifferences[]): number {
  if (stacks.some(hasStackError)) return EXIT_CODES.requestFailed;
  if (stacks.some(isTipRejected)) return EXIT_CODES.invalidInput;
  const isClean = stacks.every((each) => each.refusals.length + each.open === 0 && !isStale(each));
  return isClean ? EXIT_CODES.success : EXIT_CODES.notInSync;
}

/** Whether a stored result may be outdated, because no agent is known to enforce the stack. */
function isStale({ stored }: StackDifferences): boolean {
  if (stored === undefined) return false;
  // The state `watched` means that a running agent holds the stack's Lease.
  return stored.watch?.state !== "watched" || stored.notEnforcing !== undefined;
}

/** The maximum number of past differences in the text output. The JSON output has all. */
const PAST_DIFFERENCES_MAX = 10;

/**
 * Lists the current differences, and then the reverted ones. Each current one says how reliable its
 * attribution is and what Lockstep does about it.
 */
export function renderDifferences({ stacks }: DifferencesDocument, view: View): string {
  const sections = stacks.map((stack) => listDifferences(stack, view.nowMs));
  return paintSections(sections, view.palette);
}

function listDifferences(stack: StackDifferences, nowMs: number): readonly Line[] {
  const currentDifferences = stack.differences.filter(({ state }) => state === "present");
  const pastDifferences = stack.differences.filter(({ state }) => state === "past");
  return [
    [
      { text: stack.name, tone: "strong" },
      `: ${headlineOf(stack, currentDifferences.length)}${staleSuffix(stack, nowMs)}`,
    ],
    ...listErrors(stack),
    ...currentDifferences.flatMap((each) => listDifference(each, nowMs)),
    ...(pastDifferences.length === 0 ? [] : [["  previously reverted"] as Line]),
    ...pastDifferences
      .slice(0, PAST_DIFFERENCES_MAX)
      .flatMap((each) => [[`    ${describeDifference(each, nowMs)}`], ...driftDetailLines(each)]),
    ...overflowNotice(pastDifferences.length - PAST_DIFFERENCES_MAX).map((text) => [`    ${text}`]),
  ];
}

function staleSuffix(stack: StackDifferences, nowMs: number): string {
  const { stored, revision } = stack;
  if (stored === undefined || revision === "" || !isStale(stack)) return "";
  if (stored.notEnforcing !== undefined) return `; ${explainNotEnforcing(stored.notEnforcing)}`;
  return `${statusAgeText(stored, nowMs)}; no agent is known to keep this current`;
}

function headlineOf(stack: StackDifferences, currentCount: number): string {
  const { revision, open: unresolvedCount, suspended, unapplied: unappliedCount } = stack;
  // An agent that cannot reach Git still compares the cluster with its active revision.
  if (hasStackError(stack) && (stack.stored === undefined || isStale(stack))) {
    return `drift is unknown because ${explainFailedRequests(stack.refusals)}`;
  }
  if (revision === "") return "no active commit yet";
  const commit = shortCommit(revision);
  const rejectedSuffix = isTipRejected(stack) ? "; the latest commit is not applied" : "";
  const suspendedSuffix = suspended === undefined ? "" : "; suspended, nothing is written";
  if (currentCount === 0 && unappliedCount !== undefined) {
    return `no drift, but ${commit} is not applied to ${countText(unappliedCount, "object")} (see lockstep plan)${rejectedSuffix}${suspendedSuffix}`;
  }
  if (currentCount === 0) {
    return `the cluster matches Git at ${commit}${rejectedSuffix}${suspendedSuffix}`;
  }
  return `${countText(currentCount, "difference")} from ${commit}, ${unresolvedCount} unresolved${rejectedSuffix}${suspendedSuffix}`;
}

function listDifference(each: Difference, nowMs: number): readonly Line[] {
  const { certainty, outcome } = each.words;
  return [
    [
      { text: "  drift", tone: each.open ? "wait" : "faint" },
      `: ${describeDifference(each, nowMs)}`,
    ],
    ...driftDetailLines(each),
    [`      ${certainty}`],
    [`      ${outcome}`],
  ];
}

/**
 * Describes a difference and its age. The age is a lower bound, because managedFields records only
 * a manager's last write to the object.
 */
function describeDifference(each: Difference, nowMs: number): string {
  return `${each.id}: ${each.words.what}${driftAgeSuffix(each, nowMs, "at least ")}`;
}
