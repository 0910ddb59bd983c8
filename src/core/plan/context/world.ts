import { isDenial } from "../../access/denial.ts";
import { groupBy } from "../../base/group-by.ts";
import type { Edge } from "../../graph/model/edge.ts";
import { type JsonObject, textAt } from "../../object/json.ts";
import { idOf } from "../../object/live-object.ts";
import {
  kindKey,
  type ObjectId,
  type ObjectKey,
  type ObjectRef,
  objectKey,
} from "../../object/object-id.ts";
import type { Sighting } from "../../object/sighting.ts";
import { assessRolledOut } from "../../rollout/gates/rolled-out.ts";
import { findAwaitedReaction } from "../../rollout/owned/reaction.ts";
import { findTemplateSource } from "../../rollout/owned/template-source.ts";
import type { Party } from "../../rollout/party.ts";
import { type Verdict, waiting } from "../../rollout/verdict.ts";
import { type ExternalTarget, externalKey } from "../../rollout/versions/external.ts";
import { isSettledByOthers } from "../desired/live-match.ts";
import { isLeftToOthers, type ObjectCase } from "../desired/object-case.ts";
import {
  type Desired,
  type EarlierManifest,
  type FoundDependents,
  findLive,
  type Look,
  manifestAtKey,
} from "../model/look.ts";
import { isBeside, type ObjectPlan, type Question } from "../model/plan.ts";
import { findLiveOnlyEdges } from "./live-edges.ts";
import { isUnseen } from "./unseen-kind.ts";

/**
 * The plan context. Objects are decided in tier order, and each sees the decisions before it.
 *
 * Lookups by key, here and in `look`, are recorded, and an object is replanned when something that it read changes. Iterating
 * over a map is correct too, but replans the reader every time: use `select`, `findPlans` and `shared`, with module-level
 * functions. Time is not recorded: a rule that depends on it must set `lookAgainAtMs`.
 */
export interface World {
  readonly look: Look;
  readonly cases: ReadonlyMap<ObjectKey, ObjectCase>;
  /** Git's edges without the informational ones. */
  readonly gated: readonly Edge[];
  /** `gated` by dependent. */
  readonly edgesFrom: ReadonlyMap<ObjectKey, readonly Edge[]>;
  readonly decided: ReadonlyMap<ObjectKey, ObjectPlan>;
  /** By their own text, so that nothing is asked twice. */
  readonly questions: Map<string, Question>;
  /** By `externalKey`: the external targets that were looked at. */
  readonly outside: Map<string, ExternalTarget>;
  /** What the selector finds among all known objects, sorted by key. The same map is returned until a value changes. */
  select<Value>(selector: Selector<Value>): ReadonlyMap<ObjectKey, Value>;
  /** The decided objects that the classifier accepts, in order; with `below`, those that it gives a lower number. */
  findPlans(classify: PlanClassifier, below?: number): readonly ObjectPlan[];
  /** A value computed once per plan, as if no object were decided. Its readers are replanned only when it changes. */
  shared<Value>(compute: (world: World) => Value): Value;
  /** The last result stored under `owner`, for as long as `inputs` keep their identity. They must cover all that `compute` reads. */
  reuse<Value>(owner: object, inputs: readonly unknown[], compute: () => Value): Value;
}

/** Looks at one undecided object and the rules; not at the time or `look.desired`. */
export type Selector<Value> = (key: ObjectKey, world: World) => Value | undefined;

export type PlanClassifier = (
  plan: ObjectPlan,
  desired: Pick<Desired, "graph">,
) => boolean | number;

/** Selects the members that Git no longer has. */
export function selectOrphan(key: ObjectKey, { cases, look }: World): JsonObject | undefined {
  return cases.has(key) || !look.members.has(key) ? undefined : findLive(key, look);
}

/** Adds a query to the plan. Equal queries are sent once. */
export function ask(world: World, question: Question): void {
  world.questions.set(questionKey(question), question);
}

export function requestQueries(world: World, queries: readonly Question[]): void {
  for (const each of queries) ask(world, each);
}

/** A result that is provisional until its queries are answered. The caller returns or requests them. */
export interface Queried<Value> {
  readonly value: Value;
  readonly queries: readonly Question[];
}

export function answered<Value>(value: Value): Queried<Value> {
  return { value, queries: [] };
}

export function joinQueried<Item>(
  parts: readonly Queried<readonly Item[]>[],
): Queried<readonly Item[]> {
  return {
    value: parts.flatMap(({ value }) => value),
    queries: parts.flatMap(({ queries }) => queries),
  };
}

/** An object's manifest at an earlier commit; `undefined` until the query is answered. */
export function findEarlier(
  ref: ObjectRef,
  commit: string,
  world: World,
): Queried<EarlierManifest | undefined> {
  const value = world.look.earlier.get(manifestAtKey(objectKey(ref.id), commit));
  return { value, queries: value === undefined ? [{ ask: "manifest-at", ref, commit }] : [] };
}

