import { groupBy } from "../../core/model/base/group-by.ts";
import { countText, shortCommit } from "../../core/model/base/text.ts";
import { diffLines } from "../../core/report/diff/lines.ts";
import { nameChange } from "../../core/report/documents/named-commit.ts";
import type {
  ObjectStatus,
  StackStatus,
  StatusDocument,
} from "../../core/report/documents/status-document.ts";
import { isStackOff, isTipRejected } from "../../core/report/documents/status-predicates.ts";
import { explainFailedRequests, explainSkippedFiles } from "../../core/report/messages/errors.ts";
import { explainClosedWindow } from "../../core/report/messages/incidents.ts";
import {
  createObjectNamer,
  describeVersion,
  groupByTier,
} from "../../core/report/messages/objects.ts";
import { explainUpgradeHold } from "../../core/rollout/reasons.ts";
import { type Line, paintSections } from "../terminal/line.ts";
import type { Tone, View } from "../terminal/palette.ts";
import { blockerAndNoteLines, describeBlocker, type TextOptions } from "./descriptions.ts";
import { listFindings } from "./findings.ts";
import {
  childSummaryLines,
  findingLine,
  listErrorsAndCycles,
  withoutRepeatedErrors,
} from "./summary.ts";

/**
 * The verbs for what a sync would do with an object. An unchanged object has none.
 * - `release`: stop managing some of its fields.
 * - `acknowledge`: only remove the annotation that requests a revert.
 * - `leave`: not restart its pods now, although a Secret or ConfigMap changed.
 */
const VERBS = [
  "take over",
  "create",
  "change",
  "recreate",
  "revert",
  "restart",
  "release",
  "delete",
  "hold",
  "acknowledge",
  "leave",
  "skip",
] as const;

type Verb = (typeof VERBS)[number];

/**
 * Renders a plan as text: take-overs from other field managers first, then the objects by tier,
 * then the counts. Unchanged objects are only counted.
 */
