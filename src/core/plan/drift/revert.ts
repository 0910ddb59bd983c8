import type { FoundDrift } from "../../drift/context.ts";
import { NO_FIGHTS, type ObjectFights } from "../../drift/fights/fight.ts";
import type { LeftPlaces } from "../../drift/fights/summary.ts";
import { explainSkip } from "../../messages/outcomes.ts";
import { isJsonEqual, type JsonObject } from "../../object/json.ts";
import { EMPTY_SET } from "../../ownership/fields/field-set.ts";
import { type FieldPath, formatPath } from "../../ownership/fields/path.ts";
import { valueIn } from "../../ownership/fields/resolution.ts";
import { findUnconditionalRule, nameAllowRule } from "../../ownership/rules/allow-rules.ts";
import { findRelease, type ReleasedPath } from "../../released/released-path.ts";
import { replaceReleased } from "../../released/replacement.ts";
import type { IntendedWrite, Intent } from "../desired/intent.ts";
import type { ObjectCase } from "../desired/object-case.ts";
import { withoutPlaces } from "../desired/request-body.ts";
import type { Look } from "../model/look.ts";
import { isInScope, type RevertScope } from "../policy/revert-request.ts";
import { type DriftDecision, isToRevert } from "./detection.ts";

/**
 * What a revert of this object is to take back. Under `enforce` everything is taken back anyway; in another mode only what
 * somebody asks for. Where nobody asks, what is shown is what `enforce` would do.
 */
export function scopeOf({ mode, request }: Pick<ObjectCase, "mode" | "request">): RevertScope {
  return (mode.mode === "enforce" ? undefined : request?.scope) ?? "all";
}

/** Somebody asks for a revert that the mode alone would not make. */
export function isRevertAsked({ mode, request }: Pick<ObjectCase, "mode" | "request">): boolean {
  return mode.mode !== "enforce" && request?.scope !== undefined;
}

/** The differences that the revert takes back; empty: there is nothing to do. */
export function findReverted(drift: DriftDecision, scope: RevertScope): readonly FoundDrift[] {
  return drift.found.filter((each) => isToRevert(each) && isInScope(each, scope));
}

/** The write back to an intent, and the ownership that moves with it, narrowed to what one manager owns or changed. */
export function planRevert(
  intent: Intent,
  drift: DriftDecision,
  scope: RevertScope,
): { readonly write: IntendedWrite; readonly drift: DriftDecision } {
  if (scope === "all") return { write: { kind: "revert", intent }, drift };
  const left = drift.found.filter((each) => isToRevert(each) && !isInScope(each, scope));
  const places = left.filter(isOutOfOurs).map(({ place }) => place);
  const body = withoutPlaces(intent.body, places);
  return {
    write: { kind: "revert", intent: { ...intent, body }, isPartial: true },
    drift: {
      ...drift,
      moves: drift.moves.filter(({ entry }) => entry.manager === scope.manager),
      claims: EMPTY_SET,
    },
  };
}

/**
 * Whether the place has left our entry, so that leaving it out of an apply changes nothing. A value that is still ours was
 * rewritten by a webhook: without it the apply would take the field away.
 */
function isOutOfOurs({ drift }: FoundDrift): boolean {
  return drift.class === "removed" || (drift.class === "changed" && drift.manager !== "");
}

/**
 * What is fought for on an object and not taken back any more: the object is left as it is, or the place was released since. Its
 * history is told with that.
 */
export function findLeftPlaces(
  item: ObjectCase,
  fights: ObjectFights,
  { isSuspended = false, rules }: Pick<Look, "isSuspended" | "rules">,
): LeftPlaces {
  if (fights === NO_FIGHTS) return NOTHING_LEFT;
  const why = explainLeftObject(item) ?? (isSuspended ? "the stack is suspended" : undefined);
  if (why !== undefined) return new Map([["", why]]);
  return new Map(
    [...fights.paths].flatMap(([path, { managers, isTaken }]) => {
      const release = path === "" ? undefined : findRelease(item.released.paths, path);
      if (release === undefined) {
        const place = { id: item.manifest.id, path };
        const [rule, ...others] = managers.map((each) => findUnconditionalRule(each, place, rules));
        // No rule allows a removal or a deletion, which leave the place taken.
        const isAllowed = rule !== undefined && !others.includes(undefined) && !isTaken;
        return isAllowed && path !== "" ? [[path, nameAllowRule(rule)] as const] : [];
      }
      const { by, holder } = release;
      return [
        [path, by === "ignore" ? `ignored by a rule (${holder})` : `${holder} sets it`] as const,
      ];
    }),
  );
}

const NOTHING_LEFT: LeftPlaces = new Map();

/** Why nothing of the object is taken back. */
function explainLeftObject(item: ObjectCase): string | undefined {
  const { isOwnedByOther, live, mode, owner, skipping } = item;
  if (mode.mode === "off") return "mode off";
  if (isOwnedByOther && owner.kind === "other") return `${owner.name} owns it`;
  if (skipping.skip !== undefined) return explainSkip(skipping.skip);
  const isLeft = mode.mode === "observe" || (mode.mode === "create-only" && live !== undefined);
  return isLeft && !isRevertAsked(item) ? `mode ${mode.mode}` : undefined;
}

/**
 * An intent as it is sent to an object that exists: a write for something else does not take back what a rule lets somebody hold. It
 * has left our entry, so leaving it out changes nothing. Where Git changes that very value, Git's word counts again.
 */
export function withoutLetBe(
  { body, expected }: Pick<Intent, "body" | "expected">,
  { lastApplied, live }: Pick<ObjectCase, "lastApplied" | "live">,
  { letBe }: Pick<DriftDecision, "letBe">,
): Pick<Intent, "body" | "expected"> {
  if (lastApplied.kind === "lost" || live === undefined || letBe.length === 0) {
    return { body, expected };
  }
  const before = lastApplied.kind === "known" ? lastApplied.intent.body : body;
  const released = letBe.filter((place) => isSame(before, body, place)).map(asReleased);
  const how = { released, shape: undefined };
  return {
    body: replaceReleased(body, { ...how, choose: () => undefined }).body,
    expected: replaceReleased(expected, { ...how, choose: (path) => valueIn(live, path) }).body,
  };
}

function isSame(a: JsonObject, b: JsonObject, place: FieldPath): boolean {
  const [left, right] = [valueIn(a, place), valueIn(b, place)];
  return left !== undefined && right !== undefined && isJsonEqual(left, right);
}

function asReleased(place: FieldPath): ReleasedPath {
  return { kind: "place", path: formatPath(place), by: "ignore", holder: "ownership.allow" };
}

/** `observe` and `off` write nothing; `create-only` nothing that exists; but for what a person asks for. */
export function isWritable(item: ObjectCase): boolean {
  const { mode } = item.mode;
  const isCreated = mode === "create-only" && item.live === undefined;
  return mode === "enforce" || isCreated || isRevertAsked(item);
}