/** One end of an edge as this run knows it by now. */
export function findParty(world: World, id: ObjectId): Party {
  const key = objectKey(id);
  const item = world.cases.get(key);
  const plan = world.decided.get(key);
  const isLeft = item !== undefined && isLeftToOthers(item);
  const { memos } = world.look;
  const isSettled = isSettledByOthers(item, memos);
  const seen = findReading(world, key);
  const change = isSettled ? "none" : findChange(item, plan);
  const ofTemplate = findTemplateChange(world, seen.reading);
  return {
    id,
    memos,
    ...seen,
    intent: isLeft ? undefined : item?.wanted.expected,
    change: change === "none" && ofTemplate === "pending" ? ofTemplate : change,
    lag: ofTemplate === "sent" ? NEW_TEMPLATE : findLag(item, seen.reading, world.look),
    isRecreated: item?.isRecreated === true,
    isDone: item?.ended === "complete",
    hookVerdict: item?.hook?.verdict,
    ...(plan === undefined ? UNDECIDED : describeDecided(world, plan)),
    ...(isLeft || isSettled ? { isDrifted: false } : {}),
  };
}

const NEW_TEMPLATE = waiting("RollingOut", "its pod template changed just now; not observed yet");
const NO_REACTION = waiting("RollingOut", "its operator has not updated its workloads yet");

/** A change of the workload that lends a custom resource its template. One that is decided later may itself wait for the resource. */
function findTemplateChange(world: World, reading: Party["reading"]): Party["change"] {
  const source = reading?.owned === undefined ? undefined : findTemplateSource(reading.object);
  const plan = source && world.decided.get(source);
  if (source === undefined || plan === undefined) return "none";
  const item = world.cases.get(source);
  return isSettledByOthers(item, world.look.memos) ? "none" : findChange(item, plan);
}

function findLag(
  item: ObjectCase | undefined,
  reading: Party["reading"],
  look: Look,
): Party["lag"] {
  const expected = item?.memory.progress?.reaction;
  return reading && findAwaitedReaction(expected, reading, look.nowMs) && NO_REACTION;
}

type Seen = Pick<Party, "sighting" | "reading" | "denial">;

function findReading(world: World, key: ObjectKey): Seen {
  const ofSibling = findSiblingReading(world.look, key);
  if (ofSibling !== undefined) return { sighting: "present", reading: ofSibling };
  const seen = world.look.sightings.get(key);
  if (seen?.kind === "unreadable" && isDenial(seen.reason)) {
    return { sighting: "unreadable", reading: undefined, denial: seen.reason };
  }
  const sighting = seen?.kind ?? presumedKind(world, key);
  if (sighting !== "present") return { sighting, reading: undefined };
  const reading = world.look.readings.get(key);
  const item = world.cases.get(key);
  // Seen by a GET alone, as what is to be taken over at a first look: how it is has to be read as well.
  if (reading === undefined && item !== undefined) ask(world, { ask: "rollout", ref: item.ref });
  return { sighting: reading === undefined ? "unreadable" : sighting, reading };
}

/** What a list of the whole cluster has just shown is there; how it is has to be read. */
function presumedKind(world: World, key: ObjectKey): "absent" | "unreadable" {
  for (const { objects } of world.shared(listDependents)) {
    const found = objects.find((object) => objectKey(idOf(object)) === key);
    if (found === undefined) continue;
    const ref = { id: idOf(found), apiVersion: textAt(found, "apiVersion") ?? "" };
    ask(world, { ask: "rollout", ref });
    return "unreadable";
  }
  return "absent";
}

/** An object of another stack, as that stack's last look saw it: until this pass looks itself. */
function findSiblingReading(look: Look, key: ObjectKey): Party["reading"] {
  if (look.sightings.has(key)) return undefined;
  return look.siblings.map(({ readings }) => readings?.get(key)).find((each) => each !== undefined);
}

type Decided = Pick<
  Party,
  | "planned"
  | "isLeaving"
  | "isHeldBelow"
  | "isDrifted"
  | "refusal"
  | "isRefusedInGit"
  | "stall"
  | "mayRecover"
>;

const UNDECIDED: Decided = { isDrifted: false, refusal: undefined, stall: undefined };

function describeDecided(world: World, plan: ObjectPlan): Decided {
  const stall = plan.cause?.message ?? "it made no progress";
  return {
    planned: isOfSpec(plan) ? plan.step?.expected : undefined,
    isLeaving: isLeaving(plan),
    isHeldBelow: isHeldBelow(world, plan),
    isDrifted: plan.drifts.some(
      ({ action, drift }) =>
        action !== "ignored" && ["changed", "removed", "missing"].includes(drift.class),
    ),
    refusal: plan.refusal?.message,
    isRefusedInGit: plan.refusal?.code === "refused-component",
    stall: plan.phase === "Stalled" ? stall : undefined,
    mayRecover: plan.phase === "ApplyingChanges",
  };
}

/**
 * The reads that are missing before these objects count as read in this pass. An absent object is read too, because the
 * absence of a dependent allows a downgrade of its target.
 */
