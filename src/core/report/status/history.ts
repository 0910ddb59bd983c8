import { objectKey } from "../../model/object/object-id.ts";
import type { Condition } from "../../plan/model/plan.ts";
import type { Blocker } from "../../rollout/verdict.ts";
import {
  driftIdentity,
  fieldKey,
  isResolvedDrift,
  withoutRevertTime,
} from "../../state/status/drift-entries.ts";
import {
  type BlockerStatus,
  type ConditionStatus,
  type DriftStatus,
  type FightStatus,
  type ObjectStatus,
  type StackStatus,
} from "../../state/status/status-document.ts";

/** A blocker with its `since` from the previous status. `now` is RFC 3339. */
export function toBlockerStatus(
  blocker: Blocker,
  before: ObjectStatus | undefined,
  now: string,
): BlockerStatus {
  const to = objectKey(blocker.to);
  const previousEntry = before?.blockers.find(
    (each) => each.to === to && each.gate === blocker.gate && each.reason === blocker.reason,
  );
  return { ...blocker, to, since: previousEntry?.since ?? now };
}

/**
 * An agent that has just started holds every write, and so cannot tell whether one would still fail.
 * Until it can, the object keeps its last known failure.
 * @param before The object's previous status, if that was for the same revision and the state is unchecked.
 */
export function withLastFailure(
  object: ObjectStatus,
  before: ObjectStatus | undefined,
): ObjectStatus {
  if (before?.phase !== "Stalled" || object.blockers[0]?.reason !== "StaleState") return object;
  const { phase, cause } = before;
  return { ...object, phase, ...(cause && { cause }) };
}

/** A condition with its `since` from the previous status. */
export function toConditionStatus(
  condition: Condition,
  before: ObjectStatus | undefined,
  now: string,
): ConditionStatus {
  const previousEntry = before?.conditions.find((each) => each.type === condition.type);
  return { ...condition, since: previousEntry?.since ?? now };
}

/**
 * Finds earlier `contested` drift that is absent now, although its fight continues. Keeping this
 * drift between reverts stops the warning from flapping, and lets the report show a single fight.
 *
 * @param current The drift that this pass found or could not check.
 */
export function findStillContested(
  previous: readonly DriftStatus[],
  current: readonly DriftStatus[],
  fights: readonly FightStatus[],
): readonly DriftStatus[] {
  const contested = fights.filter((each) => each.contested);
  if (contested.length === 0) return [];
  const contestedFields = new Set(contested.map(fieldKey));
  const currentFields = new Set(current.map(fieldKey));
  const currentIds = new Set(current.map(({ id }) => id));
  return previous
    .filter((each) => each.action === "contested" && !currentFields.has(fieldKey(each)))
    .filter(
      (each) =>
        contestedFields.has(fieldKey(each)) ||
        // In a fight over the whole object, the fields differ from round to round, so keep those of
        // the last round.
        (contestedFields.has(fieldKey({ id: each.id, path: "" })) && !currentIds.has(each.id)),
    )
    .map((each) => ({ ...withoutRevertTime(each), ended: each.ended ?? "gone" }));
}

/** Adds to contested drift that this pass has reverted it, or else when it will be. */
export function addRevertProgress(
  drift: DriftStatus,
  fights: readonly FightStatus[],
  isReverted: boolean,
): DriftStatus {
  if (drift.action !== "contested") return drift;
  if (isReverted) return { ...drift, ended: "reverted" };
  const fieldFight = fights.find((each) => fieldKey(each) === fieldKey(drift));
  const objectFight = fights.find((each) => each.id === drift.id && each.path === "");
  const nextRevertAt = (fieldFight?.contested === true ? fieldFight : objectFight)?.nextRevertAt;
  return nextRevertAt === undefined ? drift : { ...drift, nextRevertAt };
}

/**
 * The unresolved drift by identity, which keeps its `seenAt` and its user: any later write removes
 * the mark that names the user. Drift that recurs after a revert counts as new.
 */
export function indexUnresolvedDrift({ drift }: StackStatus): ReadonlyMap<string, DriftStatus> {
  const unresolved = drift.filter((each) => !isResolvedDrift(each));
  return new Map(unresolved.map((each) => [driftIdentity(each), each]));
}
