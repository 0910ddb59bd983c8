import { countText, listText } from "../../model/base/text.ts";
import { OTHER_TEAM } from "../documents/other-team.ts";
import type { StackStatus } from "../documents/status-document.ts";
import { findRollbackTime, isUpAgain, type Need } from "../verdict/concerns.ts";
import { isStalled } from "../verdict/stuck-objects.ts";
import type { Triaged } from "../verdict/triage.ts";
import { nameAwaitedFix } from "./awaited-fix.ts";
import { deadlineText, listIncidentNotes, noteText } from "./incidents.ts";
import type { NoteParts } from "./next-steps.ts";
import { describeStack } from "./overview.ts";

const VICTIM_NAMES_MAX = 12;

/** Each follows a count, or heads a list. */
export const NEED_NAMES: Readonly<Record<Need, string>> = {
  "needs-person": "in need of a person",
  affected: "affected by another stack",
  automatic: "handled automatically",
  "left-alone": "left alone on purpose",
  "in-sync": "in sync",
};

/** What a list says about a stack. */
export interface Explanation {
  /** What is wrong, and then what is known of its cause. */
  readonly reasons: readonly string[];
  /** What to do, or what happens without anyone. */
  readonly next: NoteParts | undefined;
}

/** @param nowMs If given, a deadline also shows the time left. */
export function explainTriaged(triaged: Triaged, nowMs?: number): Explanation {
  const { status } = triaged.stack;
  const { cause, state } = describeStack(triaged.stack);
  const isBlind = cause !== "" && status.notEnforcing !== undefined;
  // The next step says whether a person is needed.
  const faults = (status.faults ?? []).map((each) => {
    const { needsPerson: _, ...fault } = each;
    return fault;
  });
  const notes = listIncidentNotes({ ...status, faults }, nowMs).filter(
    ({ label }) => label === "cause",
  );
  return {
    reasons: [isBlind ? `not syncing: ${cause}` : cause || state, ...notes.map(noteText)],
    next: findNext(triaged, nowMs),
  };
}

function findNext(
  { cause, need, stack: { status } }: Triaged,
  nowMs?: number,
): NoteParts | undefined {
  if (need === "needs-person") return advise(status);
  if (need === "automatic") return [predict(status, nowMs)];
  if (cause !== undefined) return [`see stack ${cause}, which is the cause`];
  const isHidden = status.faults?.some(({ object }) => object === OTHER_TEAM);
  return isHidden ? [`the cause is in ${OTHER_TEAM}. Ask that team if this lasts`] : undefined;
}

function advise(status: StackStatus): NoteParts {
  const { name, revertPullRequest, rollback } = status;
  const step = listIncidentNotes(status).findLast(({ label }) => label === "next");
  if (step !== undefined) return step.parts;
  const failing = rollback && status.objects.find((each) => isStalled(each) && !isUpAgain(each));
  if (failing) {
    return [`read the logs and Events of ${failing.id}, which fails despite the rollback`];
  }
  if (status.needlessRollback) {
    return [
      "the earlier version failed too, so run ",
      { code: "lockstep resume --all --needless" },
    ];
  }
  const revert = revertPullRequest ? `, or merge the revert: ${revertPullRequest.url}` : "";
  return rollback === undefined
    ? ["put that right. For the details, run ", { code: `lockstep status ${name}` }]
    : [`push a fix that changes ${nameAwaitedFix(status)}${revert}`];
}

function predict(status: StackStatus, nowMs?: number): string {
  const { hotfixes = [], suspended, window } = status;
  const deadlines = [
    ["it resumes", suspended?.until],
    ["if it still fails, it rolls back", findRollbackTime(status)],
    ["the change is deployed", window?.opensAt],
    ["the hot-fix ends", hotfixes.map(({ until }) => until).toSorted()[0]],
  ] as const;
  const [what, at] = deadlines.find(([, time]) => time) ?? [];
  const outlook = at ? `${what} at ${deadlineText(at, nowMs)}` : describeRecovery(status);
  return outlook === undefined ? "nothing to do but wait" : `nothing to do yet: ${outlook}`;
}

function describeRecovery({ faults = [], objects, unobserved }: StackStatus): string | undefined {
  if (unobserved) return "a new leader is about to check it";
  if (objects.some(isUpAgain)) return "its pods are ready again, and must now stay up";
  // That is the kubelet's longest back-off.
  return faults.some(({ recoveredAt }) => recoveredAt)
    ? "its pods try again within 5 minutes"
    : undefined;
}

/** `affects 2 other stacks: cart, web`. */
export function describeVictims(victims: readonly Triaged[]): string {
  const names = victims.map(({ stack }) => stack.status.name);
  return `affects ${countText(names.length, "other stack")}: ${listText(names, VICTIM_NAMES_MAX)}`;
}
