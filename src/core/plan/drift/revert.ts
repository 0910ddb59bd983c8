import type { FoundDrift } from "../../drift/analysis.ts";
import { HOOK_PAUSE_RULE } from "../../drift/drift.ts";
import { NO_FIGHTS, type ObjectFights } from "../../drift/fights/fight.ts";
import type { UnenforcedPaths } from "../../drift/fights/summary.ts";
import { EMPTY_SET } from "../../drift/ownership/fields/field-set.ts";
import { type FieldPath, formatPath } from "../../drift/ownership/fields/path.ts";
import { valueIn } from "../../drift/ownership/fields/resolution.ts";
import {
  describeAllowRule,
  findUnconditionalRule,
} from "../../drift/ownership/rules/allow-rules.ts";
import { replaceUnmanaged } from "../../drift/unmanaged/replacement.ts";
import { findUnmanaged, type UnmanagedPath } from "../../drift/unmanaged/unmanaged-path.ts";
import { isJsonEqual, type JsonObject } from "../../model/object/json.ts";
import type { CandidateWrite, DesiredObject } from "../desired/desired-object.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { withoutPaths } from "../desired/request-body.ts";
import { NO_SELF_HEAL } from "../model/mode.ts";
import { explainSkip } from "../model/skip.ts";
import type { Snapshot } from "../model/snapshot.ts";
import { isInRevertScope, type RevertScope } from "../policy/revert-request.ts";
import { type DriftDecision, needsRevert } from "./detection.ts";

/**
 * What a revert covers. Mode `enforce` reverts everything, and other modes only what is requested.
 * Without a request the scope is `all`, so that the plan shows what `enforce` would do.
 */
export function revertScopeOf({ mode, revertRequest }: ObjectState): RevertScope {
  return (mode.mode === "enforce" ? undefined : revertRequest?.scope) ?? "all";
}

/** Whether a user requested a revert in a mode that does not revert by itself. */
export function isRevertRequested({ mode, revertRequest }: ObjectState): boolean {
  return mode.mode !== "enforce" && revertRequest?.scope !== undefined;
}

/**
 * Whether `apply.selfHeal: false` or the pause for a pre-hook leaves the object's drift in place. A
 * requested revert or an applied change from Git still overwrites the drift.
 */
export function leavesDrift(item: ObjectState): boolean {
  return (item.selfHeals === false || isPaused(item)) && item.revertRequest?.scope === undefined;
}

export function isPaused({ hookPause }: ObjectState): boolean {
  return hookPause !== undefined && hookPause.stage !== "ended";
}

/** The differences that the revert undoes. */
export function findDriftToRevert(drift: DriftDecision, scope: RevertScope): readonly FoundDrift[] {
  return drift.found.filter((each) => needsRevert(each) && isInRevertScope(each, scope));
}

/**
 * The revert and its ownership transfer, limited to one manager's changes if the scope names one.
 */
export function planRevert(
  desired: DesiredObject,
  drift: DriftDecision,
  scope: RevertScope,
): { readonly write: CandidateWrite; readonly drift: DriftDecision } {
  if (scope === "all") return { write: { kind: "revert", desired }, drift };
  const outOfScopeDrift = drift.found.filter(
    (each) => needsRevert(each) && !isInRevertScope(each, scope),
  );
  const omittedPaths = outOfScopeDrift.filter(isNoLongerOwned).map(({ parsedPath: path }) => path);
  const body = withoutPaths(desired.body, omittedPaths);
  return {
    write: { kind: "revert", desired: { ...desired, body }, isPartial: true },
    drift: {
      ...drift,
      transfers: drift.transfers.filter(({ entry }) => entry.manager === scope.manager),
      unownedPaths: EMPTY_SET,
    },
  };
}

/**
 * Whether our Apply entry no longer owns the path, so that omitting it changes nothing. A change
 * without a manager was made by a webhook. We still own that field, so omitting it would remove it.
 */
function isNoLongerOwned({ drift }: FoundDrift): boolean {
  return drift.class === "removed" || (drift.class === "changed" && drift.manager !== "");
}

/**
 * The fought-over paths that are no longer reverted, each with the reason: the object is not
 * enforced, or the path is now unmanaged or allowed. The empty path stands for the whole object.
 */
