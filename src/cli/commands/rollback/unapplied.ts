import type { StackSetup } from "../../../agent/runtime/setup.ts";
import { readStoredStatus } from "../../../agent/state/stored-status.ts";
import { ClusterError } from "../../../core/model/base/errors.ts";
import type { RollbackDocument } from "../../../core/report/documents/rollback-document.ts";
import type { StackStatus } from "../../../core/report/documents/status-document.ts";

/**
 * Finds a newest commit that is invalid and began no rollout. A user who means to undo that commit
 * would undo the rollout before it.
 * @param statuses The stored status of the stack, then those of its descendants.
 */
export async function readUnappliedCommit(
  setup: StackSetup,
  { undone: [newest] }: Pick<RollbackDocument, "undone">,
  statuses: readonly StackStatus[],
): Promise<Pick<RollbackDocument, "unappliedCommit">> {
  const [own] = statuses;
  if (newest === undefined || own === undefined) return {};
  // A child gets no commit that an ancestor rejects.
  const isHeld = own.refusals.some(({ code }) => code === "held-by-parent");
  const related = isHeld
    ? await readAncestorStatuses(setup)
    : statuses.filter(({ tip }) => tip === own.tip);
  const { tip = "" } = related.find(({ problems }) => problems.length > 0) ?? {};
  return tip === "" || tip === newest.commit ? {} : { unappliedCommit: tip };
}

/** A failed read is skipped, because it must not stop a rollback. */
async function readAncestorStatuses(setup: StackSetup): Promise<readonly StackStatus[]> {
  const statuses: StackStatus[] = [];
  for (const name of setup.config.parent?.lineage.toReversed() ?? []) {
    try {
      statuses.push((await readStoredStatus(setup, name)).status);
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      setup.ports.log.warn(`cannot read the status of stack ${name}: ${error.message}`);
    }
  }
  return statuses;
}
