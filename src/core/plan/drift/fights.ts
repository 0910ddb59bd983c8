import { isLastApplied } from "../../documents/drift-entries.ts";
import { attributeTransferred } from "../../drift/attribution.ts";
import type { FoundDrift } from "../../drift/context.ts";
import type { Drift } from "../../drift/drift.ts";
import {
  chooseRevertTime,
  type ObjectFights,
  type RevertTime,
  type Taking,
} from "../../drift/fights/fight.ts";
import { noteTaken } from "../../drift/fights/history.ts";
import { isNeverStopped } from "../../drift/fights/security-fields.ts";
import { isOwnAnnotation } from "../../drift/own-annotations.ts";
import { attributeSeen } from "../../drift/seen-edits.ts";
import type { ObjectId } from "../../object/object-id.ts";
import type { ObjectCase } from "../desired/object-case.ts";
import type { Look } from "../model/look.ts";
import { isInScope } from "../policy/revert-request.ts";
import { type DriftDecision, isToRevert } from "./detection.ts";
import { isWritable, scopeOf } from "./revert.ts";

/** What one look says of the fights for one object. */
export interface FightDecision {
  /** With what this look saw. */
  readonly fights: ObjectFights;
  readonly takings: readonly Taking[];
  readonly time: RevertTime;
  /** There is something to take back, and it is not the time for it. */
  readonly isHeldOff: boolean;
}

/** Decides when what others took of an object may be taken back; `undefined`: nobody knows now what they took. */
export function decideFights(
  item: ObjectCase,
  drift: DriftDecision,
  { rules, nowMs }: Pick<Look, "rules" | "nowMs">,
): FightDecision | undefined {
  if (drift.isAsking || drift.isUnsettled) return undefined;
  const at = { rules: rules.fights, nowMs };
  const takings = isWritable(item) ? findTakings(item, drift) : [];
  const fights = noteTaken(item.memory.fights, takings, at);
  const time = chooseRevertTime(fights, takings, at);
  const isDue = time.atMs !== undefined && time.atMs <= nowMs;
  // A person's word does not wait.
  const isPutOff = !isDue && item.request?.scope === undefined;
  return { fights, takings, time, isHeldOff: takings.length > 0 && isPutOff };
}

function findTakings(item: ObjectCase, { found }: DriftDecision): readonly Taking[] {
  const isGone = item.live === undefined && item.lastApplied.kind !== "none";
  if (isGone) return [takingOf(missingDrift(item.manifest.id))];
  const scope = scopeOf(item);
  // Removing kubectl's annotation counts only once the object is ours: then a client keeps applying it.
  const drifts = found
    .filter((each) => isToRevert(each) && isInScope(each, scope))
    .filter((each) => item.lastApplied.kind !== "none" || !isLastApplied(each.drift.path))
    .map((each) => nameDrift(each, item));
  const reported = drifts.filter((drift) => !isOwnAnnotation(drift));
  if (reported.length > 0) return reported.map(takingOf);
  // A client that keeps rewriting only Lockstep's annotations must still be rate-limited, so that counts for the whole object.
  return drifts.slice(0, 1).map((drift) => takingOf({ ...drift, path: "" }));
}

/** The drift of an object that is gone. */
export function missingDrift(id: ObjectId): Drift {
  return {
    id,
    class: "missing",
    path: "",
    desired: undefined,
    live: undefined,
    manager: "",
    operation: "",
    at: "",
    attribution: "unknown",
    sharedWith: [],
  };
}

function takingOf(drift: Drift): Taking {
  const managers = [drift.manager, ...drift.sharedWith].filter((each) => each !== "");
  return { path: drift.path, managers, isNeverStopped: isNeverStopped(drift) };
}

/** A drift with the name of who made it: as the entries tell, else as the agent saw it or took it over before. */
export function nameDrift(found: FoundDrift, { memory, seen }: ObjectCase): Drift {
  return attributeSeen(attributeTransferred(found, memory.transferred), seen);
}