export function findUnenforcedPaths(
  item: ObjectState,
  fights: ObjectFights,
  { isSuspended = false, rules }: Pick<Snapshot, "isSuspended" | "rules">,
): UnenforcedPaths {
  if (fights === NO_FIGHTS) return ALL_ENFORCED;
  const reason = explainUnenforced(item) ?? (isSuspended ? "the stack is suspended" : undefined);
  if (reason !== undefined) return new Map([["", reason]]);
  const unenforced = new Map<string, string>();
  for (const [path, { managers, isDrifted }] of fights.paths) {
    // No rule allows deleting the object.
    if (path === "") continue;
    const unmanagedPath = findUnmanaged(item.unmanaged.paths, path);
    if (unmanagedPath !== undefined) {
      const { by, controllerOrRule: name } = unmanagedPath;
      unenforced.set(path, by === "ignore" ? `ignored by a rule (${name})` : `${name} sets it`);
      continue;
    }
    const field = { id: item.manifest.id, path };
    const [rule, ...otherRules] = managers.map((each) => findUnconditionalRule(each, field, rules));
    // No rule allows removing a field, which leaves `isDrifted` set.
    const isAllowed = rule !== undefined && !otherRules.includes(undefined) && !isDrifted;
    if (isAllowed) unenforced.set(path, describeAllowRule(rule));
  }
  return unenforced;
}

const ALL_ENFORCED: UnenforcedPaths = new Map();

/** Why no drift of the object is reverted. */
function explainUnenforced(item: ObjectState): string | undefined {
  const { isOwnedByOther, live, mode, owner, skipStatus } = item;
  if (mode.mode === "off") return "mode off";
  if (isOwnedByOther && owner.kind === "other" && item.lastApplied.kind !== "known") {
    return `${owner.name} owns it`;
  }
  if (skipStatus.skip !== undefined) return explainSkip(skipStatus.skip);
  if (leavesDrift(item)) return item.selfHeals === false ? NO_SELF_HEAL : HOOK_PAUSE_RULE;
  const isUnenforced =
    mode.mode === "observe" || (mode.mode === "create-only" && live !== undefined);
  return isUnenforced && !isRevertRequested(item) ? `mode ${mode.mode}` : undefined;
}

/**
 * Omits the paths that another manager is allowed to change, including a hot-fix's edits, so that
 * an unrelated write does not reset them. We no longer own them, so omitting them changes nothing.
 * A value that Git changes is still applied.
 */
export function withoutAllowedPaths(
  { body, expected }: Pick<DesiredObject, "body" | "expected">,
  { lastApplied, live }: Pick<ObjectState, "lastApplied" | "live">,
  { allowedPaths }: Pick<DriftDecision, "allowedPaths">,
): Pick<DesiredObject, "body" | "expected"> {
  if (lastApplied.kind === "lost" || live === undefined || allowedPaths.length === 0) {
    return { body, expected };
  }
  const lastAppliedBody = lastApplied.kind === "known" ? lastApplied.desired.body : body;
  const unmanaged = allowedPaths
    .filter((path) => hasSameValueAt(lastAppliedBody, body, path))
    .map(asUnmanagedPath);
  const options = { unmanaged, shape: undefined };
  return {
    body: replaceUnmanaged(body, { ...options, choose: () => undefined }).body,
    expected: replaceUnmanaged(expected, { ...options, choose: (path) => valueIn(live, path) })
      .body,
  };
}

function hasSameValueAt(a: JsonObject, b: JsonObject, path: FieldPath): boolean {
  const [valueA, valueB] = [valueIn(a, path), valueIn(b, path)];
  return valueA !== undefined && valueB !== undefined && isJsonEqual(valueA, valueB);
}

function asUnmanagedPath(path: FieldPath): UnmanagedPath {
  return {
    kind: "path",
    path: formatPath(path),
    by: "ignore",
    controllerOrRule: "ownership.allow",
  };
}

/**
 * Whether the object's mode allows a write. `observe` and `off` write nothing, and `create-only`
 * only creates. A requested revert is written in any mode.
 */
export function isWritable(item: ObjectState): boolean {
  const { mode } = item.mode;
  const isCreate = mode === "create-only" && item.live === undefined;
  return mode === "enforce" || isCreate || isRevertRequested(item);
}
