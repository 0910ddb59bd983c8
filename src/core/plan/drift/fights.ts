import type { FoundDrift } from "../../drift/analysis.ts";
import { attributeTransferred, UNATTRIBUTED } from "../../drift/attribution.ts";
import type { Drift } from "../../drift/drift.ts";
import {
  chooseRevertTime,
  type ForeignChange,
  type ObjectFights,
  type RevertTime,
} from "../../drift/fights/fight.ts";
import { recordForeignChanges } from "../../drift/fights/history.ts";
import { affectsSecurity } from "../../drift/fights/security-fields.ts";
import { isOwnAnnotation } from "../../drift/own-annotations.ts";
import { attributeFromWatch } from "../../drift/watched-edits.ts";
import type { ObjectId } from "../../model/object/object-id.ts";
import { isLastAppliedAnnotationPath } from "../../state/status/drift-entries.ts";
import type { ObjectState } from "../desired/object-state.ts";
import type { Snapshot } from "../model/snapshot.ts";
import { isInRevertScope } from "../policy/revert-request.ts";
import { type DriftDecision, needsRevert } from "./detection.ts";
import { isWritable, leavesDrift, revertScopeOf } from "./revert.ts";

/** The state of the fights over one object. */
export interface FightDecision {
  /** Updated with this pass's observations. */
  readonly fights: ObjectFights;
  readonly foreignChanges: readonly ForeignChange[];
  readonly time: RevertTime;
  /** There is drift, but the rate limit has delayed or stopped its revert. */
  readonly isDeferred: boolean;
}

/** Decides when foreign changes may be reverted; `undefined` while the drift is unknown. */
export function decideFights(
  item: ObjectState,
  drift: DriftDecision,
  { rules, nowMs }: Pick<Snapshot, "rules" | "nowMs">,
): FightDecision | undefined {
  if (drift.hasQueries || drift.isDriftUnknown) return undefined;
  const fightContext = { rules: rules.fights, nowMs };
  const foreignChanges =
    isWritable(item) && !leavesDrift(item) ? findForeignChanges(item, drift) : [];
  const fights = recordForeignChanges(item.history.fights, foreignChanges, fightContext);
  const time = chooseRevertTime(fights, foreignChanges, fightContext);
  const isDue = time.atMs !== undefined && time.atMs <= nowMs;
  // A revert that a user requested is not rate-limited.
  const isRateLimited = !isDue && item.revertRequest?.scope === undefined;
  return { fights, foreignChanges, time, isDeferred: foreignChanges.length > 0 && isRateLimited };
}

function findForeignChanges(item: ObjectState, { found }: DriftDecision): readonly ForeignChange[] {
  const isGone = item.live === undefined && item.lastApplied.kind !== "none";
  if (isGone) return [foreignChangeOf(missingDrift(item.manifest.id))];
  const scope = revertScopeOf(item);
  // kubectl's last-applied annotation counts as a foreign change only after our first apply. By
  // then, it means that a client is still applying the object.
  const drifts = found
    .filter((each) => needsRevert(each) && isInRevertScope(each, scope))
    .filter(
      (each) => item.lastApplied.kind !== "none" || !isLastAppliedAnnotationPath(each.drift.path),
    )
    .map((each) => attributeDrift(each, item));
  const reportedDrifts = drifts.filter((drift) => !isOwnAnnotation(drift));
  if (reportedDrifts.length > 0) return reportedDrifts.map(foreignChangeOf);
  // Drift in Lockstep's own annotations counts for the whole object (the empty path), so that a
  // client that keeps rewriting only those is still rate-limited.
  return drifts.slice(0, 1).map((drift) => foreignChangeOf({ ...drift, path: "" }));
}

/** The drift of a deleted object. */
export function missingDrift(id: ObjectId): Drift {
  return { id, class: "missing", path: "", desired: undefined, live: undefined, ...UNATTRIBUTED };
}

function foreignChangeOf(drift: Drift): ForeignChange {
  const managers = [drift.manager, ...drift.sharedWith].filter((each) => each !== "");
  return { path: drift.path, managers, isNeverStopped: affectsSecurity(drift) };
}

/**
 * Names the manager that caused a drift: from `managedFields`, or else from a watched edit or an
 * earlier ownership transfer.
 */
export function attributeDrift(found: FoundDrift, { history, watchedEdits }: ObjectState): Drift {
  return attributeFromWatch(attributeTransferred(found, history.transferred), watchedEdits);
}
