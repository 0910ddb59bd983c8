import { diffLines } from "../../core/report/diff/lines.ts";
import type { PlanEntry } from "../../core/report/diff/plan-blocks.ts";
import { explainHeld } from "../../core/report/messages/blockers.ts";
import {
  explainDataLoss,
  explainOrphanOrigin,
  withoutConfirmationAdvice,
} from "../../core/report/messages/outcomes.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { createObjectNamer } from "../../core/state/wording/objects.ts";
import type { PlanParts } from "./plan-parts.ts";

const DIFF_LINES_MAX = 200;

/** The writes and deletions that a confirmation of a prune allows, and no other step of the plans. */
export function listConfirmed(plans: readonly StackStatus[]): PlanParts {
  return plans.flatMap((plan): PlanParts => {
    const entries = listEntries(withoutConfirmationAdvice(plan));
    const name = { text: plan.name, tone: "strong", role: "stack" } as const;
    return entries.length === 0 ? [] : [[name, ": what it allows"], { step: 1, entries }];
  });
}

export function listConfirmedIds(plans: readonly StackStatus[]): readonly string[] {
  return plans
    .map(selectConfirmed)
    .flatMap(({ objects, orphans }) => [...objects, ...orphans].map(({ id }) => id))
    .toSorted();
}

/** A stack that is planned alone lacks its family's count of prunes, so each of its deletions may be a held one. */
function selectConfirmed({
  objects,
  orphans,
}: StackStatus): Pick<StackStatus, "objects" | "orphans"> {
  return {
    objects: objects.filter(({ blockers }) => blockers.some(({ confirm }) => confirm)),
    orphans: orphans.filter(
      ({ action, confirm, hook, terminating }) =>
        confirm !== undefined || (action !== "keep" && !hook && !terminating),
    ),
  };
}

function listEntries(plan: StackStatus): readonly PlanEntry[] {
  const name = createObjectNamer(plan);
  const { objects, orphans } = selectConfirmed(plan);
  const writes = objects.map(
    ({ appliedRevision, blockers, diff, id }): PlanEntry => ({
      verb: appliedRevision === "" ? "create" : "change",
      text: name(id),
      notes: blockers.map((each) => explainHeld(each, name)),
      diff: diff === undefined || diff.isNew ? [] : diffLines(diff.fields, DIFF_LINES_MAX),
    }),
  );
  const deletions = orphans.map(
    (each): PlanEntry => ({
      verb: "delete",
      text: `${name(each.id)}: ${explainOrphanOrigin(each, plan.rollback !== undefined)}${explainDataLoss(each)}`,
      notes: each.action === "hold" && each.reason !== "" ? [`held so far: ${each.reason}`] : [],
      diff: [],
    }),
  );
  return [...writes, ...deletions];
}
