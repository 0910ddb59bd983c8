import type { ObjectKey } from "../../model/object/object-id.ts";
import { findLastWrite } from "../../state/inventory/last-write.ts";
import type { StoredState } from "../../state/objects/state-config-map.ts";
import { parseRollouts } from "../../state/records/rollout-history.ts";
import { readStatus } from "../../state/records/stored-status.ts";
import { findLive, type Snapshot } from "../model/snapshot.ts";

/** A write that is dated further ahead shows that the API server's clock cannot be compared with ours. */
const CLOCK_SKEW_MAX_MS = 60_000;

interface UnrecordedWrite {
  readonly key: ObjectKey;
  readonly commit: string;
  /** The status has another commit for the object. Otherwise it may only have been too large to list it. */
  readonly contradictsStatus: boolean;
}

/**
 * The writes to members that a state does not know. A commit is recorded before its first write, so
 * they show that the state is from an older backup.
 */
export function findUnrecordedWrites(
  state: Pick<StoredState, "revision" | "rollouts" | "status">,
  cluster: Pick<Snapshot, "members" | "nowMs" | "observations" | "rules">,
): readonly UnrecordedWrite[] {
  const rollouts = parseRollouts(state.rollouts);
  const { start = "", end = "" } = rollouts[0] ?? {};
  const { objects = [], orphans = [] } = readStatus(state.status) ?? {};
  const commitsByKey = new Map(objects.map(({ id, appliedRevision }) => [id, appliedRevision]));
  const knownCommits = new Set([...commitsByKey.values(), ...rollouts.map(({ commit }) => commit)]);
  const knownOrphans = new Set(orphans.map(({ id }) => id));
  return [...cluster.members].flatMap((key) => {
    const write = findLastWrite(findLive(key, cluster) ?? {}, cluster.rules);
    if (write === undefined || write.commit === state.revision || knownOrphans.has(key)) return [];
    const { commit, isRestored } = write;
    const atMs = write.atMs > cluster.nowMs + CLOCK_SKEW_MAX_MS ? -Infinity : write.atMs;
    const contradictsStatus = ![undefined, "", commit].includes(commitsByKey.get(key));
    // A later rollback, or its end, returns to a known commit. An unknown one may also be very old.
    const isLater = knownCommits.has(commit)
      ? contradictsStatus && atMs > Date.parse(end)
      : (contradictsStatus && !isRestored) || atMs > Date.parse(start);
    return isLater ? [{ key, commit, contradictsStatus }] : [];
  });
}

/** What became of the objects of a restored state. A release that only removes objects leaves no other sign. */
export interface Remains {
  /** Whether a member was neither lost nor restored with the state. */
  readonly hasSurvivor: boolean;
  /** Whether an object is gone, and no incomplete restore of the others explains that. */
  readonly hasGap: boolean;
}

export function assessRemains(
  state: Pick<StoredState, "status">,
  cluster: Pick<Snapshot, "members" | "observations" | "rules">,
): Remains {
  const writes = Array.from(cluster.members, (key) =>
    findLastWrite(findLive(key, cluster) ?? {}, cluster.rules),
  );
  const members: ReadonlySet<string> = cluster.members;
  const isAnyGone = (readStatus(state.status)?.objects ?? []).some(
    ({ appliedRevision, id, phase }) =>
      appliedRevision !== "" && phase !== "Done" && !members.has(id),
  );
  return {
    hasSurvivor: writes.some((each) => each?.isRestored === false),
    hasGap: isAnyGone && !writes.some((each) => each?.isRestored === true),
  };
}
