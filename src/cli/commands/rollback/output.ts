import { listText, shortCommit } from "../../../core/model/base/text.ts";
import { describeDowngrade, warnOfDowngrade } from "../../../core/plan/policy/downgrade.ts";
import type { RollbackDocument } from "../../../core/report/documents/rollback-document.ts";
import { listUnreadyIfApplied } from "../../../core/report/history/rollback-result.ts";
import {
  listActiveHooks,
  listLeftoverHooks,
  noteActiveHook,
  noteText,
  warnOfSecrets,
} from "../../../core/report/messages/incidents.ts";
import { describeOutcome, describeVersionChange } from "../../../core/report/messages/rollouts.ts";
import {
  type RollbackChoice,
  reverseVersions,
} from "../../../core/state/rollback/rollback-target.ts";
import {
  blamedCommit,
  changeOf,
  headlineOf,
  listNotableBlame,
  nameCandidates,
  nameRollout,
  recordedCommit,
} from "../../../core/state/status/named-commit.ts";
import type { RolloutRecord } from "../../../core/state/status/rollout-record.ts";
import type { StackStatus } from "../../../core/state/status/status-document.ts";
import { ageText } from "../../status/descriptions.ts";
import { listPlans } from "../../status/plan.ts";
import { type PlanParts, paintPlan } from "../../status/plan-parts.ts";
import { renderStatus } from "../../status/report.ts";
import { findingLine } from "../../status/summary.ts";
import { type Line, paintLines } from "../../terminal/line.ts";
import type { View } from "../../terminal/palette.ts";
import { listUnplannedDowngrades, mayRestoreChildren } from "./risks.ts";

const CHILDREN_SHOWN_MAX = 50;
const OBSTACLES_SHOWN_MAX = 10;

/** The initial document for a new or already active rollback. It omits the internal fields. */
export function describeChoice(
  name: string,
  choice: Exclude<RollbackChoice, { kind: "refused" }>,
  records: readonly RolloutRecord[] = [],
): RollbackDocument {
  const { toInputs: _, fromInputs: __, seen: ___, span: ____, ...rollback } = choice.rollback;
  const undone = choice.kind === "chosen" ? choice.undone : [];
  const [toChange, fromChange] = [
    recordedCommit(records, rollback.to),
    blamedCommit(records, rollback.from),
  ];
  return {
    name,
    rollback: choice.kind === "chosen" ? rollback : { ...rollback, toChange, fromChange },
    outcome: "planned",
    ...(choice.kind === "chosen" && { target: choice.target }),
    undone,
    versions: reverseVersions(undone),
    stacks: [],
  };
}

export function describeActiveHooks(
  status: StackStatus | undefined,
): Pick<RollbackDocument, "activeHooks"> {
  const activeHooks = status === undefined ? [] : [...listActiveHooks(status)];
  return activeHooks.length === 0 ? {} : { activeHooks };
}

/** A warning for each active hook, unless a status in `shownStacks` already warns of it. */
function warnOfActiveHooks(
  document: RollbackDocument,
  shownStacks: readonly StackStatus[] = [],
): readonly Line[] {
  const shownIds = new Set(shownStacks.flatMap(listLeftoverHooks));
  return [document, ...(document.children ?? [])]
    .flatMap(({ activeHooks = [] }) => activeHooks)
    .filter((id) => !shownIds.has(id))
    .map((id) => findingLine("warning", noteText(noteActiveHook(id)), "wait"));
}

function warnOfRestoredChildren(document: RollbackDocument): readonly Line[] {
  const need =
    "only while the agent can read Git; it is installed afresh, so deleted data and generated values do not come back";
  const texts =
    document.restoredChildren?.map((name) => `stack ${name} was removed, and returns ${need}`) ??
    (mayRestoreChildren(document) ? [`if a child has been removed since, it returns ${need}`] : []);
  return texts.slice(0, CHILDREN_SHOWN_MAX).map((text) => findingLine("warning", text, "wait"));
}

export function renderPreview(document: RollbackDocument, view: View): string {
  return paintPlan(listPreview(document, view), view.palette);
}

