import { findDifferences } from "../../agent/operations/preview.ts";
import { countText, shortCommit } from "../../core/base/text.ts";
import type {
  Difference,
  DifferencesDocument,
  StackDifferences,
} from "../../core/documents/difference.ts";
import { findDriftTime } from "../../core/documents/drift-entries.ts";
import { isTipRefused } from "../../core/documents/status-predicates.ts";
import { describeProblem, describeRefusal } from "../../core/messages/errors.ts";
import type { CommandOptions } from "../arguments/command.ts";
import type { LoadedConfig } from "../context/config.ts";
import type { Outside } from "../context/outside.ts";
import { withStacks } from "../context/stacks.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { renderJson } from "../output/json.ts";
import { ageText } from "../status/age.ts";
import { findingLine } from "../status/faults.ts";
import type { Line } from "../terminal/line.ts";
import { paintLines } from "../terminal/paint.ts";
import type { View } from "../terminal/view.ts";

/** `drift`: how the cluster differs from Git, in words. Writes nothing. @returns the exit code. */
export async function showDrift(
  { output }: CommandOptions,
  loaded: LoadedConfig,
  outside: Outside,
): Promise<number> {
  const stacks = await withStacks(loaded, outside, async ({ stack }) => findDifferences(stack));
  const document = { stacks };
  const view = { nowMs: outside.now(), palette: outside.palette };
  outside.stdout(output === "json" ? renderJson(document) : renderDifferences(document, view));
  return chooseCode(stacks);
}

/** An object that the cluster refuses to judge may differ as well: that is not "none". */
function chooseCode(stacks: readonly StackDifferences[]): number {
  const refusals = stacks.flatMap((stack) => stack.refusals);
  if (refusals.some(({ id }) => id === "")) return EXIT_CODES.refused;
  if (stacks.some(isTipRefused)) return EXIT_CODES.problem;
  const isClean = refusals.length === 0 && stacks.every(({ open }) => open === 0);
  return isClean ? EXIT_CODES.inSync : EXIT_CODES.open;
}

/** Differences of the past that are told; JSON has all. */
const PAST_MAX = 10;

/** Each difference in words: what is there now, with how certain the name is and what is done about it, then what was. */
export function renderDifferences({ stacks }: DifferencesDocument, view: View): string {
  return stacks
    .map((stack) => paintLines(listDifferences(stack, view.nowMs), view.palette))
    .join("\n");
}

function listDifferences(stack: StackDifferences, nowMs: number): readonly Line[] {
  const present = stack.differences.filter(({ state }) => state === "present");
  const past = stack.differences.filter(({ state }) => state === "past");
  return [
    [{ text: stack.name, tone: "strong" }, `: ${headlineOf(stack, present.length)}`],
    ...stack.refusals.map((each) => findingLine("error", describeRefusal(each), "bad")),
    ...stack.problems.map((each) => findingLine("invalid", describeProblem(each), "bad")),
    ...present.flatMap((each) => listDifference(each, nowMs)),
    ...(past.length === 0 ? [] : [["  previously reverted"] as Line]),
    ...past.slice(0, PAST_MAX).map((each): Line => [`    ${sentenceOf(each, nowMs)}`]),
    ...(past.length > PAST_MAX
      ? [[`    and ${past.length - PAST_MAX} more (use --output json to see all)`] as Line]
      : []),
  ];
}

function headlineOf(stack: StackDifferences, count: number): string {
  const { refusals, revision, open, suspended } = stack;
  const isWhole = refusals.some(({ id }) => id === "");
  if (isWhole) return "drift is unknown because the cluster or the repository could not be read";
  if (revision === "") return "no active revision yet";
  const commit = shortCommit(revision);
  const left = isTipRefused(stack) ? "; the latest commit is not applied" : "";
  const hold = suspended === undefined ? "" : "; suspended, nothing is written";
  if (count === 0) return `the cluster matches Git at ${commit}${left}${hold}`;
  return `${countText(count, "difference")} from ${commit}, ${open} unresolved${left}${hold}`;
}

function listDifference(each: Difference, nowMs: number): readonly Line[] {
  const { certainty, outcome } = each.words;
  return [
    [{ text: "  drift", tone: each.open ? "wait" : "faint" }, `: ${sentenceOf(each, nowMs)}`],
    [`      ${certainty}`],
    [`      ${outcome}`],
  ];
}

function sentenceOf(each: Difference, nowMs: number): string {
  return `${each.id}: ${each.words.what}${whenOf(each, nowMs)}`;
}

/** The cluster records when a manager wrote to the object last: the field may have been written before. */
function whenOf(each: Difference, nowMs: number): string {
  const when = findDriftTime(each);
  const age = when === undefined ? "" : ageText(when.time, nowMs);
  if (when === undefined || age === "") return "";
  // That it was seen just now is no more than that it is told.
  if (when.kind === "seen") return age === "0s" ? "" : `, seen ${age} ago`;
  return `, at least ${age} ago`;
}
