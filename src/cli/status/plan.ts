import { countText, listText } from "../../core/model/base/text.ts";
import type { LastingHold } from "../../core/report/diff/lasting-holds.ts";
import { diffLines } from "../../core/report/diff/lines.ts";
import {
  type PlanEntry,
  type PlanStep,
  VERBS,
  type Verb,
} from "../../core/report/diff/plan-blocks.ts";
import { orderPrunes } from "../../core/report/diff/prune-steps.ts";
import { explainRolledBackPlan } from "../../core/report/diff/review.ts";
import { orderSteps, type PlanSteps } from "../../core/report/diff/steps.ts";
import { explainHeld } from "../../core/report/messages/blockers.ts";
import { listCallsTogether, nameCall } from "../../core/report/messages/calls.ts";
import { explainFailedRequests, explainSkippedFiles } from "../../core/report/messages/errors.ts";
import { explainClosedWindow } from "../../core/report/messages/incidents.ts";
import { explainDataLoss, explainOrphanOrigin } from "../../core/report/messages/outcomes.ts";
import { isInferred } from "../../core/rollout/graph/model/origin.ts";
import { nameChange } from "../../core/state/status/named-commit.ts";
import type {
  ObjectStatus,
  StackStatus,
  StatusDocument,
} from "../../core/state/status/status-document.ts";
import { isStackOff, isTipRejected } from "../../core/state/status/status-predicates.ts";
import { createObjectNamer } from "../../core/state/wording/objects.ts";
import { PLAIN, type View } from "../terminal/palette.ts";
import { describeNotes, type TextOptions } from "./descriptions.ts";
import { listFindings } from "./findings.ts";
import { type PlanParts, paintPlan } from "./plan-parts.ts";
import {
  childSummaryLines,
  findingLine,
  listErrorsAndCycles,
  withoutRepeatedErrors,
} from "./summary.ts";

interface PlanOptions extends Pick<View, "nowMs"> {
  readonly ref?: string | undefined;
  /** The plan leads up to an action, so it does not say that nothing was written. */
  readonly isForAction?: boolean;
  readonly holds?: readonly LastingHold[];
}

export function renderPlan(
  document: StatusDocument,
  options: PlanOptions & View,
  showsContent = false,
): string {
  return paintPlan(listPlans(document, options, showsContent), options.palette);
}

/** The numbered steps, what stays held, and the counts. Unchanged objects are only counted. */
export function listPlans(
  { stacks }: StatusDocument,
  options: PlanOptions,
  showsContent = false,
): PlanParts {
  const plans = stacks.map((stack) => markDeletedObjectsAsNew(withoutRepeatedErrors(stack)));
  const steps = orderSteps(plans, options.holds);
  return withoutUnchangedChildren(plans)
    .map((stack) => ({ stack, first: findFirstStep(stack, steps) }))
    .toSorted((a, b) => a.first - b.first)
    .flatMap(({ stack }, index) => [
      ...(index > 0 ? [[]] : []),
      ...listPlan(stack, steps, showsContent, options),
    ]);
}

function findFirstStep({ objects }: StackStatus, { stepOf }: PlanSteps): number {
  const numbers = objects
    .filter(isWritten)
    .map(stepOf)
    .filter((step) => step !== "held");
  return numbers.toSorted((a, b) => a - b)[0] ?? 1;
}

function isWritten(object: ObjectStatus): boolean {
  return ![undefined, "leave", "skip"].includes(verbOf(object));
}

/**
 * Omits children that have nothing to show, provided that their parent is in `stacks`. The parent's
 * summary counts them.
 */
export function withoutUnchangedChildren(stacks: readonly StackStatus[]): readonly StackStatus[] {
  const parents = new Set(stacks.flatMap(({ name, children }) => (children ? [name] : [])));
  return stacks.filter(
    ({ parent = "", inSync, objects, orphans, lints }) =>
      !parents.has(parent) ||
      !inSync ||
      orphans.length > 0 ||
      lints.length > 0 ||
      objects.some((each) => verbOf(each) !== undefined),
  );
}

/** Otherwise a parent's "nothing to do" would head the steps of its children. */
export function hasSomethingToShow(plan: StackStatus): boolean {
  const { closedWindow, cycles, objects, orphans, problems, refusals } = plan;
  return (
    closedWindow !== undefined ||
    [cycles, orphans, problems, refusals].some(({ length }) => length > 0) ||
    objects.some(({ action, releases }) => action !== "keep" || releases !== undefined)
  );
}

