import { CONTROL_KEYS } from "../../../src/core/model/base/control-keys.ts";
import { labelOf } from "../../../src/core/model/object/live-object.ts";
import type { Commit } from "./commit.ts";
import { revisionText } from "./desired-spec.ts";
import type { Moment } from "./observer.ts";
import type { SimObject } from "./sim-object.ts";

/** A delete by the agent, just before it takes effect. */
export interface ObservedDelete {
  readonly object: SimObject;
  /** The commit that was active when the delete was planned. */
  readonly commit: Commit | undefined;
  /** The request has uid and resourceVersion preconditions. */
  readonly isGuarded: boolean;
  readonly others: readonly SimObject[];
  /** The states of another object since the agent last read it. */
  readonly since: (object: SimObject) => readonly Moment[];
}

/**
 * Returns the rules that a delete breaks. The object must be ours and removed from Git, the source
 * must not be empty, and every dependent must be gone or run without it.
 */
export function checkDelete(seen: ObservedDelete): readonly string[] {
  const { object, commit, isGuarded } = seen;
  const { index } = object.role;
  const wishes = commit?.edits ?? [];
  return [
    ...(isGuarded ? [] : ["without preconditions"]),
    ...(isMember(object) ? [] : ["although it is not ours"]),
    ...(wishes[index] === undefined ? [] : ["although Git has it"]),
    ...(wishes.every((wish) => wish === undefined) ? ["for an empty source"] : []),
    ...seen.others.flatMap((other) => judgeDependent(seen, other)),
  ].map((text) => `o${index} is deleted ${text}`);
}

/** Whether the live object has the agent's stack label. */
export function isMember({ live }: SimObject): boolean {
  return live !== undefined && labelOf(live, CONTROL_KEYS.stack) !== undefined;
}

function judgeDependent(
  { object, commit, since }: ObservedDelete,
  other: SimObject,
): readonly string[] {
  const { index } = object.role;
  const wish = commit?.edits[other.role.index];
  if (wish?.edges.some(({ target }) => target === index) === true) {
    return [`although o${other.role.index} depends on it in Git`];
  }
  // An unmanaged object that is not in Git does not block the delete.
  if (wish === undefined && !isMember(other)) return [];
  const wanted = wish === undefined ? undefined : revisionText(wish);
  const isInUse = since(other).every((each) => isUsing(each, index, wanted));
  return isInUse ? [`before o${other.role.index}, which depends on it`] : [];
}

/**
 * Whether an object in this state depends on the target. Pods of an older template count only after
 * the newest is applied, because a held update may be waiting for this delete.
 */
function isUsing(moment: Moment, target: number, wanted: string | undefined): boolean {
  if (moment.isGone) return false;
  const isUsedByPods = moment.revision === wanted && moment.oldTargets.includes(target);
  return isUsedByPods || moment.targets.includes(target);
}