export function listPreview(
  document: RollbackDocument,
  view: View & { readonly isForAction?: boolean },
): PlanParts {
  const { name, plan, rollback, target, undone } = document;
  const head = [{ text: name, tone: "strong", role: "stack" }, ": "] as const;
  if (target === undefined) {
    const text = `a rollback to ${nameTarget(document)} was already requested ${ageText(rollback.since, view.nowMs)} ago; to go further back, ${view.isForAction === true ? "choose the commit" : "use --to"}`;
    return [[...head, text], ...warnOfActiveHooks(document), ...listObstacles(document)];
  }
  const rolloutsWithHooks = undone.filter(
    ({ startedHooks, startedJob }) => startedHooks ?? startedJob,
  );
  const commitsWithHooks = [...new Set(rolloutsWithHooks.map(nameRollout))].join(", ");
  const work = undone.some(({ startedJob }) => startedJob) ? "Jobs" : "hooks";
  const warning = `${work} started for ${commitsWithHooks}, and a rollback does not undo their work, such as a migration`;
  const lines: readonly Line[] = [
    [...head, `roll back to ${describeRollout(target, view)}`],
    ...undone.map((each): Line => [`  undoes ${describeRollout(each, view)}`]),
    ...warnOfRestoredChildren(document),
    ...warnOfDowngrades(document),
    ...(commitsWithHooks === "" ? [] : [findingLine("warning", warning, "wait")]),
    ...warnOfActiveHooks(document),
    ...warnOfSecrets(rollback).map((text) => findingLine("warning", text, "wait")),
    // The plan of a parent does not cover its children.
    ...(plan === undefined || document.children !== undefined ? listVersions(document) : []),
  ];
  const stacks = selectPlans(document);
  const options = { ...view, isForAction: true, holds: document.obstacles ?? [] };
  return [...lines, ...listPlans({ stacks }, options), ...listObstacles(document)];
}

function selectPlans({ children, plan }: RollbackDocument): readonly StackStatus[] {
  const childPlans = (children ?? [])
    .slice(0, CHILDREN_SHOWN_MAX)
    .flatMap((each) => each.plan ?? []);
  // "Nothing to do" would be wrong for a parent that only has children.
  return [...(plan ? [plan] : []), ...childPlans].filter(
    ({ objects, orphans, problems, refusals }) =>
      children === undefined ||
      objects.length + orphans.length + refusals.length + problems.length > 0,
  );
}

function warnOfDowngrades(document: RollbackDocument): readonly Line[] {
  const texts = listUnplannedDowngrades(document).map((each) =>
    document.rollback.allowsDowngrade
      ? `${each.id}: unless that is refused, ${warnOfDowngrade(each)}`
      : `${each.id}: the rollback may keep it, because a downgrade ${describeDowngrade(each)} may damage its data`,
  );
  return [...new Set(texts)].map((text) => findingLine("warning", text, "wait"));
}

/** The plans give the reasons for their own objects. */
function listObstacles(document: RollbackDocument): readonly Line[] {
  const { name, obstacles = [] } = document;
  const kept = explainKept(document);
  const keptLines: readonly Line[] = kept === undefined ? [] : [[`${name}: ${kept}`]];
  if (obstacles.length === 0 || document.keptVersions) return keptLines;
  const planned = new Set(selectPlans(document).map((each) => each.name));
  const texts = obstacles.map(({ stack, id, message }) =>
    id !== "" && planned.has(stack) ? id : `${id || `stack ${stack}`} (${message})`,
  );
  return [
    [
      { text: name, tone: "strong", role: "stack" },
      ": ",
      { text: "not everything can go back", tone: "wait", role: "warning" },
      `: ${listText(texts, OBSTACLES_SHOWN_MAX)}`,
    ],
    ...keptLines,
  ];
}

function explainKept({ keptForData, keptVersions, name }: RollbackDocument): string | undefined {
  if (keptForData) {
    return `the rollback keeps ${listText(keptForData, OBSTACLES_SHOWN_MAX)}, because a downgrade may damage data; push a fix, or run "lockstep rollback ${name} --allow-downgrade"`;
  }
  return (
    keptVersions &&
    `nothing goes back to an earlier version, because the rollback must keep ${listText(keptVersions, OBSTACLES_SHOWN_MAX)}; push a fix instead`
  );
}

function describeRollout(record: RolloutRecord, { nowMs }: View): string {
  const { author, commit, subject } = headlineOf(record);
  const age = ageText(record.start, nowMs);
  const details = [author, age && `${age} ago`, describeOutcome(record)].filter(
    (each) => each !== "",
  );
  return `${shortCommit(commit)} ${subject} (${details.join(", ")})`;
}

function listVersions({
  children = [],
  plan,
  planError,
  restoredChildren = [],
  versions,
}: RollbackDocument): readonly Line[] {
  const whyNoPlan = planError ?? "that needs the configuration file and Git";
  // A parent's rollout records also include some of its children's versions. List those only under the
  // child.
  const childObjectIds = new Set(children.flatMap((child) => child.versions.map(({ id }) => id)));
  const parentVersions = versions.filter(({ id }) => !childObjectIds.has(id));
  const hiddenCount = children.length - CHILDREN_SHOWN_MAX;
  const summary =
    parentVersions.length + childObjectIds.size + restoredChildren.length === 0
      ? "no version changes"
      : "these versions change:";
  return [
    ...(plan === undefined ? [`  no full plan: ${whyNoPlan}`] : []),
    `  according to the history, ${summary}`,
    ...parentVersions.map((each) => `    ${each.id}  ${describeVersionChange(each)}`),
    ...restoredChildren
      .slice(0, CHILDREN_SHOWN_MAX)
      .map((name) => `    stack ${name} is installed again`),
    ...children.slice(0, CHILDREN_SHOWN_MAX).flatMap(describeChild),
    ...(hiddenCount > 0 ? [`    and ${hiddenCount} more; --output json lists all`] : []),
    "  other changes are undone too, and new objects are deleted unless they hold data",
  ].map((text) => [text]);
}