/** A longer plan may not fit on a screen, so its counts are also printed at the top. */
const SHORT_PLAN_LINES_MAX = 40;

/** With more changed objects than this, only the first blocker of a new object is shown. */
const DETAILED_OBJECTS_MAX = 20;

interface PlanView extends TextOptions {
  /** `--show-content`: new objects are listed with their fields and all their blockers. */
  readonly showsContent: boolean;
  readonly isLarge: boolean;
  readonly steps: PlanSteps;
  /** The step of each orphan that is deleted, by id. */
  readonly prunes: ReadonlyMap<string, number>;
}

/**
 * Clears the applied revision of objects that were deleted from the cluster, so that they show as
 * "create" even in a mode that plans no write.
 */
function markDeletedObjectsAsNew(stack: StackStatus): StackStatus {
  const missing = new Set(
    stack.drift.filter((each) => each.class === "missing").map(({ id }) => id),
  );
  if (missing.size === 0) return stack;
  const objects = stack.objects.map((each) =>
    missing.has(each.id) ? { ...each, appliedRevision: "" } : each,
  );
  return { ...stack, objects };
}

function listPlan(
  stack: StackStatus,
  steps: PlanSteps,
  showsContent: boolean,
  { isForAction = false, nowMs, ref }: PlanOptions,
): PlanParts {
  const changed = stack.objects.filter((object) => verbOf(object) !== undefined);
  const isLarge = changed.length > DETAILED_OBJECTS_MAX;
  const prunes = orderPrunes(stack, steps);
  const view = { name: createObjectNamer(stack), nowMs, showsContent, isLarge, steps, prunes };
  const orphans = stack.orphans.filter(({ id }) => !prunes.has(id));
  // `leftOut` lists the skipped files, which yield no Kubernetes objects.
  const { closedWindow, leftOut, rolledBackTo } = stack;
  const counts = [
    `  ${hasPlan(stack) ? countsText(stack, view) : "no plan"}`,
    isForAction ? "" : "; nothing was written",
  ];
  const details: PlanParts = [
    ...listErrorsAndCycles(stack, ref),
    ...(rolledBackTo ? [findingLine("rollback", explainRolledBackPlan(rolledBackTo), "wait")] : []),
    ...(closedWindow
      ? [findingLine("window", explainClosedWindow(closedWindow, nowMs), "wait")]
      : []),
    ...childSummaryLines(stack, "planned"),
    ...listSteps(stack, changed, view),
    ...listFindings({ ...stack, orphans }, { nowMs, tense: "planned" }),
    ...(leftOut === undefined ? [] : [[`  ${explainSkippedFiles(leftOut)}`]]),
  ];
  return [
    [{ text: stack.name, tone: "strong", role: "stack" }, ": ", headlineOf(stack)],
    ...(paintPlan(details, PLAIN).split("\n").length - 1 > SHORT_PLAN_LINES_MAX ? [counts] : []),
    ...details,
    counts,
  ];
}

/**
 * Whether there is a plan to show. There is none if the stack has no active commit and an API or
 * Git error (in `refusals`) concerns the whole stack, which an empty `id` indicates.
 */
function hasPlan({ refusals, revision }: StackStatus): boolean {
  return revision !== "" || !refusals.some(({ id }) => id === "");
}

function headlineOf(stack: StackStatus): string {
  const { problems, revision, tip } = stack;
  if (isTipRejected(stack)) {
    const count = countText(problems.length, "validation error");
    const fallbackSuffix = revision === "" ? "" : `; showing the plan for ${nameChange(stack)}`;
    return `${nameChange(stack, tip)} would not be applied, it has ${count}${fallbackSuffix}`;
  }
  if (!hasPlan(stack)) return `no plan, because ${explainFailedRequests(stack.refusals)}`;
  if (isStackOff(stack)) return `a sync of ${nameChange(stack)} would do nothing, mode: off`;
  const subject = stack.rollback === undefined ? "a sync of" : "the rollback to";
  return `what ${subject} ${nameChange(stack)} would do${headlineCondition(stack)}`;
}

