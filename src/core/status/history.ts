import { driftIdentity, withoutRevertTime } from "../documents/drift-entries.ts";
import { maskBlocker, maskMessage } from "../documents/redaction.ts";
import {
  type BlockerStatus,
  type ConditionStatus,
  DRIFTS_KEPT_MAX,
  type DriftStatus,
  type FightStatus,
  type ObjectStatus,
  type StackStatus,
} from "../documents/status-document.ts";
import { objectKey } from "../object/object-id.ts";
import type { Condition } from "../plan/model/plan.ts";
import type { Blocker } from "../rollout/verdict.ts";

/** A blocker as it may be shown, with since when it is so, by what the status said before. `now`: RFC 3339. */
export function sinceBlocker(
  blocker: Blocker,
  before: ObjectStatus | undefined,
  now: string,
): BlockerStatus {
  const to = objectKey(blocker.to);
  const known = before?.blockers.find(
    (each) => each.to === to && each.gate === blocker.gate && each.reason === blocker.reason,
  );
  return { ...maskBlocker(blocker), to, since: known?.since ?? now };
}

/** The same of a condition. */
export function sinceCondition(
  condition: Condition,
  before: ObjectStatus | undefined,
  now: string,
): ConditionStatus {
  const known = before?.conditions.find((each) => each.type === condition.type);
  return { ...maskMessage(condition), since: known?.since ?? now };
}

/** What was reverted, or stayed although Git dropped it, is told once more in each later status, the newest first. */
export function keepAnswered(
  previous: readonly DriftStatus[],
  current: readonly DriftStatus[],
): readonly DriftStatus[] {
  const present = new Set(current.map(driftIdentity));
  const kept = previous.filter((each) => isPast(each) && !present.has(driftIdentity(each)));
  const reverted = [...current.filter(isPast), ...kept].slice(0, DRIFTS_KEPT_MAX);
  return [...current.filter((each) => !isPast(each)), ...reverted];
}

/** What a step did, or left on purpose: no later look finds it again. */
export function isPast({ action, class: kind }: DriftStatus): boolean {
  return action === "reverted" || (action === "ignored" && kind === "coowned");
}

/**
 * What was found contested by an earlier pass, is not there now, and is still fought for: between a slow revert and the next
 * taking the warning stays, and the report tells one fight and not each round of it.
 *
 * @param current What this pass found, or could not judge.
 */
export function findStanding(
  previous: readonly DriftStatus[],
  current: readonly DriftStatus[],
  fights: readonly FightStatus[],
): readonly DriftStatus[] {
  const contested = fights.filter((each) => each.contested);
  if (contested.length === 0) return [];
  const places = new Set(contested.map(placeOf));
  const found = new Set(current.map(placeOf));
  const foundIds = new Set(current.map(({ id }) => id));
  return previous
    .filter((each) => each.action === "contested" && !found.has(placeOf(each)))
    .filter(
      (each) =>
        places.has(placeOf(each)) ||
        // Where places change from one round to the next, the last ones stand for them all.
        (places.has(placeOf({ id: each.id, path: "" })) && !foundIds.has(each.id)),
    )
    .map(withoutRevertTime);
}

/** With the time of the next revert where somebody fights for it. */
export function addRevertTime(drift: DriftStatus, fights: readonly FightStatus[]): DriftStatus {
  if (drift.action !== "contested") return drift;
  const own = fights.find((each) => placeOf(each) === placeOf(drift));
  const whole = fights.find((each) => each.id === drift.id && each.path === "");
  const nextRevertAt = (own?.contested === true ? own : whole)?.nextRevertAt;
  return nextRevertAt === undefined ? drift : { ...drift, nextRevertAt };
}

function placeOf({ id, path }: Pick<DriftStatus, "id" | "path">): string {
  return `${id}\n${path}`;
}

/** When what is still there was first seen, by identity. What was answered since is another drift when it comes again. */
export function findSeen({ drift }: StackStatus): ReadonlyMap<string, string> {
  const present = drift.filter((each) => !isPast(each));
  return new Map(
    present.flatMap((each): [string, string][] =>
      each.seenAt === undefined ? [] : [[driftIdentity(each), each.seenAt]],
    ),
  );
}