export function renderPlan(
  { stacks }: StatusDocument,
  { nowMs, palette, ref }: View & { readonly ref?: string | undefined },
  showsContent = false,
): string {
  const sections = withoutUnchangedChildren(stacks).map((stack) =>
    listPlan(markDeletedObjectsAsNew(withoutRepeatedErrors(stack)), nowMs, showsContent, ref),
  );
  return paintSections(sections, palette);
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
      // Ignore warnings (`lints`) about permissions: every child has one if the agent's roles are
      // derived from the manifests.
      lints.some(({ where }) => where !== "permissions") ||
      objects.some((each) => verbOf(each) !== undefined),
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
  readonly isRollback: boolean;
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
  nowMs: number,
  showsContent: boolean,
  ref: string | undefined,
): readonly Line[] {
  const changed = stack.objects.filter((object) => verbOf(object) !== undefined);
  const takenOverObjects = changed.filter(isTakenOver);
  const otherObjects = changed.filter((object) => !isTakenOver(object));
  const isLarge = changed.length > DETAILED_OBJECTS_MAX;
  const isRollback = stack.rollback !== undefined;
  const view = { name: createObjectNamer(stack), nowMs, showsContent, isLarge, isRollback };
  // `leftOut` lists the skipped files, which yield no Kubernetes objects.
  const { closedWindow, leftOut } = stack;
  const counts = [`  ${hasPlan(stack) ? countsText(stack) : "no plan"}; nothing was written`];
  const details: readonly Line[] = [
    ...listErrorsAndCycles(stack, ref),
    ...(closedWindow
      ? [findingLine("window", explainClosedWindow(closedWindow, nowMs), "wait")]
      : []),
    ...(stack.heldAfterUpgrade
      ? [findingLine("held", explainUpgradeHold(`move it to ${shortCommit(stack.tip)}`), "wait")]
      : []),
    ...childSummaryLines(stack, "planned"),
    ...(takenOverObjects.length === 0 ? [] : [["  currently owned by other field managers"]]),
    ...takenOverObjects.flatMap((object) => listObject(object, view)),
    ...groupByTier(otherObjects).flatMap(([tier, objects]) => [
      [`  tier ${tier}`],
      ...objects.flatMap((object) => listObject(object, view)),
    ]),
    ...listFindings(stack, { nowMs, tense: "planned" }),
    ...(leftOut === undefined ? [] : [[`  ${explainSkippedFiles(leftOut)}`]]),
  ];
  return [
    [{ text: stack.name, tone: "strong" }, ": ", headlineOf(stack)],
    ...(details.length > SHORT_PLAN_LINES_MAX ? [counts] : []),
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

const TONES: Readonly<Record<Verb, Tone>> = {
  create: "good",
  change: "good",
  restart: "good",
  delete: "bad",
  recreate: "bad",
  "take over": "wait",
  revert: "wait",
  release: "wait",
  hold: "wait",
  acknowledge: "wait",
  leave: "faint",
  skip: "faint",
};

/** The condition to add to the headline if the next sync would not execute the plan. */
function headlineCondition(stack: StackStatus): string {
  if (stack.suspended !== undefined) return ", if it were not suspended";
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
  if (action === "apply" || action === "revert") {
    return isTakenOver(object) ? "take over" : writeVerbOf(object);
  }
  return action === "prune" ? "delete" : action;
}

/** The verb, if any, for an object whose action is `keep` (no apply). */
function verbOfKeptObject({ conditions, releases }: ObjectStatus): Verb | undefined {
  if (releases !== undefined) return "release";
  return conditions.some(({ type }) => type === "RestartDue") ? "leave" : undefined;
}

/**
 * Whether an annotation requests a revert. Even with nothing to revert, removing that annotation is
 * a write.
 */
function isRevertRequested({ conditions }: ObjectStatus): boolean {
  return conditions.some(({ type }) => type === "RevertRequested");
}

function writeVerbOf({ action, appliedRevision, writes = [] }: ObjectStatus): Verb {
  if (action === "revert" && appliedRevision !== "") return "revert";
  if (writes.includes("create")) return "create";
  if (appliedRevision !== "") return "change";
  return writes.includes("apply") ? "take over" : "create";
}

function listObject(object: ObjectStatus, view: PlanView): readonly Line[] {
  const { takesOver = [] } = object;
  const verb = verbOf(object) ?? "skip";
  const ownersSuffix = takesOver.length === 0 ? "" : ` from ${takesOver.join(", ")}`;
  const takeOverSuffix =
    verb === "hold" && ownersSuffix !== "" ? `, then take it over${ownersSuffix}` : ownersSuffix;
  const version = describeVersion(object, view.isRollback);
  // A new object that is held has no diff.
  const isNew =
    object.diff === undefined ? object.appliedRevision === "" : object.diff.isNew === true;
  const hidesContent = isNew && !view.showsContent;
  const isOneLine = hidesContent && view.isLarge;
  return [
    [
      "    would ",
      { text: verb, tone: TONES[verb] },
      ` ${view.name(object.id)}${takeOverSuffix}${restartText(object)}`,
      version === "" ? "" : ` (${version})`,
      isSuppressedByObserveMode(object) ? ": observed, not written" : "",
      isOneLine ? firstBlockerText(object, view) : "",
    ],
    ...blockerAndNoteLines(isOneLine ? { ...object, blockers: [] } : object, view),
    ...(hidesContent ? [] : listDiff(object)),
  ];
}

function firstBlockerText({ blockers: [first, ...more] }: ObjectStatus, view: TextOptions): string {
  if (first === undefined) return "";
  return `: ${describeBlocker(first, view)}${more.length === 0 ? "" : `, and ${more.length} more`}`;
}

const DIFF_LINES_MAX = 200;

/**
 * The lines of an object's diff. A revert without blockers has none, because its values are listed
 * with the drift.
 */
function listDiff({ action, blockers, diff }: ObjectStatus): readonly Line[] {
  if (diff === undefined || (action === "revert" && blockers.length === 0)) return [];
  return diffLines(diff.fields, DIFF_LINES_MAX).map((text) => [
    "      ",
    text.startsWith(" ") ? text : { text, tone: text.startsWith("+") ? "good" : "bad" },
  ]);
}

/**
 * The suffix that states whether pods restart. "No pod restarts" is mentioned only for a take-over.
 */
function restartText({ action, restartsPods, takesOver = [] }: ObjectStatus): string {
  if (restartsPods === true) return action === "restart" ? "" : "; its pods would be replaced";
  return restartsPods === false && takesOver.length > 0 ? "; no pod restarts" : "";
}

function countsText(stack: StackStatus): string {
  const { objects } = stack;
  const orphanCount = findOrphansToDelete(stack).length;
  const byVerb = groupBy(objects, verbOf);
  const counts = VERBS.flatMap((verb) => {
    const members = byVerb.get(verb) ?? [];
    const observedCount = members.filter(isSuppressedByObserveMode).length;
    const count = members.length - observedCount + (verb === "delete" ? orphanCount : 0);
    return [
      { count, label: verb === "skip" ? "skipped" : `to ${verb}` },
      { count: observedCount, label: `to ${verb} (observed only)` },
    ];
  });
  const parts = [...counts, { count: byVerb.get(undefined)?.length ?? 0, label: "unchanged" }]
    .filter(({ count }) => count > 0)
    .map(({ count, label }) => `${count} ${label}`);
  return parts.length === 0 ? "nothing to do" : parts.join(", ");
}

/**
 * The orphans that a sync would delete. An orphan without `writes` (planned requests) is already
 * terminating, unless the stack is suspended: a suspended stack never lists writes.
 */
function findOrphansToDelete({ orphans, suspended }: StackStatus): StackStatus["orphans"] {
  return orphans.filter(
    ({ action, writes }) => action === "prune" && (writes !== undefined || suspended !== undefined),
  );
}
