import { findProducedSecret, SECRET_PRODUCERS } from "../../catalogue/security/secret-producers.ts";
import { hasCertificate } from "../../manifests/inputs/generated/generated-fields.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { idOf, labelOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectId, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { findCopiedSources } from "../../rollout/owned/primary.ts";
import type { ConfigSource, ConfigSourceState } from "../../rollout/restart/decision.ts";
import { listEntries } from "../../rollout/restart/keys.ts";
import { ABSENT, NOT_WATCHED, type RestartMarks, slotOf } from "../../rollout/restart/marks.ts";
import {
  hasWatchLabel,
  restartAnnotationOf,
  restartSettingOf,
  WATCH_OFF,
} from "../../rollout/restart/rules.ts";
import {
  type ConfigSourceRead,
  configSourceId,
  listKey,
} from "../../rollout/restart/source-view.ts";
import {
  isFollowedByDefault,
  isReportedByDefault,
  type UsedConfigSource,
} from "../../rollout/restart/sources.ts";
import type { LostSource } from "../../rollout/restart/warnings.ts";
import { type PlanContext, type Queried, withoutQueries } from "../context/plan-context.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { isBookkeeping, type Query, type WriteStep } from "../model/plan.ts";
import { preflightKey } from "../model/snapshot.ts";
import { findCommitted } from "./committed.ts";

/** A Secret or ConfigMap of one workload, before and after this pass. */
export interface ObservedSource {
  readonly current: ConfigSource;
  /** Its content after this pass; `undefined` if it is not written or the result is unknown. */
  readonly predicted: ConfigSource | undefined;
  /** This pass writes it, and the resulting content is unknown. */
  readonly isContentUnknown: boolean;
  /** The read that is needed if the cache cannot tell whether the source exists. */
  readonly queries: readonly Query[];
}

interface Consumer {
  readonly item: ObjectState;
  /** The workload's restart marks; `undefined` if it is absent. */
  readonly marks: RestartMarks | undefined;
}

/** A consumer, with its mark for one source. */
interface SourceUse extends Consumer {
  readonly usedSource: UsedConfigSource;
  readonly slot: string;
  /** The mark shows that the source existed and was watched. */
  readonly wasWatched: boolean;
}

function wasWatched(slot: string, { item, marks }: Consumer): boolean {
  // The marks of a deleted workload are gone, but the record of its pods is still there.
  const baseline =
    marks === undefined
      ? item.history.sourceReads?.get(slot)?.content
      : marks.bySlot.get(slot)?.baseline;
  if (baseline === undefined) return false;
  return baseline !== NOT_WATCHED && baseline !== ABSENT;
}

/** Says so if a source that was watched has lost its label, or is gone and not about to be restored. */
export function findLoss(
  { current, predicted }: ObservedSource,
  consumer: Consumer,
  { snapshot }: PlanContext,
): readonly LostSource[] {
  const { key, manifest } = consumer.item;
  const lost = { id: configSourceId(current, manifest.id.namespace), consumer: key };
  const { state, slot, isOptional } = current;
  if (state.kind === "present" && state.hasLostLabel) return [{ ...lost, loss: "unlabelled" }];
  const isRestored = predicted !== undefined && snapshot.isSuspended !== true;
  if (state.kind !== "absent" || isRestored || !wasWatched(slot, consumer)) return [];
  return [{ ...lost, loss: isOptional ? "optional" : "deleted" }];
}

export function observeConfigSource(
  usedSource: UsedConfigSource,
  consumer: Consumer,
  context: PlanContext,
): ObservedSource {
  const { kind, name, isOptional } = usedSource;
  const id = configSourceId(usedSource, consumer.item.manifest.id.namespace);
  const { memos, digest } = context.snapshot;
  // `slot` is the hash that identifies the source in annotation keys.
  const source = { kind, name, isOptional, slot: memos.call(slotOf, usedSource, digest) };
  const use = {
    ...consumer,
    usedSource,
    slot: source.slot,
    wasWatched: wasWatched(source.slot, consumer),
  };
  const { value: state, queries } = findState(id, use, context);
  const current = { ...source, state };
  const step = context.decided.get(objectKey(id))?.step;
  if (step === undefined || isBookkeeping(step)) {
    return { current, predicted: undefined, isContentUnknown: false, queries };
  }
  const prediction = predictContent(step, context);
  if (prediction === undefined) {
    return { current, predicted: undefined, isContentUnknown: true, queries };
  }
  const predicted = { ...source, state: stateOfObject(prediction, use, context, false) };
  return { current, predicted, isContentUnknown: false, queries };
}

