import { retentionOf } from "../../manifests/hooks/retention.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { compareText, countText } from "../../model/base/text.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { createdAt, isTerminating } from "../../model/object/live-object.ts";
import { kindKey, type ObjectId, objectKey } from "../../model/object/object-id.ts";
import type { Message } from "../../rollout/messages/message.ts";
import { findLastWrite } from "../../state/inventory/last-write.ts";
import { PRUNE_TRAILER } from "../../state/objects/state-config-map.ts";
import { findEarlierManifest, type Queried } from "../context/plan-context.ts";
import type { StackDeletions } from "../model/family.ts";
import type { Plan, Query } from "../model/plan.ts";
import { findLive, type Snapshot, type StackRules } from "../model/snapshot.ts";
import {
  findMissingConfirmation,
  isConfirmed,
  isRevisionConfirmed,
} from "../policy/confirmation.ts";
import { mayBePruned, type Orphan } from "./dependents.ts";
import { findAbandonedData } from "./removal.ts";

type CountedOrphan = Pick<Orphan, "ref" | "object">;
type PruneLimit = Pick<StackRules["prune"], "objectsMax" | "percentMax">;

const LISTED_STACKS_MAX = 20;

export interface ConfirmationRequest {
  readonly parts: readonly Message[];
  /**
   * The stack on which the user confirms the prune. If several stacks of a family exceed the limit
   * together, it is the highest ancestor at the same commit. Its descendants are covered too.
   */
  readonly stack: string;
}

/**
 * Why the prune needs confirmation: Git has no objects, a stack with data is removed or replaced, a move has
 * turned pruning on, or the prune limit is exceeded. A wrong path, a renamed folder or truncated generator output
 * looks just like an intended removal.
 */
export function findConfirmationRequest(
  orphans: readonly Orphan[],
  snapshot: Snapshot,
): ConfirmationRequest | undefined {
  const cause = isIntended(snapshot) ? undefined : findCause(orphans, snapshot);
  if (cause === undefined) return undefined;
  const { family, rules } = snapshot;
  // The command for a removed child names an ancestor.
  const named = family?.removal ? family.confirmingStack : cause.stack;
  const others = (family?.deletions ?? []).filter(
    ({ lineage, stack }) => stack !== rules.name && (stack === named || lineage.includes(named)),
  );
  const covered = [{ stack: rules.name, count: orphans.filter(mayBePruned).length }, ...others]
    .toSorted((a, b) => compareText(a.stack, b.stack))
    .slice(0, LISTED_STACKS_MAX)
    .map(({ count, stack }) => ({ code: "Deletions", count, stack }) as const);
  const scope = { code: "Covers", stack: named, parts: covered, count: others.length + 1 } as const;
  return requestFor(
    others.length > 0 ? [...cause.parts, scope] : cause.parts,
    cause.stack,
    snapshot,
  );
}

/** A stack must pass its own limit, and its family must pass the top-level stack's limit as a whole. */
function findCause(
  orphans: readonly Orphan[],
  snapshot: Snapshot,
): ConfirmationRequest | undefined {
  const { desired, family, rules } = snapshot;
  const stack = rules.name;
  const ownCause = explainOwnCause(orphans, snapshot);
  if (ownCause !== undefined) return { parts: ownCause, stack };
  const count = countPrunes(orphans.filter(mayBePruned), snapshot).value;
  if (count === 0) return undefined;
  if (desired.manifests.length === 0 && desired.hasChildren !== true && !family?.removal) {
    return { parts: [{ code: "NoObjectsInGit" }], stack };
  }
  const members = countMembers(snapshot);
  const ownExcess = explainExcess(count, members, rules.prune, "");
  if (ownExcess !== undefined) return { parts: ownExcess, stack };
  if (family === undefined) return undefined;
  const { confirmingStack, limit = rules.prune, otherMembers, otherOrphans } = family;
  const scope = ", counting the parent stack and all its children";
  const parts = explainExcess(count + otherOrphans, members + otherMembers, limit, scope);
  return parts && { parts, stack: confirmingStack };
}

