import { CONTROL_KEYS } from "../../../src/core/model/base/control-keys.ts";
import { labelOf } from "../../../src/core/model/object/live-object.ts";
import type { Commit } from "./commit.ts";
import { revisionText } from "./desired-spec.ts";
import type { ObjectState } from "./observer.ts";
import type { SimObject } from "./sim-object.ts";

/** A delete by the agent, just before it takes effect. */
export interface ObservedDelete {
  readonly object: SimObject;
  /** The commit that was active when the delete was planned. */
  readonly commit: Commit | undefined;
  /** The request has uid and resourceVersion preconditions. */
  readonly hasPreconditions: boolean;
  /** All other objects of the scenario. */
  readonly others: readonly SimObject[];
  /** Returns the states that another object has had since the agent last read it. */
  readonly statesSinceRead: (object: SimObject) => readonly ObjectState[];
}

/**
 * Returns the rules that a delete breaks. The object must belong to the stack and be removed from
 * Git, the source must not be empty, and every dependent must be gone or run without it.
 */
export function checkDelete(observedDelete: ObservedDelete): readonly string[] {
  const { object, commit, hasPreconditions } = observedDelete;
  const { index } = object.identity;
  const specs = commit?.specs ?? [];
  return [
    ...(hasPreconditions ? [] : ["without preconditions"]),
    ...(isMember(object) ? [] : ["although it is not ours"]),
    ...(specs[index] === undefined ? [] : ["although Git has it"]),
    ...(specs.every((desiredSpec) => desiredSpec === undefined) ? ["for an empty source"] : []),
    ...observedDelete.others.flatMap((other) => checkDependent(observedDelete, other)),
  ].map((text) => `o${index} is deleted ${text}`);
}

/** Whether the live object has the agent's stack label. */
export function isMember({ live }: SimObject): boolean {
  return live !== undefined && labelOf(live, CONTROL_KEYS.stack) !== undefined;
}

function checkDependent(
  { object, commit, statesSinceRead }: ObservedDelete,
  other: SimObject,
): readonly string[] {
  const { index } = object.identity;
  const desiredSpec = commit?.specs[other.identity.index];
  if (desiredSpec?.edges.some(({ target }) => target === index) === true) {
    return [`although o${other.identity.index} depends on it in Git`];
  }
  // An unmanaged object that is not in Git does not block the delete.
  if (desiredSpec === undefined && !isMember(other)) return [];
  const desiredTemplate = desiredSpec === undefined ? undefined : revisionText(desiredSpec);
  // The delete is excused if the agent could have seen any state without the dependency.
  const isInUse = statesSinceRead(other).every((each) =>
    dependsOnTarget(each, index, desiredTemplate),
  );
  return isInUse ? [`before o${other.identity.index}, which depends on it`] : [];
}

/**
 * Whether an object in this state depends on the target. Pods of an older template count only once
 * the template in Git has been applied. Until then the object's update may itself wait for this delete.
 */
function dependsOnTarget(
  state: ObjectState,
  target: number,
  desiredTemplate: string | undefined,
): boolean {
  if (state.isGone) return false;
  // `revision` identifies the live pod template, not a Git commit.
  const isUsedByPods = state.revision === desiredTemplate && state.oldTargets.includes(target);
  return isUsedByPods || state.targets.includes(target);
}
