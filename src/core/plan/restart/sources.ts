import type { JsonObject } from "../../model/object/json.ts";
import { type ObjectId, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import type { ConfigSource, ConfigSourceState } from "../../rollout/restart/decision.ts";
import { ABSENT, NOT_WATCHED, type RestartMarks, slotOf } from "../../rollout/restart/marks.ts";
import { isLabelled, restartChoice } from "../../rollout/restart/rules.ts";
import {
  type ConfigSourceRead,
  configSourceId,
  listKey,
} from "../../rollout/restart/source-view.ts";
import type { UsedConfigSource } from "../../rollout/restart/sources.ts";
import { type PlanContext, requestQuery } from "../context/plan-context.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { isBookkeeping, type Query, type WriteStep } from "../model/plan.ts";
import { preflightKey } from "../model/snapshot.ts";

/** A source of one workload, as it is and as this pass makes it. */
export interface ObservedSource {
  readonly now: ConfigSource;
  /** What it will hold once this pass has written it; `undefined`: this pass does not write it. */
  readonly predicted: ConfigSource | undefined;
  /** This pass writes it, and nobody knows what it will hold. */
  readonly isOpen: boolean;
}

interface Consumer {
  readonly item: ObjectState;
  /** What the workload carries; `undefined`: it is not there. */
  readonly mark: RestartMarks | undefined;
}

/** What is known of one source; asks for what has to be known. */
export function findSource(
  used: UsedConfigSource,
  consumer: Consumer,
  context: PlanContext,
): ObservedSource {
  const { kind, name, isOptional } = used;
  const id = configSourceId(used, consumer.item.manifest.id.namespace);
  const { memos, digest } = context.snapshot;
  const source = { kind, name, isOptional, slot: memos.call(slotOf, used, digest) };
  const now = { ...source, state: findState(used, id, consumer, context) };
  const step = context.decided.get(objectKey(id))?.step;
  if (step === undefined || isBookkeeping(step))
    return { now, predicted: undefined, isOpen: false };
  const prediction = predictContent(step, context);
  if (prediction === undefined) return { now, predicted: undefined, isOpen: true };
  const next: ConfigSourceState = isWatched(prediction, consumer.item, context)
    ? { kind: "present", object: prediction, isLive: false }
    : { kind: "unwatched" };
  return { now, predicted: { ...source, state: next }, isOpen: false };
}

/** What the server said a write makes of it; of a create that it was not asked about, what Git says. */
function predictContent(step: WriteStep, { snapshot }: PlanContext): JsonObject | undefined {
  const answer = snapshot.dryRuns.get(preflightKey(objectKey(step.ref.id), step.desiredHash));
  const isCurrent = answer?.kind === "accepted" && step.why !== "revert";
  if (isCurrent) return answer.object;
  return step.live === undefined ? step.desired : undefined;
}

function findState(
  used: UsedConfigSource,
  id: ObjectId,
  consumer: Consumer,
  context: PlanContext,
): ConfigSourceState {
  const { rules, sources } = context.snapshot;
  if (rules.restarts.watch === "off" || restartChoice(consumer.item.manifest.body) === "off") {
    return { kind: "unwatched" };
  }
  if (sources?.keys === undefined) return { kind: "unknown" };
  const key = objectKey(id);
  const read = sources.read.get(key);
  const cached = findWatched(key, context);
  // A refused read says nothing against what is followed.
  const isFreshlyRead = read?.isFresh === true && read.observation.kind !== "unreadable";
  if (cached !== undefined && !isFreshlyRead) return stateOfObject(cached, consumer.item, context);
  return read === undefined
    ? stateOfUnlisted(used, id, consumer, context)
    : stateOfRead(read.observation, consumer.item, context);
}

/** One of Git is followed anyway, whatever its labels are, and what was once read of it is the past. */
function findWatched(key: ObjectKey, { states, snapshot }: PlanContext): JsonObject | undefined {
  return snapshot.sources?.followed.get(key) ?? states.get(key)?.live;
}

/** No list shows it: a list of all says that it is gone, one by label says nothing. */
function stateOfUnlisted(
  used: UsedConfigSource,
  id: ObjectId,
  consumer: Consumer,
  context: PlanContext,
): ConfigSourceState {
  const { rules, sources } = context.snapshot;
  if (sources?.lists.get(listKey(id)) !== "") return { kind: "unknown" };
  if (rules.restarts.watch === "all") return { kind: "absent" };
  if (needsDirectRead(used, consumer, context)) {
    requestQuery(context, { ask: "source", ref: { id, apiVersion: "v1" } });
  }
  return { kind: "unknown" };
}

function stateOfRead(
  observation: ConfigSourceRead["observation"],
  item: ObjectState,
  context: PlanContext,
): ConfigSourceState {
  switch (observation.kind) {
    case "absent":
      return { kind: "absent" };
    case "unreadable":
      return { kind: "unknown" };
    case "present":
      return observation.object === undefined
        ? { kind: "unwatched" }
        : stateOfObject(observation.object, item, context);
  }
}

function stateOfObject(
  object: JsonObject,
  item: ObjectState,
  context: PlanContext,
): ConfigSourceState {
  return isWatched(object, item, context)
    ? { kind: "present", object, isLive: true }
    : { kind: "unwatched" };
}

/** The source says so, or the workload, or the config for all. */
function isWatched(object: JsonObject, item: ObjectState, { snapshot }: PlanContext): boolean {
  return (
    snapshot.rules.restarts.watch === "all" ||
    restartChoice(item.manifest.body) === "on" ||
    isLabelled(object, snapshot.rules.manager)
  );
}

/**
 * A list by label does not tell "gone" from "not labelled": that is asked once where it makes a difference, of a source that was
 * watched, and of one that pods may start without.
 */
function needsDirectRead(
  used: UsedConfigSource,
  { item, mark: marks }: Consumer,
  context: PlanContext,
): boolean {
  if (item.mode.mode !== "enforce") return false;
  if (used.isLabelOnly === true) return (marks?.uids.size ?? 0) > 0;
  const mark = marks?.bySlot.get(
    context.snapshot.memos.call(slotOf, used, context.snapshot.digest),
  );
  if (mark === undefined) return used.isOptional;
  return mark.baseline !== NOT_WATCHED && mark.baseline !== ABSENT;
}

/**
 * The Secrets and ConfigMaps to read before a workload's pods are replaced. A stale cache would restart it for old content. And
 * new pods see a source that was created without the watch label, so labelling it later must not restart them again.
 */
export function findSourceQueries(
  { mode, restart }: ObjectState,
  context: PlanContext,
): readonly Query[] {
  // A restart that is only reported may rely on the cache.
  if (mode.mode !== "enforce") return [];
  return [...(restart.isDue ? restart.live : []), ...restart.missing]
    .filter((id) => context.snapshot.sources?.read.get(objectKey(id))?.isFresh !== true)
    .map((id) => ({ ask: "source", ref: { id, apiVersion: "v1" } }));
}