export function findFreshQueries(world: World, refs: readonly ObjectRef[]): readonly Question[] {
  return refs.flatMap((ref) => freshQuestion(world, ref) ?? []);
}

function freshQuestion({ look }: World, ref: ObjectRef): Question | undefined {
  const key = objectKey(ref.id);
  switch (seenKind(look, key)) {
    case "present":
      return look.readings.get(key)?.source === "fresh" ? undefined : { ask: "rollout", ref };
    case "absent":
      return look.freshlySeen.has(key) ? undefined : { ask: "object", ref };
    case "not-served":
    case "unreadable":
    case undefined:
      return undefined;
  }
}

function seenKind(look: Look, key: ObjectKey): Sighting["kind"] | undefined {
  const isSeenThere = findSiblingReading(look, key) !== undefined;
  return isSeenThere ? "present" : look.sightings.get(key)?.kind;
}

/** Its own write waits for a dependent under rule (L). */
function isHeldBelow(world: World, plan: ObjectPlan): boolean {
  if (plan.blockers.length === 0) return false;
  if (plan.blockers.some(isUnseen)) return true;
  const blocking = new Set(plan.blockers.map((each) => objectKey(each.to)));
  return findLockstepInto(world, objectKey(plan.ref.id)).some((edge) =>
    blocking.has(objectKey(edge.dependent)),
  );
}

/** Its step is only the delete: what Git wants of it comes with a later pass, and so does whoever waits for that. */
function isLeaving({ step }: ObjectPlan): boolean {
  return step?.why === "recreate";
}

function findChange(item: ObjectCase | undefined, plan: ObjectPlan | undefined): Party["change"] {
  if (plan !== undefined && isOfSpec(plan) && !isLeaving(plan)) return "sent";
  return item !== undefined && (item.isPending || isToRestart(item)) ? "pending" : "none";
}

/**
 * A source of it changed, or changes in this pass: what its pods run now is not what they will run. One that never stops changing
 * keeps nobody waiting.
 */
function isToRestart({ mode, restart, skipping }: ObjectCase): boolean {
  if (restart.putOffUntilMs !== undefined) return false;
  const isWritten = mode.mode === "enforce" && skipping.skip === undefined;
  return isWritten && restart.changed.length + restart.foreseen.length > 0;
}

/** It has a step that changes the object itself. */
function isOfSpec({ step }: ObjectPlan): boolean {
  return step !== undefined && !isBeside(step);
}

/** Lockstep edges that end at an object: Git's and those of live objects, for rule (L). */
export function findLockstepInto(world: World, target: ObjectKey): readonly Edge[] {
  const inGit = findGitLockstepInto(world, target);
  return [...inGit, ...(world.shared(indexLiveLockstep).get(target) ?? [])];
}

export function findGitLockstepInto(world: World, target: ObjectKey): readonly Edge[] {
  return world.look.memos.call(indexLockstep, world.gated).get(target) ?? [];
}

function indexLockstep(edges: readonly Edge[]): ReadonlyMap<ObjectKey, readonly Edge[]> {
  return groupBy(
    edges.filter(({ gate }) => gate.kind === "lockstep"),
    ({ target }) => objectKey(target),
  );
}

function indexLiveLockstep(world: World): ReadonlyMap<ObjectKey, readonly Edge[]> {
  return indexLockstep(findLiveOnlyEdges(world));
}

function questionKey(question: Question): string {
  if ("key" in question) return `${question.ask}\n${question.key}`;
  if (question.ask === "external") return `${question.ask}\n${externalKey(question)}`;
  const key = `${question.ask}\n${objectKey(question.ref.id)}`;
  return question.ask === "manifest-at" ? `${key}\n${question.commit}` : key;
}

/** Whether an object is rolled out as it stands in the cluster, whatever Git wants of it. */
export function restsAsItIs(id: ObjectId, world: World): boolean {
  return assessAsItIs(id, world).kind === "ok";
}

export function assessAsItIs(id: ObjectId, world: World): Verdict {
  const party = { ...findParty(world, id), change: "none", isDrifted: false } as const;
  return assessRolledOut(party, { paths: world.look.rules.versionPaths, trust: "status" });
}

/** Kinds that decide at admission: while one of them changes, no dry run says what the write will meet. */
const ADMISSION_KINDS: ReadonlySet<string> = new Set(
  [
    "ValidatingWebhookConfiguration",
    "MutatingWebhookConfiguration",
    "ValidatingAdmissionPolicy",
    "ValidatingAdmissionPolicyBinding",
    "MutatingAdmissionPolicy",
    "MutatingAdmissionPolicyBinding",
  ].map((kind) => `${kind}.admissionregistration.k8s.io`),
);

/** Whether an object of the kind changes what the API server lets through. */
export function isAdmissionKind(id: Pick<ObjectId, "group" | "kind">): boolean {
  return ADMISSION_KINDS.has(kindKey(id));
}

function listDependents({ look }: World): readonly FoundDependents[] {
  return [...look.dependents.values()];
}
