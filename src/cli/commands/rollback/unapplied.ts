import type { RollbackDocument } from "../../../core/report/documents/rollback-document.ts";
import type { StackStatus } from "../../../core/report/documents/status-document.ts";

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
  const related = statuses.filter(({ tip }) => tip === own.tip);
  const { tip = "" } = related.find(({ problems }) => problems.length > 0) ?? {};
  return tip === "" || tip === newest.commit ? {} : { unappliedCommit: tip };
}
