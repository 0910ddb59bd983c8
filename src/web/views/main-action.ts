import { ACTION_VERBS, type Action } from "../../core/config/access/verbs.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { findNextStep } from "../../core/report/steps/next-step.ts";
import { triageOne } from "../../core/state/verdict/triage.ts";
import { findLastRollout } from "./rollouts.ts";

/** Of the advised actions, the one with the lowest number gets the main button. */
const RANKS: Readonly<Record<Action, number | "never">> = {
  // The waiting commit may be the fix, and the form shows its plan first.
  sync: 1,
  rollback: 2,
  // It repeats what a hook has half done.
  retry: "never",
  // It deploys what was rolled back, or reverts the edits made during a suspension.
  resume: "never",
  // It deletes objects, or deploys an older commit.
  confirm: "never",
  suspend: "never",
  hotfix: "never",
  restart: "never",
  fetch: "never",
};

/** The safe action of the next step, if it has one. */
export function findMainAction(stack: PageStack): Action | undefined {
  const { status } = stack;
  const { name, rollback, suspended } = status;
  if (rollback !== undefined || (suspended !== undefined && suspended.manual !== true)) {
    return undefined;
  }
  const { actions = [] } = findNextStep(triageOne(stack)) ?? {};
  const advised = new Set<string>(
    actions.flatMap((each) => (each.stack === name ? each.verb : [])),
  );
  // A rollback does not undo what a hook has half done.
  if (advised.has("retry")) advised.delete("rollback");
  // The waiting commit still has the change that was rolled back, and may not fix it.
  if (findLastRollout(stack)?.trigger === "rollback") advised.delete("sync");
  return ACTION_VERBS.filter((verb) => advised.has(verb) && RANKS[verb] !== "never").toSorted(
    (a, b) => Number(RANKS[a]) - Number(RANKS[b]),
  )[0];
}
