import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { workloadFamilyOf } from "../../model/object/kind-family.ts";
import { isTerminating } from "../../model/object/live-object.ts";
import { type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { declaredVersion } from "../../rollout/graph/declared-version.ts";
import { parseVersion } from "../../rollout/versions/version.ts";
import type { PlanContext } from "../context/plan-context.ts";
import type { ObjectPlan } from "../model/plan.ts";

/**
 * Finds the targets of `lockstep` gates whose change would leave them without a valid version. That
 * is a deadlock: the change may be a downgrade, so it is held while a dependent has a version, and
 * every change of that dependent waits for the target.
 */
export function findInvalidVersionHolds(
  context: PlanContext,
): readonly (readonly [ObjectKey, string])[] {
  return context.findPlans(isHeldWithoutVersion).flatMap(({ blockers, ref }) => {
    const key = objectKey(ref.id);
    const live = context.states.get(key)?.live;
    const dependent = blockers
      .filter(({ reason }) => reason === "VersionUnknown")
      .map(({ to }) => objectKey(to))
      .find((each) => isVersionedDependent(each, key, context));
    if (dependent === undefined || live === undefined || !keepsVersion(live, context)) return [];
    const alternative =
      workloadFamilyOf(live) === undefined
        ? ""
        : `, as its image tag or in the annotation ${CONTROL_KEYS.version} of its pod template`;
    const message = `it has no valid version in Git to compare with its dependent ${dependent}, so waiting will not help; commit a version such as 1.2.3${alternative}`;
    return [[key, message] as const];
  });
}

function isHeldWithoutVersion({ blockers, version }: ObjectPlan): boolean {
  return (
    blockers.some(({ reason }) => reason === "VersionUnknown") &&
    parseVersion(version.declared) === undefined
  );
}

/**
 * Whether the object has a valid live version, and a `lockstep` gate to the target in Git. A gate
 * that Git has removed does not count, because it ends when the dependent is applied or pruned.
 */
function isVersionedDependent(key: ObjectKey, targetKey: ObjectKey, context: PlanContext): boolean {
  const live = context.states.get(key)?.live;
  const hasEdge = (context.edgesFrom.get(key) ?? []).some(
    ({ gate, informational, target }) =>
      gate.kind === "lockstep" && !informational && objectKey(target) === targetKey,
  );
  return hasEdge && live !== undefined && keepsVersion(live, context);
}

/** Whether a live object declares a valid version and is not being deleted. */
function keepsVersion(live: JsonObject, { snapshot }: PlanContext): boolean {
  const version = parseVersion(declaredVersion(live, snapshot.rules.versionPaths));
  return version !== undefined && !isTerminating(live);
}
