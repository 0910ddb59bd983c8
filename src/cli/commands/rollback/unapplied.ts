import { shortCommit } from "../../../core/model/base/text.ts";
import type { RollbackDocument } from "../../../core/report/documents/rollback-document.ts";
import { changeOf, changingCommit, nameRollout } from "../../../core/state/status/named-commit.ts";
import type { StackStatus } from "../../../core/state/status/status-document.ts";

/**
 * Finds a newest commit that is invalid and began no rollout. A user who means to undo that commit
 * would undo the rollout before it.
 * @param statuses The stored status of the stack, then those of its descendants.
 */
export function findUnappliedCommit(
  { undone: [newest] }: Pick<RollbackDocument, "undone">,
  statuses: readonly StackStatus[],
): Pick<RollbackDocument, "unappliedCommit"> {
  const [own] = statuses;
  if (newest === undefined || own === undefined) return {};
  // A child may have been invalid since long before that commit.
  const related = statuses.filter(
    (each) => each === own || (each.tip === own.tip && changingCommit(each, each.tip) === own.tip),
  );
  const { tip = "" } = related.find(({ problems }) => problems.length > 0) ?? {};
  return tip === "" || tip === newest.commit ? {} : { unappliedCommit: tip };
}

/** The refusal of a rollback without `--to` after such a commit. */
export function explainUnappliedCommit(document: RollbackDocument): string | undefined {
  const { name, target, unappliedCommit, undone } = document;
  const [newest] = undone;
  if (unappliedCommit === undefined || newest === undefined || !target) return undefined;
  return `the newest commit, ${shortCommit(unappliedCommit)}, is invalid and was never applied, so it needs no rollback; to undo the earlier rollout of ${nameRollout(newest)} (${changeOf(newest).subject}), run "lockstep rollback ${name} --to ${nameRollout(target)}"`;
}
