import { retentionOf } from "../../manifests/hooks/retention.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { groupBy } from "../../model/base/group-by.ts";
import { countText } from "../../model/base/text.ts";
import { isTerminating } from "../../model/object/live-object.ts";
import { kindKey, type ObjectId, objectKey } from "../../model/object/object-id.ts";
import { PRUNE_TRAILER } from "../inventory/state-config-map.ts";
import type { Plan } from "../model/plan.ts";
import { findLive, type Snapshot, type StackRules } from "../model/snapshot.ts";
import { findMissingConfirmation, isConfirmed } from "../policy/confirmation.ts";
import { mayBePruned, type Orphan } from "./dependents.ts";
import { findAbandonedData, isAbsentOrNewer } from "./removal.ts";

type CountedOrphan = Pick<Orphan, "ref" | "object">;

export interface ConfirmationRequest {
  readonly text: string;
  /**
   * The stack on which the user confirms the prune. If several stacks of a family exceed the limit
   * together, it is the highest ancestor at the same commit. Its descendants are covered too.
   */
  readonly stack: string;
}

/**
 * Why the prune needs confirmation: Git has no objects, a child with data is removed or replaced, a move has
 * turned pruning on, or the prune limit is exceeded. A wrong path, a renamed folder or truncated generator output
 * looks just like an intended removal. The limit counts a configured stack together with all its descendants.
 */
export function findConfirmationRequest(
  orphans: readonly Orphan[],
  snapshot: Snapshot,
): ConfirmationRequest | undefined {
  const { desired, family, rules } = snapshot;
  if (isIntended(snapshot)) return undefined;
  const isRemovedChild = family?.removal !== undefined;
  const ownCause = explainOwnCause(orphans, snapshot);
  if (ownCause !== undefined) return requestFor(ownCause, rules.name, snapshot);
  const ownCount = countPrunes(orphans.filter(mayBePruned), snapshot);
  if (ownCount === 0) return undefined;
  if (desired.manifests.length === 0 && desired.hasChildren !== true && !isRemovedChild) {
    return requestFor("Git contains no objects", rules.name, snapshot);
  }
  const count = ownCount + (family?.otherOrphans ?? 0);
  const total = countMembers(snapshot) + (family?.otherMembers ?? 0);
  if (!exceedsLimit(count, total, rules.prune)) return undefined;
  const cause = explainExcess(count, total, snapshot);
  const hasOtherOrphans = family !== undefined && family.otherOrphans > 0;
  return requestFor(cause, hasOtherOrphans ? family.confirmingStack : rules.name, snapshot);
}

function explainExcess(count: number, total: number, snapshot: Snapshot): string {
  const scope =
    total > countMembers(snapshot) ? ", counting the parent stack and all its children" : "";
  const { objectsMax, percentMax } = snapshot.rules.prune;
  const limit = `${countText(objectsMax, "object")} or ${percentMax}%, whichever is more`;
  return `prune limit exceeded (${countText(count, "object")} of ${total})${scope}. The limit is ${limit}`;
}

/** Whether a user has asked for the prunes, by a confirmation or by closing a pull request. */
function isIntended({ confirmedPrune, desired, family }: Snapshot): boolean {
  const isClosed = family?.removal?.closing !== undefined && family.movedFrom === undefined;
  return isClosed || confirmedPrune === desired.revision;
}

export function requestFor(
  cause: string,
  stack: string,
  { isRollback }: Snapshot,
): ConfirmationRequest {
  if (isRollback === true) return { text: cause, stack };
  const text = `${cause}. To confirm pruning, add the commit trailer "${PRUNE_TRAILER}: ${stack}"`;
  return { text, stack };
}

/** A cause that does not depend on the number of orphans. */
function explainOwnCause(orphans: readonly Orphan[], snapshot: Snapshot): string | undefined {
  const { movedFrom } = snapshot.family ?? {};
  return movedFrom !== undefined && orphans.some(({ keepReason }) => keepReason === undefined)
    ? `pruning was off before the move from stack ${movedFrom}`
    : explainAbandonedData(orphans, snapshot);
}

function explainAbandonedData(orphans: readonly Orphan[], snapshot: Snapshot): string | undefined {
  const [holder] = findAbandonedData(orphans, snapshot);
  if (holder === undefined) return undefined;
  return snapshot.family?.removal === undefined
    ? `${holder.key} holds data, and Git has none of the objects that were applied with it`
    : `stack ${snapshot.rules.name} was removed, and ${holder.key} holds data`;
}

