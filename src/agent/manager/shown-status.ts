import { memoize, once } from "../../core/model/base/memoize.ts";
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

const readStored = memoize(({ revision, status }: StoredState) => {
  const stored = readStatus(status);
  if (stored?.inSync !== true || stored.revision === revision) return stored;
  // The leader stores a revision before it applies it, and the status afterwards.
  return withVerdict({ ...stored, reconciling: true }, false);
});

const onStandby = memoize(statusOnStandby);

const atStoredCommit = memoize(
  (status: StackStatus, revision: string): StackStatus => ({
    ...status,
    revision,
    tip: revision,
  }),
);

export function showStatus(stack: Reconciler): ShownStatus {
  const { elector, errors, setup, state, status } = stack;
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
    const shown = isKept ? setup.mask.apply(atStoredCommit(status, content.revision)) : status;
    return { isStandby, read: () => shown };
  }
  if (!isStateWatched(stack)) return { isStandby, read: () => status };
  const hasGit = !errors.has("source");
  return {
    isStandby,
    read: once(() => {
      const stored = readStored(content);
      return setup.mask.apply(
        stored?.name === status.name ? onStandby(status, stored, hasGit) : status,
      );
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