function describeChild(
  child: NonNullable<RollbackDocument["children"]>[number],
): readonly string[] {
  if (child.isNew === true) {
    return [`    stack ${child.name} is new, and is removed unless it holds data`];
  }
  return [
    `    stack ${child.name} goes back too`,
    ...child.versions.map((each) => `      ${each.id}  ${describeVersionChange(each)}`),
    ...(child.planError === undefined ? [] : [`      no full plan: ${child.planError}`]),
  ];
}

export function renderOutcome(document: RollbackDocument, view: View): string {
  const { name, outcome, stacks } = document;
  const showsStatus = ["rolled-back", "failed", "in-progress"].includes(outcome);
  // A child that cannot come back has an error, but no revision.
  const shown = stacks.filter(
    ({ problems, refusals, revision }) =>
      showsStatus && (revision !== "" || problems.length + refusals.length > 0),
  );
  const lines = [
    ...warnOfActiveHooks(document, shown),
    [
      `${name}: ${explainKept(document) ?? explainPartResult(document) ?? explainOutcome(document)}`,
    ],
    ...adviseOnDependents(shown),
  ];
  return `\n${renderStatus({ stacks: shown }, view)}${paintLines(lines, view.palette)}`;
}

/** A newer dependent outside these stacks holds the rollback until someone acts on it. */
function adviseOnDependents(stacks: readonly StackStatus[]): readonly Line[] {
  const objects = stacks.flatMap((stack) => stack.objects);
  const ownIds = new Set(objects.map(({ id }) => id));
  const dependent = objects
    .flatMap(({ blockers }) => blockers)
    .find(({ reason, to }) => reason === "VersionAhead" && !ownIds.has(to));
  return dependent === undefined
    ? []
    : [[`  ${dependent.to} depends on the newer version; roll back its stack too`]];
}

/** The commits to blame, or else a range whose ends are those that the history shows. */
function describeCause({ rollback, target, undone }: RollbackDocument): string {
  const [newest] = undone;
  const blamed = newest ? listNotableBlame(newest) : [];
  if (blamed.length > 0) return `commit ${nameCandidates(blamed)}`;
  if (newest?.childrenOnly === true) return `the children's changes up to ${nameRollout(newest)}`;
  const to = target ? changeOf(target).commit : (rollback.toChange ?? rollback.to);
  const from = rollback.fromChange ?? recordedCommit(undone, rollback.from);
  return from === to
    ? "the chart, base or other input that changed"
    : `the stack's changes in ${shortCommit(to)}..${shortCommit(from)}`;
}

function nameTarget({ rollback, target }: RollbackDocument): string {
  return target ? nameRollout(target) : shortCommit(rollback.toChange ?? rollback.to);
}

/** For a rollback that has done all that it can, but is not complete. */
function explainPartResult(document: RollbackDocument): string | undefined {
  const { name, outcome, stacks } = document;
  const unready = stacks.map(listUnreadyIfApplied);
  const ids = unready.includes(undefined) ? [] : unready.flatMap((each) => each ?? []);
  if (ids.length === 0 || !["rolled-back", "failed"].includes(outcome)) return undefined;
  return `the rollback to ${nameTarget(document)} is applied, and waits for ${listText(ids, OBSTACLES_SHOWN_MAX)} to be ready; see "lockstep status ${name}"`;
}

function explainOutcome(document: RollbackDocument): string {
  const { name, outcome, stacks, unappliedCommit } = document;
  const subject = `the rollback to ${nameTarget(document)}`;
  switch (outcome) {
    case "rolled-back":
      if (unappliedCommit !== undefined) {
        return `${subject} is complete; "lockstep resume ${name}" ends it once ${shortCommit(unappliedCommit)} is fixed in Git`;
      }
      return `${subject} is complete; now fix or revert ${describeCause(document)}`;
    case "failed":
      return `${subject} makes no progress; it continues once the cause above is fixed`;
    case "ended":
      return `${subject} was ended by a newer commit or another command; see "lockstep status ${name}"`;
    case "no-agent":
      return `${subject} is stored, but no agent is running; start one, or run "lockstep sync --stack ${name}"`;
    case "suspended": {
      const children = stacks.slice(1).map((each) => each.name);
      if (children.length > 0) {
        return `${subject} is not complete, because of the suspension of ${listText(children, OBSTACLES_SHOWN_MAX)}; "lockstep resume <stack>" lets a stack go back`;
      }
      const { reason = "" } = stacks[0]?.suspended ?? {};
      return `${subject} is stored, but the stack is suspended${reason === "" ? "" : ` (${reason})`}; "lockstep resume" ends the suspension and lets it begin`;
    }
    case "planned":
    case "in-progress":
      return `stopped waiting; ${subject} continues, see "lockstep status ${name}"`;
  }
}