function explainExcess(
  count: number,
  total: number,
  limit: PruneLimit,
  scope: string,
): readonly Message[] | undefined {
  if (!exceedsLimit(count, total, limit)) return undefined;
  const text = `${countText(limit.objectsMax, "object")} or ${limit.percentMax}%, whichever is more`;
  const detail = `(${countText(count, "object")} of ${total})${scope}. The limit is ${text}`;
  return [{ code: "LimitExceeded" }, { code: "LimitCounts", detail }];
}

/** Whether a user has asked for the prunes, by a confirmation or by closing a pull request. */
function isIntended(snapshot: Snapshot): boolean {
  const { family } = snapshot;
  const isClosed = family?.removal?.closing !== undefined && family.movedFrom === undefined;
  return isClosed || isRevisionConfirmed(snapshot);
}

export function requestFor(
  cause: readonly Message[],
  stack: string,
  { isRollback }: Snapshot,
  code: "AddTrailer" | "AddTrailerForMark" = "AddTrailer",
): ConfirmationRequest {
  return { parts: isRollback ? cause : [...cause, { code, name: PRUNE_TRAILER, stack }], stack };
}

/** A cause that does not depend on the number of orphans. */
function explainOwnCause(
  orphans: readonly Orphan[],
  snapshot: Snapshot,
): readonly Message[] | undefined {
  const { movedFrom } = snapshot.family ?? {};
  return movedFrom !== undefined && orphans.some(({ keepReason }) => keepReason === undefined)
    ? [{ code: "PruningWasOff", stack: movedFrom }]
    : explainAbandonedData(orphans, snapshot);
}

function explainAbandonedData(
  orphans: readonly Orphan[],
  snapshot: Snapshot,
): readonly Message[] | undefined {
  const [holder] = findAbandonedData(orphans, snapshot);
  if (holder === undefined) return undefined;
  const { removal, replacement: next } = snapshot.family ?? {};
  const risk = next ? [{ code: "StartsEmpty", stack: next.stack } as const] : [];
  return removal === undefined
    ? [{ code: "AbandonedData", object: holder.key }, ...risk]
    : [{ code: "RemovedWithData", stack: snapshot.rules.name, object: holder.key }, ...risk];
}

/** The members on which the limit's percentage is based. Confirmed orphans are as good as gone. */
function countMembers({ confirmedOrphans, members }: Snapshot): number {
  return Math.max(0, members.size - (confirmedOrphans?.size ?? 0));
}

export function exceedsLimit(
  count: number,
  members: number,
  { objectsMax, percentMax }: PruneLimit,
): boolean {
  return count > objectsMax && count * 100 > percentMax * members;
}

/** What a stack's plan contributes to the sums of its family. */
export interface PruneCount {
  /** The orphans that count towards the limit. */
  readonly orphans: number;
  /** All orphans that a confirmation would cover. */
  readonly deletions: number;
  readonly members: number;
}

export const NO_PRUNES: PruneCount = { orphans: 0, deletions: 0, members: 0 };

export function listDeletions(
  {
    name,
    parent,
  }: { readonly name: string; readonly parent?: Pick<StackDeletions, "lineage"> | undefined },
  { deletions }: PruneCount = NO_PRUNES,
): readonly StackDeletions[] {
  return deletions === 0 ? [] : [{ stack: name, lineage: parent?.lineage ?? [], count: deletions }];
}

