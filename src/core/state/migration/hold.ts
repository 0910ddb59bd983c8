import { objectAt, valueAt } from "../../model/object/json.ts";
import { findReinstallTime } from "../../rollout/hooks/state.ts";
import { coverageOf, parseUpgrade, type StoredUpgradeHold } from "../holds/upgrade-record.ts";
import type { StackStatus } from "../status/status-document.ts";
import { isTipRejected } from "../status/status-predicates.ts";
import { recordIn, rolloutsIn, type StateData, statusIn } from "./state-data.ts";
import { findUnfinishedWork } from "./unfinished-work.ts";

/**
 * Holds every object that the previous agent had no plan to write, because the new one may render the same commit
 * differently. What an earlier upgrade holds stays held.
 */
export function withUpgradeHold(data: StateData): StateData {
  const { hold: earlier } = parseUpgrade(data["upgrade"]);
  const found = findHold(data);
  const hold = found && earlier ? carryForward(earlier, found) : (found ?? earlier);
  const from = hold === undefined ? data["revision"] : hold.commit;
  return {
    ...data,
    ...withUnseenInputs(data, from !== undefined),
    upgrade: from || hold ? JSON.stringify({ from: from || undefined, hold }) : "",
  };
}

/** `undefined` if the status does not show what the previous agent was about to write. */
function findHold(data: StateData): StoredUpgradeHold | undefined {
  const { revision = "", hooks = "" } = data;
  const status = statusIn(data);
  // The revision is stored before the first write of its rollout, and the status only afterwards.
  if (status === undefined || ![revision, ""].includes(status.revision)) return undefined;
  const work = findUnfinishedWork(status);
  const isRejected = isTipRejected(status);
  if (work === undefined || (revision === "" && !isRejected)) return undefined;
  const commit = isRejected ? status.tip : revision;
  const reinstalledAtMs = findReinstallTime(hooks);
  return {
    // A child whose declaration was never valid had no commit.
    ...(commit !== "" && { commit }),
    ...(isRejected && { isAhead: true }),
    ...findPinnedInputs(status, data),
    ...work,
    differing: [],
    ...describeChildren(status),
    ...(reinstalledAtMs !== undefined && { reinstalledAtMs }),
  };
}

/** A change of the inputs may be waiting behind a rollback or window, and must still count as one. */
function findPinnedInputs(
  { rollback, window }: StackStatus,
  data: StateData,
): Pick<StoredUpgradeHold, "inputs"> {
  return (rollback ?? window) ? { inputs: rolloutsIn(data)[0]?.inputs ?? "" } : {};
}

function describeChildren({ children }: StackStatus): Pick<StoredUpgradeHold, "busyChildren"> {
  if (children === undefined || children.total === 0) return {};
  const names = children.notInSync.flatMap(({ isProgressing, name }) =>
    isProgressing ? name : [],
  );
  return { busyChildren: names.length < children.progressing ? "all" : names };
}

function carryForward(
  earlier: StoredUpgradeHold,
  { commit, ...found }: StoredUpgradeHold,
): StoredUpgradeHold {
  const wasHeld = coverageOf(earlier);
  return {
    ...found,
    ...(earlier.commit !== undefined && commit !== undefined && { commit }),
    ...(earlier.isAhead && { isAhead: true }),
    released: found.released.filter((key) => !wasHeld(key)),
    refused: [...new Set([...earlier.refused, ...found.refused])],
    done: [...new Set([...earlier.done, ...found.done])],
    differing: earlier.differing,
  };
}

/**
 * The new agent may read the tip's inputs differently, or resolve its ref to another commit. That is no fix in Git,
 * so a rollback forgets what it has seen of them.
 */
function withUnseenInputs(data: StateData, isTipKnown: boolean): StateData {
  const rollback = recordIn(data, "rollback");
  const { baseline: _, inputs: __, ...seen } = objectAt(rollback, "seen") ?? {};
  // A fix that waits for its window stays a fix.
  if (valueAt(seen, "commit") === undefined || valueAt(seen, "isHeld") === true) return {};
  return { rollback: JSON.stringify({ ...rollback, seen: isTipKnown ? seen : undefined }) };
}
