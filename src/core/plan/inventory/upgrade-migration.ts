import { parseJson, valueAt } from "../../model/object/json.ts";
import type { StackStatus } from "../../report/documents/status-document.ts";
import { isTipRejected } from "../../report/documents/status-predicates.ts";
import { readStatus } from "./stored-status.ts";
import {
  describeRejection,
  EDITION,
  findReinstallTime,
  NO_UPGRADE,
  parseUpgrade,
  type StoredHold,
  type StoredUpgrade,
} from "./stored-upgrade.ts";
import { findPause, findUnfinishedWork } from "./unfinished-work.ts";

/** The keys of the state ConfigMap that show what the previous version of the agent was doing. */
interface EarlierState {
  readonly upgrade: string;
  readonly revision: string;
  readonly status: string;
  readonly childSettings: string;
  readonly hooks: string;
}

/** The record of the current edition. A state that was written under earlier rules gets a hold. */
export function migrateUpgrade(state: EarlierState): string {
  if (state.upgrade === NO_UPGRADE) return NO_UPGRADE;
  const earlier = parseUpgrade(state.upgrade) ?? { edition: 1 };
  if (earlier.edition >= EDITION) return state.upgrade;
  const found = findHold(state, earlier.edition);
  const unfinished = earlier.hold?.isReleased === true ? undefined : earlier.hold;
  const hold = unfinished === undefined ? found : carryForward(unfinished, found);
  const from = state.revision || hold?.commit;
  const waiting = findWait(state);
  const paused = waiting && hold && { waitedFor: "resume", ...hold };
  const logins = findLogins(state, earlier);
  return JSON.stringify({ edition: EDITION, from, hold: paused ?? hold, logins, waiting });
}

/** Before edition 6, a child could read any repository with its parent's credentials. */
function findLogins(
  { childSettings, revision }: EarlierState,
  { edition, logins }: StoredUpgrade,
): StoredUpgrade["logins"] {
  return edition < 6 && childSettings !== "" && revision !== "" ? { at: revision } : logins;
}

/** Earlier rules passed a manual sync, a suspension or a sync window of Flux or Argo CD on to all descendants. */
function findWait({
  childSettings,
  revision,
  status: text,
}: EarlierState): StoredUpgrade["waiting"] {
  const [settings, status] = [parseJson(childSettings), readStatus(text)];
  if (valueAt(settings, "tool") === undefined || status?.inSync !== false) return undefined;
  const { suspended, suspendedInGit, tip, window } = status;
  // The child was not given the commit that waited.
  if (window?.inheritedFrom !== undefined) return { commit: "" };
  // `lockstep suspend` hides that a stack is manual.
  const isManual = suspended?.manual ?? valueAt(settings, "declared", "apply", "manual") === true;
  const wasHeld = (suspended !== undefined && isManual) || suspendedInGit !== undefined;
  return wasHeld ? { commit: revision || tip } : undefined;
}

function findHold(state: EarlierState, since: number): StoredHold | undefined {
  const { revision } = state;
  const status = readStatus(state.status);
  // The revision is stored before the first write of its rollout, and the status only afterwards.
  if (status === undefined || ![revision, ""].includes(status.revision)) return undefined;
  const isRejected = isTipRejected(status);
  const work = revision === "" && !isRejected ? undefined : findUnfinishedWork(status);
  if (work === undefined) return undefined;
  const [waitedFor, reinstalledAtMs] = [findPause(status), findReinstallTime(state.hooks)];
  return {
    since,
    commit: isRejected ? status.tip : revision,
    tip: status.tip,
    sharedCommit: valueAt(parseJson(state.childSettings), "sharesCommit") === true,
    ...work,
    ...describeChildren(status),
    ...(revision !== "" && { runs: revision }),
    ...(isRejected && { rejection: describeRejection(status) }),
    ...(waitedFor && { waitedFor }),
    ...(reinstalledAtMs !== undefined && { reinstalledAtMs }),
  };
}

function describeChildren({ children }: StackStatus): Pick<StoredHold, "busyChildren"> {
  if (children === undefined || children.total === 0) return {};
  const names = children.notInSync.flatMap(({ isProgressing, name }) =>
    isProgressing ? name : [],
  );
  return { busyChildren: names.length < children.progressing ? "all" : names };
}

/** The stack has not changed since an earlier upgrade, so all that was held then stays held. */
function carryForward(earlier: StoredHold, found: StoredHold | undefined): StoredHold {
  // The new rules may read the settings differently again.
  const { settings: _, ...kept } = earlier;
  const carried = { ...kept, isCarried: true } as const;
  if (found === undefined) return carried;
  const wasPending = new Set(earlier.pending);
  const hold = {
    ...carried,
    ...found,
    pending: found.pending.filter((key) => wasPending.has(key)),
    refused: [...new Set([...(earlier.refused ?? []), ...(found.refused ?? [])])],
    done: [...new Set([...earlier.done, ...found.done])],
  };
  if (earlier.runs === undefined) return hold;
  // The status of a pinned stack names the tip that the pin keeps it from.
  const { commit, rejection, runs, sharedCommit, since = 1, tip = runs } = earlier;
  return {
    ...hold,
    commit: rejection === undefined ? runs : commit,
    runs,
    sharedCommit,
    since,
    tip,
  };
}
