import { rootNameOf, type StackConfig } from "../../core/config/agent-config.ts";
import { environmentKeyOf } from "../../core/config/environments/settings.ts";
import { parseTime } from "../../core/model/base/time.ts";
import { createdAt } from "../../core/model/object/live-object.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import type { AwaitedReplacement } from "../../core/plan/model/family.ts";
import {
  type Candidate,
  findNeededOrphans,
  findUnreadyObjects,
  hasIdenticalWorkload,
  indexCounterparts,
  seemsToReplace,
} from "../../core/plan/prune/replacing-stack.ts";
import { type RolloutRecord, STACK_PREFIX } from "../../core/state/status/rollout-record.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { assess } from "../../core/state/verdict/assessment.ts";
import { findProbableMove } from "./probable-moves.ts";
import type { StackLookup } from "./removal-holds.ts";
import { orphansOf, type RunningStack } from "./running-stack.ts";

/**
 * The other stacks of the family that are not ready, and seem to replace a stack's orphans, as after
 * a folder is renamed.
 */
export function findReplacements(config: StackConfig, lookup: StackLookup): readonly string[] {
  const orphans = orphansOf(lookup.running(config.name));
  if (orphans.length === 0) return [];
  const leaving = { name: config.name, isRemoved: config.parent?.isRemoved === true, orphans };
  const others = (lookup.index().byRoot.get(rootNameOf(config)) ?? [])
    .filter((each) => environmentKeyOf(each) === environmentKeyOf(config))
    .flatMap((other) => {
      const { name, mode, parent } = other;
      const stack = lookup.running(name);
      const isCandidate = name !== config.name && parent?.isRemoved !== true && mode !== "off";
      return isCandidate && stack !== undefined ? { name, stack, other } : [];
    });
  /** An object that ran before, such as the same application in another environment, replaces nothing. */
  function toCandidate(name: string, stack: RunningStack, sinceMs: number): Candidate {
    const { manifests = [] } = (stack.source.active ?? stack.source.tipRevision)?.desired ?? {};
    return {
      counterparts: lookup.memos.call(indexCounterparts, manifests, name),
      isNew(id) {
        const live = stack.cache.rollouts?.get(objectKey(id))?.object;
        return live === undefined ? !isReady(stack) : (parseTime(createdAt(live)) ?? 0) >= sinceMs;
      },
    };
  }
  return others
    .filter(({ name, stack, other }) => {
      if (isReady(stack)) return false;
      if (findProbableMove(config, other, lookup) !== undefined) return true;
      const { records } = stack.rollouts;
      const index = records.findIndex(({ outcome }) => outcome === "succeeded");
      const firstUnfinished = index === -1 ? records.at(-1) : records[index - 1];
      const candidate = toCandidate(name, stack, index === -1 ? 0 : startMsOf(firstUnfinished));
      // A rival counts with what it has created since that rollout, or since its own of that commit.
      return seemsToReplace(leaving, candidate, () =>
        others.flatMap((rival) => {
          if (rival.name === name) return [];
          const own = rival.stack.rollouts.records.findLast(
            ({ commit }) => commit === firstUnfinished?.commit,
          );
          return toCandidate(rival.name, rival.stack, startMsOf(own ?? firstUnfinished));
        }),
      );
    })
    .map(({ name }) => name);
}

/** The replacement that a stack's prunes wait for; `undefined` once all of them are ready. */
export function findAwaitedReplacement(
  config: StackConfig,
  replacements: readonly string[],
  lookup: StackLookup,
): AwaitedReplacement | undefined {
  const awaited = replacements.flatMap((replacement) => {
    const stack = lookup.running(replacement);
    if (stack === undefined || isReady(stack)) return [];
    if (isBystander(replacement, config, lookup)) return [];
    const orphans = orphansOf(lookup.running(config.name));
    const neededKeys = hasCurrentStatus(stack)
      ? findNeededOrphans(orphans, stack.ownStatus, stack.cache.rollouts ?? new Map())
      : [];
    return { stack: replacement, neededKeys };
  });
  return awaited.find(({ neededKeys }) => neededKeys.length === 0) ?? awaited[0];
}

/**
 * Whether a stack was already waiting for a user when the other was removed, and so only resembles it.
 * A failing one with the same workload still counts, because a rename may take two commits. So does one
 * that is held as the move of a third stack, until the removal is confirmed.
 */
function isBystander(name: string, removed: StackConfig, lookup: StackLookup): boolean {
  const [stack, leaving] = [lookup.running(name), lookup.running(removed.name)];
  if (!stack || !leaving || !predatesRemoval(stack, leaving, removed)) return false;
  const { ownStatus, source } = stack;
  if ((ownStatus.suspended ?? ownStatus.suspendedInGit) !== undefined) return true;
  const isConfirmed = (leaving.planning.lastPlan?.confirmedKeys.size ?? 0) > 0;
  if (isConfirmed && isMoveOfOther(ownStatus, removed)) return true;
  const { manifests = [] } = (source.active ?? source.tipRevision)?.desired ?? {};
  const counterparts = lookup.memos.call(indexCounterparts, manifests, name);
  return assess(ownStatus).isQuiescent && !hasIdenticalWorkload(orphansOf(leaving), counterparts);
}

function isMoveOfOther({ objects }: StackStatus, { name }: StackConfig): boolean {
  return objects.some(({ blockers }) =>
    blockers.some(
      ({ reason, to }) =>
        reason === "ProbableMove" && to.startsWith(STACK_PREFIX) && to !== STACK_PREFIX + name,
    ),
  );
}

/** Whether Git had a child as it is now before the commit that removed another. */
function predatesRemoval(
  { source }: RunningStack,
  { source: removal }: RunningStack,
  { parent }: StackConfig,
): boolean {
  if (parent?.isRemoved !== true || source.changedBy === undefined) return false;
  const isOtherCommit = removal.changedBy !== undefined && removal.changedBy !== source.changedBy;
  return (
    isOtherCommit &&
    (source.changes.lastChange?.seenAt ?? "") < (removal.changes.lastChange?.seenAt ?? "")
  );
}

/** The stack's own prunes do not count, so two stacks that exchange workloads do not wait for each other. */
function isReady(stack: RunningStack): boolean {
  return hasCurrentStatus(stack) && findUnreadyObjects(stack.ownStatus).length === 0;
}

function hasCurrentStatus({ ownStatus, source }: RunningStack): boolean {
  return ownStatus.revision === source.active?.desired.revision;
}

/** Rounded down to seconds, like a `creationTimestamp`. */
function startMsOf(rollout: RolloutRecord | undefined): number {
  return Math.floor((parseTime(rollout?.start ?? "") ?? Infinity) / 1_000) * 1_000;
}
