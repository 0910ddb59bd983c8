import type { RolloutRecord } from "../../state/status/rollout-record.ts";
import type { StackStatus } from "../../state/status/status-document.ts";
import { isSettled, withoutReady } from "../../state/status/status-predicates.ts";
import type { RollbackDocument } from "../documents/rollback-document.ts";

/** The ids of a stack's own objects that are not ready. `undefined` while a change is held or refused. */
export function listUnreadyIfApplied(status: StackStatus): readonly string[] | undefined {
  const { objects, refusals, revision, rollback, rollout, tip } = status;
  const unready = withoutReady(objects).filter((each) => !isSettled(each));
  const isApplied =
    rollout !== undefined &&
    revision === (rollback?.to ?? tip) &&
    refusals.every(({ id }) => id === "") &&
    unready.every(({ blockers, phase }) => blockers.length === 0 && phase !== "DelayingChanges");
  return isApplied ? unready.map(({ id }) => id) : undefined;
}

/** Whether all that a rollback changes is ready, and only other objects are not, such as a caller in its back-off. */
export function awaitsOnlyUnchanged(
  status: StackStatus,
  newest: RolloutRecord | undefined,
): boolean {
  const { number, trigger, versions = [], watch } = newest ?? {};
  if (trigger !== "rollback" || watch === undefined || watch.isTruncated === true) return false;
  const changed = new Set([
    ...versions.map(({ id }) => id),
    ...watch.workloads.flatMap(({ id, rollout, source }) =>
      [rollout, source?.rollout].includes(number) ? id : [],
    ),
  ]);
  return listUnreadyIfApplied(status)?.every((id) => !changed.has(id)) === true;
}

/** The objects whose version should go back, if the rollback keeps every one of them as it is. Otherwise none. */
export function listIfAllKept(
  document: Pick<RollbackDocument, "children" | "versions">,
  statuses: readonly StackStatus[],
): readonly string[] {
  const versions = [document, ...(document.children ?? [])].flatMap((each) => each.versions);
  const ids = new Set(versions.flatMap(({ after, before, id }) => (after && before ? id : [])));
  const kept = statuses.flatMap(({ objects }) =>
    objects.flatMap(({ id, mode }) => (mode === "create-only" && ids.has(id) ? id : [])),
  );
  return new Set(kept).size === ids.size ? kept : [];
}

/** The objects that only `--allow-downgrade` takes back. */
export function listKeptForData(statuses: readonly StackStatus[]): readonly string[] {
  return statuses.flatMap(({ lints }) =>
    lints.flatMap(({ code, where }) => (code === "VersionKept" ? where : [])),
  );
}

/** Whether a rollback that had ended takes back what it kept. That is a rollout of its own. */
export function isLateDowngrade(
  newest: RolloutRecord | undefined,
  changes: readonly Pick<RolloutRecord, "versions">[],
  { allowsDowngrade }: { readonly allowsDowngrade?: boolean },
): boolean {
  if (allowsDowngrade !== true || newest?.outcome !== "succeeded") return false;
  const recorded = new Set(newest.versions.map(({ id }) => id));
  return changes.some(({ versions }) => versions.some(({ id }) => !recorded.has(id)));
}