/** The condition to add to the headline if the next sync would not execute the plan. */
function headlineCondition(stack: StackStatus): string {
  // A `manual` suspension ends with the sync itself.
  if (stack.suspended && stack.suspended.manual !== true) return ", if it were not suspended";
  if (stack.rolledBackTo !== undefined) return ", once it is no longer rolled back";
  const isInObserveMode = stack.objects.length > 0 && stack.objects.every(isObservedByStackMode);
  return isInObserveMode ? " in enforce mode; mode: observe applies none of it" : "";
}

function isObservedByStackMode({ mode, modeFrom }: ObjectStatus): boolean {
  return mode === "observe" && modeFrom === "stack";
}

/**
 * Whether observe mode suppresses the object's change. That mode allows only the writes that the
 * user requests with an annotation on the object, and `writes` lists those.
 */
function isSuppressedByObserveMode(object: ObjectStatus): boolean {
  return object.mode === "observe" && object.writes === undefined && verbOf(object) !== "skip";
}

function isTakenOver({ takesOver = [] }: ObjectStatus): boolean {
  return takesOver.length > 0;
}

function verbOf(object: ObjectStatus): Verb | undefined {
  const { action } = object;
  if (action === "keep") {
    return isRevertRequested(object) ? "acknowledge" : verbOfKeptObject(object);
  }
  if (action === "apply" || action === "revert" || action === "hold") {
    return isTakenOver(object) ? "take over" : writeVerbOf(object);
  }
  return action === "prune" ? "delete" : action;
}

/** The verb, if any, for an object whose action is `keep` (no apply). */
function verbOfKeptObject({ conditions, releases }: ObjectStatus): Verb | undefined {
  if (releases !== undefined) return "release";
  const hasOldPods = conditions.some(({ type }) =>
    ["RestartDue", "RestartMissed", "OldValue"].includes(type),
  );
  return hasOldPods ? "leave" : undefined;
}

/**
 * Whether an annotation requests a revert. Even with nothing to revert, removing that annotation is
 * a write.
 */
function isRevertRequested({ conditions }: ObjectStatus): boolean {
  return conditions.some(({ type }) => type === "RevertRequested");
}

function writeVerbOf({ action, appliedRevision, blockers, diff, writes = [] }: ObjectStatus): Verb {
  if (action === "revert" && appliedRevision !== "" && blockers.length === 0) return "revert";
  if (writes.includes("create")) return "create";
  if (appliedRevision !== "") return "change";
  const isLive = action === "hold" && diff?.source === "server" && diff.isNew !== true;
  return isLive || writes.includes("apply") ? "take over" : "create";
}

function listSteps(
  stack: StackStatus,
  changed: readonly ObjectStatus[],
  view: PlanView,
): readonly PlanStep[] {
  const groups = Map.groupBy(
    changed.toSorted((a, b) => a.tier - b.tier),
    (each) => (isWritten(each) ? view.steps.stepOf(each) : "unwritten"),
  );
  function entriesOf(key: PlanStep["step"]): readonly PlanEntry[] {
    const entries = (groups.get(key) ?? []).map((each) => describeObject(each, view));
    // A prune without a step is listed with its reason among the findings.
    return typeof key === "number" ? [...entries, ...describePrunes(stack, key, view)] : entries;
  }
  const numbers = [...new Set([...view.prunes.values(), ...groups.keys()])].filter(
    (key) => typeof key === "number",
  );
  const unnumbered = (["held", "unwritten"] as const).filter((key) => groups.has(key));
  return [...numbers.toSorted((a, b) => a - b), ...unnumbered].map((step) => ({
    step,
    entries: entriesOf(step),
  }));
}

function describePrunes(
  stack: StackStatus,
  step: number,
  { name, prunes }: PlanView,
): readonly PlanEntry[] {
  const orphans = stack.orphans.filter(({ id }) => prunes.get(id) === step);
  return orphans.map((orphan) => ({
    verb: "delete",
    text: `${name(orphan.id)}: ${explainOrphanOrigin(orphan, stack.rollback !== undefined)}${explainDataLoss(orphan)}`,
    notes: orphan.after ? [`after ${listText(orphan.after.map(name), EARLIER_NAMES_MAX)}`] : [],
    diff: [],
  }));
}

