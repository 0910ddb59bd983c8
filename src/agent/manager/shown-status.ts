import { once } from "../../core/model/base/memoize.ts";
import type { Masked } from "../../core/model/masking/output-mask.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import type { StoredState } from "../../core/plan/inventory/state-config-map.ts";
import { readStatus } from "../../core/plan/inventory/stored-status.ts";
import type { StackStatus } from "../../core/report/documents/status-document.ts";
import { statusOnStandby } from "../../core/report/status/standby.ts";
import { withVerdict } from "../../core/report/verdict/assessment.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";

/** The status of a stack's last pass, as every replica shows it. */
export interface ShownStatus {
  readonly isStandby: boolean;
  /** A stored status is parsed only once someone looks. */
  readonly read: () => Masked<StackStatus>;
}

function readStored({ revision, status }: StoredState): StackStatus | undefined {
  const stored = readStatus(status);
  if (stored?.inSync !== true || stored.revision === revision) return stored;
  // The leader stores a revision before it applies it, and the status afterwards.
  return withVerdict({ ...stored, reconciling: true }, false);
}

function atStoredCommit(status: StackStatus, revision: string): StackStatus {
  return { ...status, revision, tip: revision };
}

export function showStatus(stack: Reconciler): ShownStatus {
  const { elector, errors, setup, state, status } = stack;
  const { mask, workingSet } = setup;
  const content = state.current?.content;
  const isStandby = !elector.isLeader && elector.otherHolder !== undefined;
  if (content === undefined || content.revision === "") return { isStandby, read: () => status };
  if (!isStandby) {
    // After a restart, a child is at its parent's tip, but keeps its stored commit if nothing else differs.
    const isKept =
      elector.isLeader &&
      setup.config.parent?.sharesCommit === true &&
      status.inSync &&
      status.revision !== content.revision;
    const shown = isKept
      ? mask.apply(workingSet.call(atStoredCommit, status, content.revision))
      : status;
    return { isStandby, read: () => shown };
  }
  if (!isStateWatched(stack)) return { isStandby, read: () => status };
  const hasGit = !errors.has("source");
  return {
    isStandby,
    read: once(() => {
      const stored = workingSet.call(readStored, content);
      if (stored?.name !== status.name) return status;
      return mask.apply(workingSet.call(statusOnStandby, status, stored, hasGit));
    }),
  };
}

/** Whether the cached state ConfigMap follows the leader's writes. Its watch starts with the first plan. */
function isStateWatched({ cache, errors, state, status }: Reconciler): boolean {
  return (
    cache.rollouts !== undefined &&
    status.notEnforcing === undefined &&
    !errors.has("cluster") &&
    !status.refusals.some(({ id }) => id === objectKey(state.ref.id))
  );
}