/**
 * The object after a step: the result of its dry run (except for a revert), or else the desired
 * object of a create. Otherwise `undefined`.
 */
function predictContent(step: WriteStep, { snapshot }: PlanContext): JsonObject | undefined {
  const result = snapshot.dryRuns.get(preflightKey(objectKey(step.ref.id), step.desiredHash));
  const isDryRunUsable = result?.kind === "accepted" && step.why !== "revert";
  if (isDryRunUsable) return result.object;
  return step.live === undefined ? step.desired : undefined;
}

function findState(
  id: ObjectId,
  consumer: SourceUse,
  context: PlanContext,
): Queried<ConfigSourceState> {
  const { rules, sources } = context.snapshot;
  const isOff =
    rules.restarts.watch === "off" || restartAnnotationOf(consumer.item.manifest.body) === "off";
  if (isOff) return withoutQueries({ kind: "unwatched" });
  // Without the keys for content digests, changes cannot be detected.
  if (sources?.keys === undefined) return withoutQueries({ kind: "unknown" });
  const key = objectKey(id);
  const directRead = sources.read.get(key);
  // A failed read does not override the cache.
  const isFreshlyRead =
    directRead?.isFresh === true && directRead.observation.kind !== "unreadable";
  const observation =
    (isFreshlyRead ? undefined : findCached(key, consumer, context)) ?? directRead?.observation;
  // An earlier read has no data, which the comparison with the baseline needs.
  const lacksData = observation?.kind === "present" && observation.object === undefined;
  return observation === undefined || (lacksData && consumer.wasWatched)
    ? stateOfUnlisted(id, consumer, context)
    : withoutQueries(stateOfRead(observation, consumer, context));
}

function findCached(
  key: ObjectKey,
  consumer: SourceUse,
  { snapshot, states }: PlanContext,
): ConfigSourceRead["observation"] | undefined {
  // A source that is in Git is watched whatever its labels are.
  const object = snapshot.sources?.watched.get(key) ?? states.get(key)?.live;
  if (object !== undefined) return { kind: "present", object };
  // A lost source is watched by name, because the list by label does not show what becomes of it.
  const byName = consumer.wasWatched ? snapshot.observations.get(key) : undefined;
  return byName?.kind === "present" || byName?.kind === "absent" ? byName : undefined;
}

/**
 * The state of a source that no list shows. An unfiltered list proves its absence, but a list by
 * label does not.
 */
function stateOfUnlisted(
  id: ObjectId,
  consumer: SourceUse,
  context: PlanContext,
): Queried<ConfigSourceState> {
  const { rules, sources } = context.snapshot;
  // `lists` holds the error of each LIST, which is empty after a success.
  if (sources?.lists.get(listKey(id)) !== "") return withoutQueries({ kind: "unknown" });
  if (rules.restarts.watch === "all") return withoutQueries({ kind: "absent" });
  const query = { type: "config-source", ref: { id, apiVersion: "v1" } } as const;
  const queries = needsDirectRead(consumer) ? [query] : [];
  return { value: { kind: "unknown" }, queries };
}

function stateOfRead(
  observation: ConfigSourceRead["observation"],
  consumer: SourceUse,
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
        : stateOfObject(observation.object, consumer, context);
  }
}

function stateOfObject(
  object: JsonObject,
  consumer: SourceUse,
  context: PlanContext,
  isLive = true,
): ConfigSourceState {
  const { item, usedSource } = consumer;
  const watched = { kind: "present", object, isLive, readKeys: usedSource.readKeys } as const;
  if (triggersRestarts(object, item, context)) return watched;
  if (hasAppearedBeforeUpgrade(object, consumer, context)) return { kind: "unwatched" };
  const { restarts } = context.snapshot.rules;
  const isByDefault = !isRolledOutByOperator(object, item, context);
  const startKeys = isRenewed(object, context) ? usedSource.readKeys : usedSource.startKeys;
  if (isByDefault && isFollowedByDefault({ startKeys }, restarts)) {
    const followed = { ...watched, readKeys: startKeys };
    const committed = findCommitted(followed, isLive, context);
    if (committed !== undefined) return { ...followed, committed };
  }
  if (labelOf(object, CONTROL_KEYS.watchedBy) === WATCH_OFF) return { kind: "unwatched" };
  if (hadLabel(consumer)) return { ...watched, hasLostLabel: true };
  return isByDefault && isReportedByDefault(usedSource, restarts)
    ? { ...watched, readKeys: usedSource.keptKeys, isOnlyReported: true }
    : { kind: "unwatched" };
}

