import { describeMark, findProtection } from "../../catalogue/protections/matching.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { uidOf } from "../../model/object/live-object.ts";
import { objectKey } from "../../model/object/object-id.ts";
import type { Plan } from "../model/plan.ts";
import { findLive, type Snapshot } from "../model/snapshot.ts";

/** They take 65 kB of the state ConfigMap. Further orphans are confirmed only at their commit. */
const CONFIRMED_ORPHANS_MAX = 5_000;

/** The last group of a UUID has 48 random bits, which is enough within one stack. */
function shortUidOf(object: JsonObject): string {
  return uidOf(object).slice(-12);
}

/** The revision of a local folder. */
export const WORKING_TREE = "working-tree";

/** What to pass to `--confirm-prune`. A local folder has to be committed first. */
export function nameCommitToConfirm({ desired: { revision } }: Pick<Snapshot, "desired">): string {
  return revision === WORKING_TREE ? "<commit>" : revision.slice(0, 10);
}

/** Whether a user has confirmed the stack's revision, with a command or a trailer. */
export function isRevisionConfirmed({ confirmedPrune, desired }: Snapshot): boolean {
  return confirmedPrune === desired.revision;
}

/** Whether a user confirmed the orphan's prune, at this commit or an earlier one. */
export function isConfirmed(object: JsonObject, snapshot: Snapshot): boolean {
  return (
    isRevisionConfirmed(snapshot) || snapshot.confirmedOrphans?.has(shortUidOf(object)) === true
  );
}

/**
 * The orphans to record as confirmed, so that the next commit does not interrupt their prune. An object
 * leaves the list when it is gone, kept or back in Git. A stack adds none while it may not write, or
 * is unsure of its orphans.
 */
export function listConfirmedOrphans(
  plan: Plan,
  snapshot: Snapshot,
): readonly string[] | undefined {
  const isPaused =
    snapshot.family?.removal?.isUndecided === true ||
    snapshot.isTipUnknown === true ||
    snapshot.unparsed.length > 0 ||
    snapshot.isSuspended === true ||
    snapshot.rules.modeOverride !== undefined;
  const confirmations = isPaused ? { ...snapshot, confirmedPrune: "" } : snapshot;
  const uids = plan.orphans
    .filter(({ action, hook }) => action !== "keep" && !hook)
    .map(({ ref }) => findLive(objectKey(ref.id), snapshot))
    .flatMap((object) => (object && isConfirmed(object, confirmations) ? shortUidOf(object) : []));
  return uids.length === 0 ? undefined : uids.toSorted().slice(0, CONFIRMED_ORPHANS_MAX);
}

/**
 * Describes the label or annotation that requires a confirmation before the object is pruned.
 * `undefined` if there is none, or if the prune is already confirmed.
 */
export function findMissingConfirmation(
  object: JsonObject,
  snapshot: Snapshot,
): string | undefined {
  const protection = findProtection(object, ["confirm"]);
  if (protection === undefined || isConfirmed(object, snapshot)) return undefined;
  return `${describeMark(protection)}: ${protection.value} asks for confirmation`;
}