/** The members on which the limit's percentage is based. Confirmed orphans are as good as gone. */
export function countMembers({ confirmedOrphans, members }: Snapshot): number {
  return Math.max(0, members.size - (confirmedOrphans?.size ?? 0));
}

export function exceedsLimit(
  count: number,
  members: number,
  { objectsMax, percentMax }: Pick<StackRules["prune"], "objectsMax" | "percentMax">,
): boolean {
  return count > objectsMax && count * 100 > percentMax * members;
}

/**
 * How many of a plan's orphans count towards the prune limit that the stack shares with its parent, children
 * and siblings. None count once the prune is confirmed, or while Flux or Argo CD runs or suspends the stack.
 */
export function countPlannedPrunes({ orphans, revision }: Plan, snapshot: Snapshot): number {
  if (snapshot.confirmedPrune === revision || snapshot.rules.modeOverride !== undefined) return 0;
  const prunable = orphans.filter(({ action, hook }) => action !== "keep" && !hook);
  const readable = prunable.flatMap(({ ref }) => {
    const object = findLive(objectKey(ref.id), snapshot);
    return object === undefined ? [] : [{ ref, object }];
  });
  const unreadableCount = prunable.length - readable.length;
  return countPrunes(readable, snapshot) + unreadableCount;
}

/**
 * Counts the orphans for the prune limit. Those that need their own confirmation are left out, so
 * that they cannot push the count over the limit and hold the others.
 */
function countPrunes(prunable: readonly CountedOrphan[], snapshot: Snapshot): number {
  const toDelete = prunable.filter(
    ({ object }) =>
      !isTerminating(object) &&
      !isConfirmed(object, snapshot) &&
      retentionOf(object, snapshot.rules.profile) !== "disposable" &&
      findMissingConfirmation(object, snapshot) === undefined,
  );
  return withoutReplaced(toDelete, snapshot).length;
}

/**
 * Kinds that often get a new name with each change, either because they are immutable or so that
 * their consumers restart.
 */
const OFTEN_RENAMED_KINDS: ReadonlySet<string> = new Set(["ConfigMap", "Secret", "Job.batch"]);

/**
 * The hash suffix that kustomize appends to generated names.
 * @see https://github.com/kubernetes-sigs/kustomize/blob/master/api/hasher/hasher.go
 */
const KUSTOMIZE_HASH = /-[24-9bcdfghkmt]{10}$/;

/** A name suffix that looks like a checksum, revision or version. */
const GENERATED_SUFFIX = /[-.](?:[a-z]*\d[a-z\d]*|[a-f]{5,})(?:[-.]\d+)*$/;

/**
 * Leaves out the orphans that Git has replaced with an object whose name differs only in its
 * suffix. With kustomize's hash as the suffix, one new object replaces all such orphans. Other
 * suffixes may just number separate objects, so each new object then replaces only one orphan.
 */
function withoutReplaced(
  orphans: readonly CountedOrphan[],
  snapshot: Snapshot,
): readonly CountedOrphan[] {
  const matchedManifests = new Set<Manifest>();
  return orphans.filter(({ ref, object }) => {
    const stem = stemOf(ref.id);
    if (stem === "") return true;
    const sameStemManifests =
      snapshot.memos.call(groupByStem, snapshot.desired.manifests).get(stem) ?? [];
    if (KUSTOMIZE_HASH.test(ref.id.name)) return sameStemManifests.length === 0;
    const successor = sameStemManifests.find(
      (each) => !matchedManifests.has(each) && isAbsentOrNewer(each, object, snapshot),
    );
    if (successor !== undefined) matchedManifests.add(successor);
    return successor === undefined;
  });
}

function groupByStem(manifests: readonly Manifest[]): ReadonlyMap<string, readonly Manifest[]> {
  return groupBy(manifests, ({ id }) => stemOf(id));
}

/** The key without its generated suffix; empty if there is none, or the kind is rarely renamed. */
function stemOf(id: ObjectId): string {
  const suffix = KUSTOMIZE_HASH.exec(id.name) ?? GENERATED_SUFFIX.exec(id.name);
  if (suffix === null || !OFTEN_RENAMED_KINDS.has(kindKey(id))) return "";
  return objectKey({ ...id, name: id.name.slice(0, suffix.index) });
}
