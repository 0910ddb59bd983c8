import { isPinned } from "../state/status/holds.ts";
import { assess } from "../state/verdict/assessment.ts";
import type { StackRecord } from "./record.ts";
import { checkRollout } from "./rollout.ts";
import type { StacksView, Wait } from "./view.ts";
/**
 * Waits for a stack in an earlier sync wave.
 *
 * In Argo CD, waves only order the creation and change of Applications, so a broken Application
 * never holds the commits of the others. To match that, an earlier stack that will not progress by
 * itself holds only the first installation of the waiting stack. An installed earlier stack holds
 * nothing if its new commit is invalid or its last pass failed.
 */
export function checkWave(record: StackRecord, view: StacksView): Wait | undefined {
  const wait = checkRollout(record, view);
  if (wait === undefined || record.readError !== undefined) return wait;
  const { status, tip } = record;
  const isBroken = wait.reason === "Refused" || wait.reason === "Unreadable";
  const isAssessed =
    (status.revision === tip.commit || isPinned(status)) && status.rollout !== undefined;
  const isStuck = isBroken || (wait.reason !== "Cycle" && isAssessed && assess(status).isQuiescent);
  if ((isStuck && isInstalled(view.own)) || (isBroken && isInstalled(record))) return undefined;
  return { ...wait, have: `it is in an earlier sync wave, and ${wait.have}` };
}

/** A removed stack has only orphans left. */
function isInstalled({ config, status }: StackRecord): boolean {
  return (
    config.parent?.isRemoved === true ||
    status.objects.some(({ appliedRevision }) => appliedRevision !== "")
  );
}
