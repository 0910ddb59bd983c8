import type { StackConfig } from "../../core/config/agent-config.ts";
import { rootNameOf } from "../../core/config/children/tree.ts";
import { parseTime } from "../../core/model/base/time.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { createdAt } from "../../core/model/object/live-object.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import type { AwaitedReplacement } from "../../core/plan/model/family.ts";
import {
  findNeededOrphans,
  findUnreadyObjects,
  indexCounterparts,
  seemsToReplace,
} from "../../core/plan/prune/replacing-stack.ts";
import type { StackLookup } from "./removal-holds.ts";
import type { RunningStack } from "./running-stack.ts";

/**
 * The other stacks of the family that are not ready, and seem to replace a stack's orphans, as after
 * a folder is renamed.
 */
export function findReplacements(config: StackConfig, lookup: StackLookup): readonly string[] {
  const orphans = orphansOf(lookup.running(config.name));
  if (orphans.length === 0) return [];
  const leaving = { name: config.name, isRemoved: config.parent?.isRemoved === true, orphans };
  return (lookup.index().byRoot.get(rootNameOf(config)) ?? [])
    .filter(({ name, mode, parent }) => {
      const stack = lookup.running(name);
      const isCandidate = name !== config.name && parent?.isRemoved !== true && mode !== "off";
      if (!isCandidate || stack === undefined || isReady(stack)) return false;
      const { manifests = [] } = (stack.source.active ?? stack.source.tipRevision)?.desired ?? {};
      const sinceMs = findUnfinishedSinceMs(stack);
      // An object that ran before, such as the same application in another environment, replaces nothing.
      return seemsToReplace(
        leaving,
        lookup.memos.call(indexCounterparts, manifests, name),
        (id) => {
          const live = stack.cache.rollouts?.get(objectKey(id))?.object;
          return live === undefined || (parseTime(createdAt(live)) ?? 0) >= sinceMs;
        },
      );
    })
    .map(({ name }) => name);
}

/** The replacement that a stack's prunes wait for; `undefined` once all of them are ready. */
export function findAwaitedReplacement(
  { name }: StackConfig,
  replacements: readonly string[],
  lookup: StackLookup,
): AwaitedReplacement | undefined {
  const awaited = replacements.flatMap((replacement) => {
    const stack = lookup.running(replacement);
    if (stack === undefined || isReady(stack)) return [];
    const orphans = orphansOf(lookup.running(name));
    const neededKeys = hasCurrentStatus(stack)
      ? findNeededOrphans(orphans, stack.ownStatus, stack.cache.rollouts ?? new Map())
      : [];
    return { stack: replacement, neededKeys };
  });
  return awaited.find(({ neededKeys }) => neededKeys.length === 0) ?? awaited[0];
}

function orphansOf(stack: RunningStack | undefined): readonly JsonObject[] {
  const { orphans = [], rollouts } = stack?.cache ?? {};
  return [...orphans].map((key) => rollouts?.get(key)?.object).filter((each) => each !== undefined);
}

/** The stack's own prunes do not count, so two stacks that exchange workloads do not wait for each other. */
function isReady(stack: RunningStack): boolean {
  return hasCurrentStatus(stack) && findUnreadyObjects(stack.ownStatus).length === 0;
}

function hasCurrentStatus({ ownStatus, source }: RunningStack): boolean {
  return ownStatus.revision === source.active?.desired.revision;
}

/**
 * When the first rollout after the last successful one began, rounded down to seconds like a
 * `creationTimestamp`. It is 0 if no rollout has succeeded.
 */
function findUnfinishedSinceMs({ rollouts: { records } }: RunningStack): number {
  const index = records.findIndex(({ outcome }) => outcome === "succeeded");
  if (index === -1) return 0;
  const startMs = parseTime(records[index - 1]?.start ?? "") ?? Infinity;
  return Math.floor(startMs / 1_000) * 1_000;
}
