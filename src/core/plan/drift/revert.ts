import type { FoundDrift } from "../../drift/analysis.ts";
import { NO_FIGHTS, type ObjectFights } from "../../drift/fights/fight.ts";
import type { UnenforcedPaths } from "../../drift/fights/summary.ts";
import { EMPTY_SET } from "../../drift/ownership/fields/field-set.ts";
import { type FieldPath, formatPath } from "../../drift/ownership/fields/path.ts";
import { valueIn } from "../../drift/ownership/fields/resolution.ts";
import { findUnconditionalRule, nameAllowRule } from "../../drift/ownership/rules/allow-rules.ts";
import { replaceUnmanaged } from "../../drift/unmanaged/replacement.ts";
import { findUnmanaged, type UnmanagedPath } from "../../drift/unmanaged/unmanaged-path.ts";
import { isJsonEqual, type JsonObject } from "../../model/object/json.ts";
import { explainSkip } from "../../report/messages/outcomes.ts";
import type { CandidateWrite, DesiredObject } from "../desired/desired-object.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { withoutPaths } from "../desired/request-body.ts";
import type { Snapshot } from "../model/snapshot.ts";
import { isInScope, type RevertScope } from "../policy/revert-request.ts";
import { type DriftDecision, needsRevert } from "./detection.ts";

/**
 * What a revert of this object is to take back. Under `enforce` everything is taken back anyway; in another mode only what
 * somebody asks for. Where nobody asks, what is shown is what `enforce` would do.
 */
export function revertScopeOf({
  mode,
  request,
}: Pick<ObjectState, "mode" | "request">): RevertScope {
  return (mode.mode === "enforce" ? undefined : request?.scope) ?? "all";
}

/** Somebody asks for a revert that the mode alone would not make. */
export function isRevertRequested({
  mode,
  request,
}: Pick<ObjectState, "mode" | "request">): boolean {
  return mode.mode !== "enforce" && request?.scope !== undefined;
}

/** The differences that the revert takes back; empty: there is nothing to do. */
export function findReverted(drift: DriftDecision, scope: RevertScope): readonly FoundDrift[] {
  return drift.found.filter((each) => needsRevert(each) && isInScope(each, scope));
}

/** The write back to an intent, and the ownership that moves with it, narrowed to what one manager owns or changed. */
export function planRevert(
  desired: DesiredObject,
  drift: DriftDecision,
  scope: RevertScope,
): { readonly write: CandidateWrite; readonly drift: DriftDecision } {
  if (scope === "all") return { write: { kind: "revert", desired }, drift };
  const left = drift.found.filter((each) => needsRevert(each) && !isInScope(each, scope));
  const places = left.filter(isNoLongerOwned).map(({ location: place }) => place);
  const body = withoutPaths(desired.body, places);
  return {
    write: { kind: "revert", desired: { ...desired, body }, isPartial: true },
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
function isNoLongerOwned({ drift }: FoundDrift): boolean {
  return drift.class === "removed" || (drift.class === "changed" && drift.manager !== "");
}

/**
 * What is fought for on an object and not taken back any more: the object is left as it is, or the place was released since. Its
 * history is told with that.
 */
export function findUnenforcedPaths(
  item: ObjectState,
  fights: ObjectFights,
  { isSuspended = false, rules }: Pick<Snapshot, "isSuspended" | "rules">,
): UnenforcedPaths {
  if (fights === NO_FIGHTS) return ALL_ENFORCED;
  const why = explainUnenforced(item) ?? (isSuspended ? "the stack is suspended" : undefined);
  if (why !== undefined) return new Map([["", why]]);
  return new Map(
    [...fights.paths].flatMap(([path, { managers, isTaken }]) => {
      const release = path === "" ? undefined : findUnmanaged(item.released.paths, path);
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

const ALL_ENFORCED: UnenforcedPaths = new Map();

/** Why nothing of the object is taken back. */
function explainUnenforced(item: ObjectState): string | undefined {
  const { isOwnedByOther, live, mode, owner, skipping } = item;
  if (mode.mode === "off") return "mode off";
  if (isOwnedByOther && owner.kind === "other") return `${owner.name} owns it`;
  if (skipping.skip !== undefined) return explainSkip(skipping.skip);
  const isUnenforced =
    mode.mode === "observe" || (mode.mode === "create-only" && live !== undefined);
  return isUnenforced && !isRevertRequested(item) ? `mode ${mode.mode}` : undefined;
}

/**
 * An intent as it is sent to an object that exists: a write for something else does not take back what a rule lets somebody hold. It
 * has left our entry, so leaving it out changes nothing. Where Git changes that very value, Git's word counts again.
 */
export function withoutAllowedPaths(
  { body, expected }: Pick<DesiredObject, "body" | "expected">,
  { lastApplied, live }: Pick<ObjectState, "lastApplied" | "live">,
  { allowedPaths }: Pick<DriftDecision, "allowedPaths">,
): Pick<DesiredObject, "body" | "expected"> {
  if (lastApplied.kind === "lost" || live === undefined || allowedPaths.length === 0) {
    return { body, expected };
  }
  const before = lastApplied.kind === "known" ? lastApplied.desired.body : body;
  const released = allowedPaths.filter((place) => isSame(before, body, place)).map(asUnmanagedPath);
  const how = { released, shape: undefined };
  return {
    body: replaceUnmanaged(body, { ...how, choose: () => undefined }).body,
    expected: replaceUnmanaged(expected, { ...how, choose: (path) => valueIn(live, path) }).body,
  };
}

function isSame(a: JsonObject, b: JsonObject, place: FieldPath): boolean {
  const [left, right] = [valueIn(a, place), valueIn(b, place)];
  return left !== undefined && right !== undefined && isJsonEqual(left, right);
}

function asUnmanagedPath(place: FieldPath): UnmanagedPath {
  return { kind: "place", path: formatPath(place), by: "ignore", holder: "ownership.allow" };
}

/** `observe` and `off` write nothing; `create-only` nothing that exists; but for what a person asks for. */
export function isWritable(item: ObjectState): boolean {
  const { mode } = item.mode;
  const isCreated = mode === "create-only" && item.live === undefined;
  return mode === "enforce" || isCreated || isRevertRequested(item);
}
