import type { JsonObject } from "../../object/json.ts";
import { type ObjectId, type ObjectKey, objectKey } from "../../object/object-id.ts";
import type { Source, SourceState } from "../../restart/decision.ts";
import { ABSENT, NOT_WATCHED, type RestartMarks, slotOf } from "../../restart/marks.ts";
import { isLabelled, restartChoice } from "../../restart/rules.ts";
import { listKey, type SourceReading, sourceId } from "../../restart/source-view.ts";
import type { UsedSource } from "../../restart/sources.ts";
import { ask, type World } from "../context/world.ts";
import type { ObjectCase } from "../desired/object-case.ts";
import { preflightKey } from "../model/look.ts";
import { isBeside, type Question, type WriteStep } from "../model/plan.ts";

/** A source of one workload, as it is and as this pass makes it. */
export interface SeenSource {
  readonly now: Source;
  /** What it will hold once this pass has written it; `undefined`: this pass does not write it. */
  readonly foreseen: Source | undefined;
  /** This pass writes it, and nobody knows what it will hold. */
  readonly isOpen: boolean;
}

interface User {
  readonly item: ObjectCase;
  /** What the workload carries; `undefined`: it is not there. */
  readonly mark: RestartMarks | undefined;
}

/** What is known of one source; asks for what has to be known. */
export function findSource(used: UsedSource, user: User, world: World): SeenSource {
  const { kind, name, isOptional } = used;
  const id = sourceId(used, user.item.manifest.id.namespace);
  const { memos, digest } = world.look;
  const source = { kind, name, isOptional, slot: memos.call(slotOf, used, digest) };
  const now = { ...source, state: findState(used, id, user, world) };
  const step = world.decided.get(objectKey(id))?.step;
  if (step === undefined || isBeside(step)) return { now, foreseen: undefined, isOpen: false };
  const ahead = foresee(step, world);
  if (ahead === undefined) return { now, foreseen: undefined, isOpen: true };
  const next: SourceState = watches(ahead, user.item, world)
    ? { kind: "present", object: ahead, isLive: false }
    : { kind: "unwatched" };
  return { now, foreseen: { ...source, state: next }, isOpen: false };
}

/** What the server said a write makes of it; of a create that it was not asked about, what Git says. */
function foresee(step: WriteStep, { look }: World): JsonObject | undefined {
  const answer = look.dryRuns.get(preflightKey(objectKey(step.ref.id), step.intentHash));
  const isOfThis = answer?.kind === "accepted" && step.why !== "revert";
  if (isOfThis) return answer.object;
  return step.live === undefined ? step.intent : undefined;
}

function findState(used: UsedSource, id: ObjectId, user: User, world: World): SourceState {
  const { rules, sources } = world.look;
  if (rules.restarts.watch === "off" || restartChoice(user.item.manifest.body) === "off") {
    return { kind: "unwatched" };
  }
  if (sources?.keys === undefined) return { kind: "unknown" };
  const key = objectKey(id);
  const read = sources.read.get(key);
  const followed = findFollowed(key, world);
  // A refused read says nothing against what is followed.
  const isHeard = read?.isFresh === true && read.sighting.kind !== "unreadable";
  if (followed !== undefined && !isHeard) return watched(followed, user.item, world);
  return read === undefined
    ? stateOfSilence(used, id, user, world)
    : stateOfRead(read.sighting, user.item, world);
}

/** One of Git is followed anyway, whatever its labels are, and what was once read of it is the past. */
function findFollowed(key: ObjectKey, { cases, look }: World): JsonObject | undefined {
  return look.sources?.followed.get(key) ?? cases.get(key)?.live;
}

/** No list shows it: a list of all says that it is gone, one by label says nothing. */
function stateOfSilence(used: UsedSource, id: ObjectId, user: User, world: World): SourceState {
  const { rules, sources } = world.look;
  if (sources?.lists.get(listKey(id)) !== "") return { kind: "unknown" };
  if (rules.restarts.watch === "all") return { kind: "absent" };
  if (isWorthAsking(used, user, world)) {
    ask(world, { ask: "source", ref: { id, apiVersion: "v1" } });
  }
  return { kind: "unknown" };
}

function stateOfRead(
  sighting: SourceReading["sighting"],
  item: ObjectCase,
  world: World,
): SourceState {
  switch (sighting.kind) {
    case "absent":
      return { kind: "absent" };
    case "unreadable":
      return { kind: "unknown" };
    case "present":
      return sighting.object === undefined
        ? { kind: "unwatched" }
        : watched(sighting.object, item, world);
  }
}

function watched(object: JsonObject, item: ObjectCase, world: World): SourceState {
  return watches(object, item, world)
    ? { kind: "present", object, isLive: true }
    : { kind: "unwatched" };
}

/** The source says so, or the workload, or the config for all. */
function watches(object: JsonObject, item: ObjectCase, { look }: World): boolean {
  return (
    look.rules.restarts.watch === "all" ||
    restartChoice(item.manifest.body) === "on" ||
    isLabelled(object, look.rules.manager)
  );
}

/**
 * A list by label does not tell "gone" from "not labelled": that is asked once where it makes a difference, of a source that was
 * watched, and of one that pods may start without.
 */
function isWorthAsking(used: UsedSource, { item, mark: marks }: User, world: World): boolean {
  if (item.mode.mode !== "enforce") return false;
  if (used.isLabelOnly === true) return (marks?.uids.size ?? 0) > 0;
  const mark = marks?.bySlot.get(world.look.memos.call(slotOf, used, world.look.digest));
  if (mark === undefined) return used.isOptional;
  return mark.baseline !== NOT_WATCHED && mark.baseline !== ABSENT;
}

/**
 * The Secrets and ConfigMaps to read before a workload's pods are replaced. A stale cache would restart it for old content. And
 * new pods see a source that was created without the watch label, so labelling it later must not restart them again.
 */
export function findSourceQueries(
  { mode, restart }: ObjectCase,
  world: World,
): readonly Question[] {
  // A restart that is only reported may rely on the cache.
  if (mode.mode !== "enforce") return [];
  return [...(restart.isDue ? restart.live : []), ...restart.missing]
    .filter((id) => world.look.sources?.read.get(objectKey(id))?.isFresh !== true)
    .map((id) => ({ ask: "source", ref: { id, apiVersion: "v1" } }));
}
