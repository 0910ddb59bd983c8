import type { ChangeLog, LoggedChange } from "./log.ts";
import { findRemains, haveSameResult, isOwnChange } from "./remains.ts";

/** A change that a later one has taken back. Every commit between the two has it. */
export interface RevertedChange {
  readonly change: LoggedChange;
  readonly revert: LoggedChange;
  /** The change, and those after it that the revert has overwritten too. */
  readonly undone: readonly LoggedChange[];
}

/** The changes that were taken back in Git, whether or not the stack runs the revert. */
export function listReverts({ changes }: ChangeLog): readonly RevertedChange[] {
  const own = changes.filter(isOwnChange);
  return own.flatMap((change, index) => {
    const end = own.findLastIndex(
      (each, later) => later < index && isTakenBack(change, each, own[index + 1]),
    );
    const revert = own[end];
    if (revert === undefined) return [];
    const overwritten = own
      .slice(end + 1, index)
      .filter((each) => findRemains(each, [revert], undefined).state !== "live");
    return { change, revert, undone: [change, ...overwritten] };
  });
}

/**
 * Whether the stack, or one of the versions that the change brought, is as before it. An object that merely
 * returns, such as a count of replicas, says nothing against the commits in between.
 */
function isTakenBack(
  change: LoggedChange,
  later: LoggedChange,
  previous: LoggedChange | undefined,
): boolean {
  if (haveSameResult(change, previous)) return false;
  const isVersionBack = later.objects?.some(
    ({ id, version }) =>
      version?.after &&
      change.objects?.find((each) => each.id === id)?.version?.before === version.after,
  );
  return isVersionBack === true || haveSameResult(later, previous);
}
