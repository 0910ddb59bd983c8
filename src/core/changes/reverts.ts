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
      (_, newest) =>
        newest < index && isTakenBack(change, own.slice(newest, index), own[index + 1]),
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
 * Whether the stack, all objects of the change, or one of its versions is as before it.
 * @param later The own changes after it, newest first.
 */
function isTakenBack(
  change: LoggedChange,
  later: readonly LoggedChange[],
  previous: LoggedChange | undefined,
): boolean {
  if (haveSameResult(change, previous)) return false;
  const [newest] = later;
  const isVersionBack = newest?.objects?.some(
    ({ id, version }) =>
      version?.after &&
      change.objects?.find((each) => each.id === id)?.version?.before === version.after,
  );
  return (
    isVersionBack === true ||
    haveSameResult(newest, previous) ||
    findRemains(change, later, previous).state === "reverted"
  );
}