/**
 * A watch that the configuration or the workload's annotation ends needs no warning. Without a record, a uid
 * label tells a source that was opted in from one that was followed by default.
 */
function hadLabel(use: SourceUse): boolean {
  const { isLabelled } = use.item.history.sourceReads?.get(use.slot) ?? {};
  return use.wasWatched && (isLabelled ?? (use.marks?.uids.size ?? 0) > 0);
}

/** Whether Lockstep renews a certificate in the source. Few programs read one again, even from a volume. */
function isRenewed(object: JsonObject, { states }: PlanContext): boolean {
  const { rendering } = states.get(objectKey(idOf(object)))?.manifest ?? {};
  return rendering?.generated.some(hasCertificate) === true;
}

/**
 * An earlier release did not see an unlabelled source appear outside the stack, and left it marked as absent.
 * Dropping that mark lets the next pass begin with the present content.
 */
function hasAppearedBeforeUpgrade(
  object: JsonObject,
  { marks, slot, usedSource }: SourceUse,
  { snapshot, states }: PlanContext,
): boolean {
  return (
    marks?.bySlot.get(slot)?.baseline === ABSENT &&
    snapshot.upgrade !== undefined &&
    !states.has(objectKey(idOf(object))) &&
    listEntries(object, usedSource.startKeys).length > 0
  );
}

/** Flagger analyses a change of the source itself, and then gives a copy of it to the pods that serve. */
function isRolledOutByOperator(
  object: JsonObject,
  { key }: ObjectState,
  { snapshot }: PlanContext,
): boolean {
  const { servedBy } = snapshot.rollouts.get(key) ?? {};
  const copied = servedBy === undefined ? [] : findCopiedSources(servedBy);
  return copied.some(({ original }) => objectKey(original) === objectKey(idOf(object)));
}

/**
 * Whether restarts are enabled for the source: by its label, by the workload's annotation, or for
 * the whole stack. A label in Git counts before it is applied, because the same commit may change the
 * content, and the earlier content must be recorded first.
 */
function triggersRestarts(
  object: JsonObject,
  item: ObjectState,
  { snapshot, states }: PlanContext,
): boolean {
  return (
    snapshot.rules.restarts.watch === "all" ||
    restartSettingOf(item.manifest) === "on" ||
    hasWatchLabel(object, snapshot.rules.manager) ||
    hasWatchLabel(states.get(objectKey(idOf(object)))?.manifest.body ?? {}, snapshot.rules.manager)
  );
}

/**
 * Whether to read a source by name. A list by label cannot distinguish a deleted source from an
 * unlabelled one, which matters if the source was watched before, or is optional and has no mark.
 */
function needsDirectRead(consumer: SourceUse): boolean {
  const { item, marks, slot, usedSource } = consumer;
  if (item.mode.mode !== "enforce") return false;
  if (usedSource.isLabelOnly === true) return (marks?.uids.size ?? 0) > 0;
  return consumer.wasWatched || (usedSource.isOptional && marks?.bySlot.has(slot) !== true);
}

/**
 * The sources to read before a workload's pods are replaced. Changed ones are read because the
 * cache may be stale. Missing ones may exist without the watch label: the new pods would then use
 * them, and adding the label later must not restart the pods again.
 */
export function findSourceQueries(
  { key, mode, restart }: ObjectState,
  context: PlanContext,
): readonly Query[] {
  // A restart that is only reported may rely on the cache.
  if (mode.mode !== "enforce") return [];
  // The watch of a produced Secret may lag behind its producer's status, and the pods would roll twice.
  const produced = (context.edgesFrom.get(key) ?? [])
    .filter(({ target }) => SECRET_PRODUCERS.has(kindKey(target)))
    .flatMap(
      ({ target }) =>
        findProducedSecret(target, context.states.get(objectKey(target))?.live ?? {}) ?? [],
    )
    .filter((id) => context.snapshot.sources?.watched.has(objectKey(id)) === true);
  return [
    ...(restart.isDue ? restart.changedLiveSources : []),
    ...restart.missingSources,
    ...produced,
  ]
    .filter((id) => context.snapshot.sources?.read.get(objectKey(id))?.isFresh !== true)
    .filter((id) => context.snapshot.confirmedSources?.has(objectKey(id)) !== true)
    .map((id) => ({ type: "config-source", ref: { id, apiVersion: "v1" } }));
}
