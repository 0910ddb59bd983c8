import { uniqueBy } from "../../model/base/collections.ts";
import { explainProblem } from "../../model/base/problem.ts";
import { countText, shortCommit } from "../../model/base/text.ts";
import { reasonInfo } from "../../rollout/reasons.ts";
import {
  type BlockerStatus,
  type ObjectStatus,
  type StackStatus,
} from "../../state/status/status-document.ts";
import { createObjectNamer, type ObjectNamer } from "../../state/wording/objects.ts";
import { explainHeld } from "../messages/blockers.ts";
import { markdownSentence } from "../messages/markdown.ts";
import { describeMissingPermissions, isMissingPermission } from "../messages/permissions.ts";

/** The most warnings about changes in the review of one stack. The status has the others. */
const WARNINGS_MAX = 10;

/** Something that would stop a sync, or a part of it. */
export interface PredictedFailure {
  /** An object's id, a location in a file, or empty for the whole stack. */
  readonly where: string;
  readonly code: string;
  readonly message: string;
  /** As in the published `ErrorStatus`: set if RBAC denied a request of the stack's `serviceAccount`. */
  readonly tenant?: true;
}

/** A plan, arranged for a reviewer. */
export interface Review {
  readonly name: ObjectNamer;
  /** The whole plan, which numbers the steps of `changes`. Absent for a review of several stacks. */
  readonly plan?: StackStatus;
  readonly changes: readonly ObjectStatus[];
  readonly orphans: StackStatus["orphans"];
  readonly failures: readonly PredictedFailure[];
  /** Paragraphs of Markdown to show above the tables. */
  readonly notes: readonly string[];
  /** Text to show instead of the counts, such as `not previewed`. */
  readonly summary?: string;
  /** The unmerged ref that was planned, quoted for a shell. */
  readonly ref?: string | undefined;
}

export function reviewPlan(status: StackStatus): Review {
  const isValid = status.problems.length === 0;
  const changes = status.objects.filter(
    ({ action }) => isValid && action !== "keep" && action !== "skip",
  );
  const warnings = status.lints.filter(({ objects }) =>
    objects?.some((key) => changes.some(({ id }) => id === key)),
  );
  return {
    name: createObjectNamer(status),
    plan: status,
    changes,
    orphans: isValid ? status.orphans : [],
    failures: findFailures(status),
    notes: [
      status.rolledBackTo === undefined
        ? []
        : [`The stack is rolled back: ${explainRolledBackPlan(status.rolledBackTo)}.`],
      status.suspended === undefined
        ? []
        : ["The stack is suspended. Nothing is applied until it is resumed."],
      warnings
        .slice(0, WARNINGS_MAX)
        .map(({ where, what }) => `**Warning:** ${markdownSentence(`${where}: ${what}`)}`),
    ].flat(),
  };
}

function findFailures(status: StackStatus): readonly PredictedFailure[] {
  const name = createObjectNamer(status);
  // Every member of a cycle has an error that lists the whole cycle, so only the first is kept.
  const duplicateCycleIds = new Set(
    status.cycles.flatMap((ids) => ids.filter((id) => id !== ids[0])),
  );
  // Blockers have no `tenant` flag, so they take it from the stack's errors.
  const tenant = status.refusals.find((each) => each.tenant)?.tenant;
  const unconfirmedOrphan = status.orphans.find(({ confirm }) => confirm !== undefined);
  return [
    ...status.problems.map((each) => ({
      where: each.where,
      code: "validation",
      message: explainProblem(each),
    })),
    // `refusals` are API errors.
    ...status.refusals
      .filter(({ id }) => !duplicateCycleIds.has(id))
      .map(({ id, ...error }) => ({ ...error, where: id })),
    ...status.objects.flatMap(({ id, blockers, conditions }) => [
      ...blockers
        .filter((each) => isFailing(each, id))
        .map((each) => ({
          where: id,
          code: each.reason,
          message: explainHeld(each, name),
          ...(tenant && { tenant }),
        })),
      ...conditions
        .filter(({ type }) => type === "Deadlock")
        .map(({ type, message }) => ({ where: id, code: type, message })),
    ]),
    ...(unconfirmedOrphan === undefined
      ? []
      : [{ where: "", code: "prune-limit", message: unconfirmedOrphan.reason }]),
  ];
}

/**
 * Whether a blocker is listed under "Would fail". An `own-object` reason counts only if the blocker
 * names the object itself. For example, an object of an unserved kind fails, unless its blocker
 * names a CRD in the same commit.
 */
function isFailing({ reason, to }: BlockerStatus, id: string): boolean {
  const { failsPreview } = reasonInfo(reason);
  return failsPreview === "always" || (failsPreview === "own-object" && to === id);
}

/**
 * The failures without duplicates. All members of a deadlock have the same error, and all missing
 * permissions are listed together.
 */
export function distinctFailures({ failures, ref }: Review): readonly PredictedFailure[] {
  const denials = describeMissingPermissions(failures, ref);
  return [
    ...denials.map((message) => ({ where: "", code: "missing-permission", message })),
    ...uniqueBy(
      failures.filter(({ message }) => !isMissingPermission(message)),
      ({ where, code, message }) => (code === "Deadlock" ? message : where + message),
    ),
  ];
}

export function changeVerb({ action, diff, takesOver }: ObjectStatus): string {
  if (diff?.isNew === true) return "create";
  if (takesOver !== undefined) return "take over";
  return action === "recreate" || action === "restart" || action === "revert" ? action : "change";
}

/** One line of counts, without names or values. */
export function summarizeReview(review: Review): string {
  if (review.summary !== undefined) return review.summary;
  const verbs = [
    ...review.changes.map(changeVerb),
    ...review.orphans.map(({ action }) => (action === "keep" ? "leave behind" : "prune")),
  ];
  const errorCount = distinctFailures(review).length;
  const counts = [...new Set(verbs)].map(
    (verb) => `${verbs.filter((each) => each === verb).length} to ${verb}`,
  );
  const text = [...(errorCount === 0 ? [] : [countText(errorCount, "error")]), ...counts].join(
    ", ",
  );
  const losesData = review.orphans.some(({ dataLoss }) => dataLoss !== undefined);
  return losesData ? `${text}; this deletes data` : text || "no changes";
}

/** Why the plan of a rolled-back stack may not be applied. */
export function explainRolledBackPlan(commit: string): string {
  return `it stays at ${shortCommit(commit)} until Git has a fix, or a resume ends the rollback`;
}