function describeObject(object: ObjectStatus, view: PlanView): PlanEntry {
  const { takesOver = [] } = object;
  const verb = verbOf(object) ?? "skip";
  const owners = takesOver.length === 0 ? "" : ` from ${takesOver.join(", ")}`;
  // A new object that is held has no diff.
  const isNew =
    object.diff === undefined ? object.appliedRevision === "" : object.diff.isNew === true;
  const hidesContent = isNew && !view.showsContent;
  const isOneLine = hidesContent && view.isLarge;
  const waits = describeWaits(object, view);
  const text = [
    `${view.name(object.id)}${versionText(object)}${owners}${restartText(object)}`,
    isSuppressedByObserveMode(object) ? ": observed, not written" : "",
    isOneLine && waits.length > 0 ? `: ${listText(waits, 1)}` : "",
  ].join("");
  const notes = [
    ...(isOneLine ? [] : waits),
    ...describeNotes({ ...object, blockers: [] }, view.nowMs),
  ];
  return { verb, text, notes, diff: hidesContent ? [] : listDiff(object) };
}

function versionText({ version: { declared, running } }: ObjectStatus): string {
  if (declared === null) return "";
  const others = running.filter((each) => each !== declared);
  return others.length === 0 ? ` (${declared})` : ` (${others.join(", ")} → ${declared})`;
}

const EARLIER_NAMES_MAX = 3;

/** A wait for an earlier step needs no reason, unless it is inferred. The others come first, and have theirs. */
function describeWaits(object: ObjectStatus, { name, steps }: PlanView): readonly string[] {
  const { action, blockers, id } = object;
  const isHeld = steps.stepOf(object) === "held";
  const groups = Map.groupBy(blockers, ({ to }) => !isHeld && to !== id && steps.writes(to));
  const ordering = groups.get(true) ?? [];
  const earlier = [...new Set(ordering.flatMap((each) => (isInferred(each) ? [] : name(each.to))))];
  return [
    ...(groups.get(false) ?? []).map((each) => explainHeld(each, name)),
    ...(earlier.length === 0 ? [] : [`after ${listText(earlier, EARLIER_NAMES_MAX)}`]),
    ...ordering.filter(isInferred).map((each) => `after ${nameCall(each, name)}`),
    ...listCallsTogether(object, steps.writes).map(
      (each) => `goes together with ${nameCall(each, name)}`,
    ),
    ...(action === "revert" && blockers.length > 0
      ? ["the revert of its drift does not wait"]
      : []),
  ];
}

const DIFF_LINES_MAX = 200;

/**
 * The lines of an object's diff. A revert without blockers has none, because its values are listed
 * with the drift.
 */
function listDiff({ action, blockers, diff }: ObjectStatus): readonly string[] {
  if (diff === undefined || (action === "revert" && blockers.length === 0)) return [];
  return diffLines(diff.fields, DIFF_LINES_MAX);
}

/**
 * The suffix that states whether pods restart. "No pod restarts" is mentioned only for a take-over.
 */
function restartText({ action, restartsPods, takesOver = [] }: ObjectStatus): string {
  if (restartsPods === true) return action === "restart" ? "" : "; its pods would be replaced";
  return restartsPods === false && takesOver.length > 0 ? "; no pod restarts" : "";
}

function countsText({ objects }: StackStatus, { prunes, steps: { stepOf } }: PlanView): string {
  const byVerb = Map.groupBy(objects, (each) => (stepOf(each) === "held" ? "held" : verbOf(each)));
  const counts = VERBS.flatMap((verb) => {
    const members = byVerb.get(verb) ?? [];
    const observedCount = members.filter(isSuppressedByObserveMode).length;
    const count = members.length - observedCount + (verb === "delete" ? prunes.size : 0);
    return [
      { count, label: verb === "skip" ? "skipped" : `to ${verb}` },
      { count: observedCount, label: `to ${verb} (observed only)` },
    ];
  });
  const parts = [
    ...counts,
    { count: byVerb.get("held")?.length ?? 0, label: "held" },
    { count: byVerb.get(undefined)?.length ?? 0, label: "unchanged" },
  ]
    .filter(({ count }) => count > 0)
    .map(({ count, label }) => `${count} ${label}`);
  return parts.length === 0 ? "nothing to do" : parts.join(", ");
}
