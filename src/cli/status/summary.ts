import { describeValidationError } from "../../core/model/base/problem.ts";
import { asSentence } from "../../core/model/base/sentences.ts";
import { listText } from "../../core/model/base/text.ts";
import { nameChild } from "../../core/report/messages/child-names.ts";
import { describeApiErrors } from "../../core/report/messages/errors.ts";
import {
  type IncidentNote,
  noteText,
  onHoldCountsSuffix,
} from "../../core/report/messages/incidents.ts";
import { isMissingPermission } from "../../core/report/messages/permissions.ts";
import { describeState } from "../../core/report/messages/stack-state.ts";
import { findNextStep } from "../../core/report/steps/next-step.ts";
import type { ObjectStatus, StackStatus } from "../../core/state/status/status-document.ts";
import { type Triaged, triage } from "../../core/state/verdict/triage.ts";
import { createObjectNamer, type ObjectNamer } from "../../core/state/wording/objects.ts";
import type { Line } from "../terminal/line.ts";
import type { Tone } from "../terminal/palette.ts";

/** A stack's name and its most severe state, in one sentence. */
export function summarizeStack(stack: StackStatus): Line {
  return [{ text: stack.name, tone: "strong" }, ": ", describeState(stack)];
}

/**
 * Shortens each object's cause to a pointer if the stack's list of API errors (`refusals`)
 * already has the full message. If there is any API error, it also shortens blockers whose `have`
 * (the target's current state) names a missing permission.
 */
export function withoutRepeatedErrors(stack: StackStatus): StackStatus {
  const listedErrors = new Set(stack.refusals.map(({ id, code }) => JSON.stringify([id, code])));
  if (listedErrors.size === 0) return stack;
  function shortenCause(object: ObjectStatus): ObjectStatus {
    const { cause, id } = object;
    if (cause === undefined || !listedErrors.has(JSON.stringify([id, cause.reason]))) return object;
    return { ...object, cause: { ...cause, reason: "see the error above", message: "" } };
  }
  return {
    ...stack,
    objects: stack.objects.map((each) => shortenCause(shortenPermissionErrors(each))),
  };
}

function shortenPermissionErrors(object: ObjectStatus): ObjectStatus {
  if (!object.blockers.some(({ have }) => isMissingPermission(have))) return object;
  const blockers = object.blockers.map((each) =>
    isMissingPermission(each.have) ? { ...each, have: "permission denied" } : each,
  );
  return { ...object, blockers };
}

/**
 * The objects that are held or stalled only because of a missing permission. The stack's API errors
 * already name that permission, so logs and progress lines leave these objects out.
 */
export function findDeniedObjects({ objects, refusals }: StackStatus): ReadonlySet<string> {
  const permissionErrors = refusals.filter(({ message }) => isMissingPermission(message));
  if (permissionErrors.length === 0) return new Set();
  const denied = objects.filter(({ blockers, cause }) =>
    blockers.length > 0
      ? blockers.every(({ have }) => isMissingPermission(have))
      : isMissingPermission(cause?.message ?? ""),
  );
  return new Set(denied.map(({ id }) => id));
}

/**
 * The stack's API errors, validation errors and dependency cycles, one line each.
 * @param ref The `--ref` that is being planned, if any.
 */
export function listErrorsAndCycles(stack: StackStatus, ref?: string): readonly Line[] {
  const name = createObjectNamer(stack);
  return [
    ...listErrors(stack, ref),
    ...stack.cycles.map((each) => findingLine("cycle", cycleText(each, name), "bad")),
  ];
}

export function listErrors(
  stack: Pick<StackStatus, "refusals" | "problems">,
  ref?: string,
): readonly Line[] {
  return [
    ...describeApiErrors(stack.refusals, ref).map((text) => findingLine("error", text, "bad")),
    ...stack.problems.map((each) => findingLine("invalid", describeValidationError(each), "bad")),
  ];
}

/** Notes on incidents, such as a rollback, a closed window, hot-fixes or a stall. */
export function listIncidents(notes: readonly IncidentNote[]): readonly Line[] {
  return notes.map((note) => {
    // An action may start with a user's name.
    const text = note.label === "action" ? noteText(note) : asSentence(noteText(note));
    return findingLine(note.label, text, "wait");
  });
}

/** The entries for `stacks`, whose causes may be among `others`. */
export function triageStatuses(
  stacks: readonly StackStatus[],
  others: readonly StackStatus[],
): readonly Triaged[] {
  const shown = new Set(stacks);
  const all = [...stacks, ...others].map((status) => ({ status }));
  return triage(all).filter(({ stack }) => shown.has(stack.status));
}

/** The next step as a sentence, if there is one. */
export function describeNextStep(triaged: Triaged, nowMs?: number): string | undefined {
  const step = findNextStep(triaged, nowMs);
  return step && asSentence(noteText(step));
}

/** The most children that a parent's summary names. */
const CHILD_NAMES_MAX = 5;

/** Lists a parent's rejected declarations and warnings, then how many children are in sync. */
export function childSummaryLines(
  { children, parent }: StackStatus,
  tense: "planned" | "done",
): readonly Line[] {
  if (children === undefined) return [];
  const { total, inSync, notInSync, rejected, warnings = [] } = children;
  const ofPullRequests = environmentLines(children);
  // Every child converted from Flux or Argo CD can have children of its own. Most have none, so omit
  // "0 of 0" for them.
  if (parent !== undefined && total + rejected.length + warnings.length === 0) {
    return ofPullRequests;
  }
  const names = listText(notInSync.map(nameChild), CHILD_NAMES_MAX, total - inSync);
  const inSyncLabel = tense === "planned" ? "unchanged" : "in sync";
  const suffix = notInSync.length === 0 ? "" : `; see ${names}`;
  return [
    ...rejected.map((each) => findingLine("rejected", describeValidationError(each), "bad")),
    ...warnings.map(({ where, what }) => findingLine("warning", `${where}: ${what}`, "wait")),
    findingLine(
      "children",
      `${inSync} of ${total} ${inSyncLabel}${onHoldCountsSuffix(children)}${suffix}`,
      suffix === "" ? "good" : "wait",
    ),
    ...ofPullRequests,
  ];
}

function environmentLines({ environments }: NonNullable<StackStatus["children"]>): readonly Line[] {
  if (environments === undefined) return [];
  const { inSync, total } = environments;
  return [
    findingLine(
      "environments",
      `${inSync} of ${total} in sync`,
      inSync === total ? "good" : "wait",
    ),
  ];
}

function cycleText(ids: readonly string[], name: ObjectNamer): string {
  return [...ids, ...ids.slice(0, 1)].map(name).join(" → ");
}

/** A labelled line below a stack's summary. */
export function findingLine(label: string, text: string, tone: Tone): Line {
  const role = ["warning", "error", "invalid"].includes(label) ? "warning" : undefined;
  return ["  ", { text: label, tone, role }, `: ${text}`];
}