/** No orphan counts once the prune is confirmed, or while Flux or Argo CD runs or suspends the stack. */
export function countPlannedPrunes({ orphans }: Plan, snapshot: Snapshot): PruneCount {
  const isExempt = isRevisionConfirmed(snapshot) || snapshot.rules.modeOverride !== undefined;
  const prunable = isExempt ? [] : orphans.filter(({ action, hook }) => action !== "keep" && !hook);
  const readable = prunable.flatMap(({ ref }) => {
    const object = findLive(objectKey(ref.id), snapshot);
    return object === undefined ? [] : [{ ref, object }];
  });
  const unreadableCount = prunable.length - readable.length;
  return {
    orphans: countPrunes(readable, snapshot).value + unreadableCount,
    deletions: prunable.length,
    members: countMembers(snapshot),
  };
}

/**
 * Counts the orphans for the prune limit. Those that need their own confirmation are left out, so
 * that they cannot push the count over the limit and hold the others.
 */
export function countPrunes(all: readonly CountedOrphan[], snapshot: Snapshot): Queried<number> {
  const toDelete = all.filter(
    ({ object }) =>
      !isTerminating(object) &&
      !isConfirmed(object, snapshot) &&
      retentionOf(object, snapshot.rules.profile) !== "disposable" &&
      findMissingConfirmation(object, snapshot) === undefined,
  );
  return countUnreplaced(toDelete, snapshot);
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
 * Counts the orphans that Git has not replaced with an object whose name differs only in its
 * suffix. With kustomize's hash as the suffix, one new object replaces all such orphans. Other
 * suffixes may just number separate objects, so each new object then replaces only one orphan.
 */
function countUnreplaced(orphans: readonly CountedOrphan[], snapshot: Snapshot): Queried<number> {
  const queries: Query[] = [];
  /** Whether an object in Git is yet to be created, or was created by a commit that lacks the orphan. */
  function replaces(live: JsonObject | undefined, { ref, object }: CountedOrphan): boolean {
    const write = live && findLastWrite(live, snapshot.rules);
    if (live === undefined || write === undefined) return live === undefined;
    // After a second write, the object no longer shows which commit created it.
    if (write.atMs > Date.parse(createdAt(live)) || byAge(live, object) <= 0) return false;
    if (write.commit === snapshot.desired.revision) return true;
    const earlier = findEarlierManifest(ref, write.commit, { snapshot });
    queries.push(...earlier.queries);
    return earlier.value === "lost";
  }
  const unreplaced = [...Map.groupBy(orphans, ({ ref }) => stemOf(ref.id))].flatMap(
    ([stem, group]) => {
      if (stem === "") return group;
      const manifests =
        snapshot.memos.call(groupByStem, snapshot.desired.manifests).get(stem) ?? [];
      // Only the newest is tried. If it was in Git beside an orphan, the older ones were too.
      const unmatched = manifests
        .map(({ id }) => findLive(objectKey(id), snapshot))
        .toSorted(byAge);
      const newestFirst = group.toSorted((a, b) => byAge(b.object, a.object));
      return newestFirst.filter((orphan) => {
        if (KUSTOMIZE_HASH.test(orphan.ref.id.name)) return manifests.length === 0;
        const isReplaced = unmatched.length > 0 && replaces(unmatched.at(-1), orphan);
        if (isReplaced) unmatched.pop();
        return !isReplaced;
      });
    },
  );
  return { value: unreplaced.length, queries };
}

/** Sorts older objects first, and those that do not exist yet last. */
function byAge(a: JsonObject | undefined, b: JsonObject | undefined): number {
  return a && b ? compareText(createdAt(a), createdAt(b)) : Number(!a) - Number(!b);
}

function groupByStem(manifests: readonly Manifest[]): ReadonlyMap<string, readonly Manifest[]> {
  return Map.groupBy(manifests, ({ id }) => stemOf(id));
}

/** The key without its generated suffix; empty if there is none, or the kind is rarely renamed. */
function stemOf(id: ObjectId): string {
  const suffix = KUSTOMIZE_HASH.exec(id.name) ?? GENERATED_SUFFIX.exec(id.name);
  if (suffix === null || !OFTEN_RENAMED_KINDS.has(kindKey(id))) return "";
  return objectKey({ ...id, name: id.name.slice(0, suffix.index) });
}
