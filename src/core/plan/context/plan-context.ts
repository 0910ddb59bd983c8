import { isDenial } from "../../config/access/denial.ts";
import { groupBy } from "../../model/base/group-by.ts";
import { type JsonObject, textAt } from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import {
  kindKey,
  type ObjectId,
  type ObjectKey,
  type ObjectRef,
  objectKey,
} from "../../model/object/object-id.ts";
import type { Observation } from "../../model/object/observation.ts";
import type { EdgeEndpoint } from "../../rollout/edge-endpoint.ts";
import { assessRolledOut } from "../../rollout/gates/rolled-out.ts";
import type { Edge } from "../../rollout/graph/model/edge.ts";
import { findAwaitedReaction } from "../../rollout/owned/reaction.ts";
import { findTemplateWorkload } from "../../rollout/owned/template-workload.ts";
import { type Verdict, waiting } from "../../rollout/verdict.ts";
import { type ExternalTarget, externalKey } from "../../rollout/versions/external.ts";
import { isSyncedExternally } from "../desired/live-match.ts";
import { isTreatedAsExternal, type ObjectState } from "../desired/object-state.ts";
import { isBookkeeping, type ObjectPlan, type Query } from "../model/plan.ts";
import {
  type DesiredState,
  type EarlierManifest,
  type FoundDependents,
  findLive,
  manifestAtKey,
  type Snapshot,
} from "../model/snapshot.ts";
import { findLiveOnlyEdges } from "./live-edges.ts";
import { isUnlistedKind } from "./unlisted-kind.ts";

/**
 * Objects are decided in tier order, and each sees the decisions before it.
 *
 * Lookups by key, here and in the snapshot, are recorded, and an object is replanned when something
 * that it read changes. Iterating over a map is correct too, but replans the reader every time: use
 * `select`, `findPlans` and `shared`, with module-level functions. Time is not recorded, so a
 * result that depends on it must set a requeue time, as a rule does with `until`.
 */
export interface PlanContext {
  readonly snapshot: Snapshot;
  readonly states: ReadonlyMap<ObjectKey, ObjectState>;
  /** Git's edges without the informational ones. */
  readonly gatedEdges: readonly Edge[];
  /** The gated edges, by dependent. */
  readonly edgesFrom: ReadonlyMap<ObjectKey, readonly Edge[]>;
  readonly decided: ReadonlyMap<ObjectKey, ObjectPlan>;
  /** The requested queries, keyed so that each is sent once. */
  readonly queries: Map<string, Query>;
  /** By `externalKey`: the external targets that the plan depends on. */
  readonly outside: Map<string, ExternalTarget>;
  /** What the selector finds among all known objects, sorted by key. The same map is returned until a value changes. */
  select<Value>(selector: Selector<Value>): ReadonlyMap<ObjectKey, Value>;
  /** The decided objects that the classifier accepts, in order; with `below`, those that it gives a lower number. */
  findPlans(classify: PlanClassifier, below?: number): readonly ObjectPlan[];
  /** A value computed once per plan, as if no object were decided. Its readers are replanned only when it changes. */
  shared<Value>(compute: (context: PlanContext) => Value): Value;
  /** The last result stored under `owner`, for as long as `inputs` keep their identity. They must cover all that `compute` reads. */
  reuse<Value>(owner: object, inputs: readonly unknown[], compute: () => Value): Value;
}

/**
 * Reads one undecided object and the stack's rules. It must not read the time or the desired state
 * of the whole stack.
 */
export type Selector<Value> = (key: ObjectKey, context: PlanContext) => Value | undefined;

export type PlanClassifier = (
  plan: ObjectPlan,
  desired: Pick<DesiredState, "graph">,
) => boolean | number;

/** Selects the members that Git no longer has. */
export function selectOrphan(
  key: ObjectKey,
  { states, snapshot }: PlanContext,
): JsonObject | undefined {
  return states.has(key) || !snapshot.members.has(key) ? undefined : findLive(key, snapshot);
}

/** Adds a query to the plan. Equal queries are sent once. */
export function requestQuery(context: PlanContext, query: Query): void {
  context.queries.set(queryKey(query), query);
}

export function requestQueries(context: PlanContext, queries: readonly Query[]): void {
  for (const each of queries) requestQuery(context, each);
}

/** A result that is provisional until its queries are answered. The caller returns or requests them. */
export interface Queried<Value> {
  readonly value: Value;
  readonly queries: readonly Query[];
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
export function findEarlierManifest(
  ref: ObjectRef,
  commit: string,
  context: PlanContext,
): Queried<EarlierManifest | undefined> {
  const value = context.snapshot.earlier.get(manifestAtKey(objectKey(ref.id), commit));
  return { value, queries: value === undefined ? [{ ask: "manifest-at", ref, commit }] : [] };
}

/**
 * One end of an edge, with the decisions of this plan so far. If the object exists but its rollout
 * status is missing, this requests the status and reports the object as unreadable.
 */
export function resolveEndpoint(context: PlanContext, id: ObjectId): EdgeEndpoint {
  const key = objectKey(id);
  const item = context.states.get(key);
  const plan = context.decided.get(key);
  const isUnenforced = item !== undefined && isTreatedAsExternal(item);
  const { memos } = context.snapshot;
  const isSettled = isSyncedExternally(item, memos);
  const seen = resolveRolloutStatus(context, key);
  const change = isSettled ? "none" : findChange(item, plan);
  const ofTemplate = findTemplateChange(context, seen.rollout);
  return {
    id,
    memos,
    ...seen,
    desired: isUnenforced ? undefined : item?.wanted.expected,
    change: change === "none" && ofTemplate === "pending" ? ofTemplate : change,
    lag: ofTemplate === "sent" ? NEW_TEMPLATE : findLag(item, seen.rollout, context.snapshot),
    isRecreated: item?.isRecreated === true,
    isDone: item?.ended === "complete",
    hookVerdict: item?.hook?.verdict,
    ...(plan === undefined ? UNDECIDED : describeDecided(context, plan)),
    ...(isUnenforced || isSettled ? { isDrifted: false } : {}),
  };
}

const NEW_TEMPLATE = waiting("RollingOut", "its pod template changed just now; not observed yet");
const NO_REACTION = waiting("RollingOut", "its operator has not updated its workloads yet");

/**
 * The change of the workload from which a custom resource takes its pod template. A workload that
 * is decided later is ignored, because it may itself wait for the resource.
 */
function findTemplateChange(
  context: PlanContext,
  rollout: EdgeEndpoint["rollout"],
): EdgeEndpoint["change"] {
  const source = rollout?.owned === undefined ? undefined : findTemplateWorkload(rollout.object);
  const plan = source && context.decided.get(source);
  if (source === undefined || plan === undefined) return "none";
  const item = context.states.get(source);
  return isSyncedExternally(item, context.snapshot.memos) ? "none" : findChange(item, plan);
}

function findLag(
  item: ObjectState | undefined,
  rollout: EdgeEndpoint["rollout"],
  snapshot: Snapshot,
): EdgeEndpoint["lag"] {
  const expected = item?.memory.progress?.reaction;
  return rollout && findAwaitedReaction(expected, rollout, snapshot.nowMs) && NO_REACTION;
}

type ObservedEndpoint = Pick<EdgeEndpoint, "observation" | "rollout" | "missingPermission">;

function resolveRolloutStatus(context: PlanContext, key: ObjectKey): ObservedEndpoint {
  const ofOtherStack = findOtherStackStatus(context.snapshot, key);
  if (ofOtherStack !== undefined) return { observation: "present", rollout: ofOtherStack };
  const seen = context.snapshot.observations.get(key);
  if (seen?.kind === "unreadable" && isDenial(seen.reason)) {
    return { observation: "unreadable", rollout: undefined, missingPermission: seen.reason };
  }
  const observation = seen?.kind ?? resolveListedDependent(context, key);
  if (observation !== "present") return { observation, rollout: undefined };
  const rollout = context.snapshot.readings.get(key);
  const item = context.states.get(key);
  // An object that was only read by name, as before a take-over, has no rollout status yet.
  if (rollout === undefined && item !== undefined)
    requestQuery(context, { ask: "rollout", ref: item.ref });
  return { observation: rollout === undefined ? "unreadable" : observation, rollout };
}

/**
 * An object that only a cluster-wide list has shown exists, but counts as unreadable until its
 * rollout status is read.
 */
function resolveListedDependent(context: PlanContext, key: ObjectKey): "absent" | "unreadable" {
  for (const { objects } of context.shared(listDependents)) {
    const found = objects.find((object) => objectKey(idOf(object)) === key);
    if (found === undefined) continue;
    const ref = { id: idOf(found), apiVersion: textAt(found, "apiVersion") ?? "" };
    requestQuery(context, { ask: "rollout", ref });
    return "unreadable";
  }
  return "absent";
}

/**
 * The status of another stack's object from that stack's last pass, unless this pass has read the
 * object itself.
 */
function findOtherStackStatus(snapshot: Snapshot, key: ObjectKey): EdgeEndpoint["rollout"] {
  if (snapshot.observations.has(key)) return undefined;
  return snapshot.siblings
    .map(({ readings }) => readings?.get(key))
    .find((each) => each !== undefined);
}

type Decided = Pick<
  EdgeEndpoint,
  | "planned"
  | "isBeingRecreated"
  | "isDowngradeHeld"
  | "isDrifted"
  | "refusal"
  | "isRejectedInGit"
  | "stall"
  | "mayRecover"
>;

const UNDECIDED: Decided = { isDrifted: false, refusal: undefined, stall: undefined };

function describeDecided(context: PlanContext, plan: ObjectPlan): Decided {
  const stall = plan.cause?.message ?? "it made no progress";
  return {
    planned: changesSpec(plan) ? plan.step?.expected : undefined,
    isBeingRecreated: isDeletedForRecreate(plan),
    isDowngradeHeld: isDowngradeHeld(context, plan),
    isDrifted: plan.drifts.some(
      ({ action, drift }) =>
        action !== "ignored" && ["changed", "removed", "missing"].includes(drift.class),
    ),
    refusal: plan.refusal?.message,
    isRejectedInGit: plan.refusal?.code === "refused-component",
    stall: plan.phase === "Stalled" ? stall : undefined,
    mayRecover: plan.phase === "ApplyingChanges",
  };
}

/**
 * The reads that are missing before these objects count as read in this pass. An absent object is read too, because the
 * absence of a dependent allows a downgrade of its target.
 */
export function findFreshQueries(
  context: PlanContext,
  refs: readonly ObjectRef[],
): readonly Query[] {
  return refs.flatMap((ref) => findFreshQuery(context, ref) ?? []);
}

function findFreshQuery({ snapshot }: PlanContext, ref: ObjectRef): Query | undefined {
  const key = objectKey(ref.id);
  switch (observedKind(snapshot, key)) {
    case "present":
      return snapshot.readings.get(key)?.source === "fresh" ? undefined : { ask: "rollout", ref };
    case "absent":
      return snapshot.freshlyRead.has(key) ? undefined : { ask: "object", ref };
    case "not-served":
    case "unreadable":
    case undefined:
      return undefined;
  }
}

function observedKind(snapshot: Snapshot, key: ObjectKey): Observation["kind"] | undefined {
  const isInOtherStack = findOtherStackStatus(snapshot, key) !== undefined;
  return isInOtherStack ? "present" : snapshot.observations.get(key)?.kind;
}

/** Whether the object's downgrade waits for a dependent to go down first. */
function isDowngradeHeld(context: PlanContext, plan: ObjectPlan): boolean {
  if (plan.blockers.length === 0) return false;
  if (plan.blockers.some(isUnlistedKind)) return true;
  const blocking = new Set(plan.blockers.map((each) => objectKey(each.to)));
  return findLockstepEdgesTo(context, objectKey(plan.ref.id)).some((edge) =>
    blocking.has(objectKey(edge.dependent)),
  );
}

/**
 * Whether the step only deletes the object. A later pass creates it, and its dependents wait for
 * that.
 */
function isDeletedForRecreate({ step }: ObjectPlan): boolean {
  return step?.why === "recreate";
}

function findChange(
  item: ObjectState | undefined,
  plan: ObjectPlan | undefined,
): EdgeEndpoint["change"] {
  if (plan !== undefined && changesSpec(plan) && !isDeletedForRecreate(plan)) return "sent";
  return item !== undefined && (item.isPending || isRestartPending(item)) ? "pending" : "none";
}

/**
 * Whether a changed Secret or ConfigMap is about to restart its pods. A rate-limited restart does
 * not count, so that a source that keeps changing holds no dependent.
 */
function isRestartPending({ mode, restart, skipping }: ObjectState): boolean {
  if (restart.deferredUntilMs !== undefined) return false;
  const isWritten = mode.mode === "enforce" && skipping.skip === undefined;
  return isWritten && restart.changed.length + restart.predicted.length > 0;
}

/** Whether the plan has a step that changes the object, as opposed to bookkeeping. */
function changesSpec({ step }: ObjectPlan): boolean {
  return step !== undefined && !isBookkeeping(step);
}

/**
 * The lockstep edges to an object, from Git and from live objects. A downgrade waits for their
 * dependents.
 */
export function findLockstepEdgesTo(context: PlanContext, target: ObjectKey): readonly Edge[] {
  const inGit = findGitLockstepEdgesTo(context, target);
  return [...inGit, ...(context.shared(indexLiveLockstep).get(target) ?? [])];
}

export function findGitLockstepEdgesTo(context: PlanContext, target: ObjectKey): readonly Edge[] {
  return context.snapshot.memos.call(indexLockstep, context.gatedEdges).get(target) ?? [];
}

function indexLockstep(edges: readonly Edge[]): ReadonlyMap<ObjectKey, readonly Edge[]> {
  return groupBy(
    edges.filter(({ gate }) => gate.kind === "lockstep"),
    ({ target }) => objectKey(target),
  );
}

function indexLiveLockstep(context: PlanContext): ReadonlyMap<ObjectKey, readonly Edge[]> {
  return indexLockstep(findLiveOnlyEdges(context));
}

function queryKey(query: Query): string {
  if ("key" in query) return `${query.ask}\n${query.key}`;
  if (query.ask === "external") return `${query.ask}\n${externalKey(query)}`;
  const key = `${query.ask}\n${objectKey(query.ref.id)}`;
  return query.ask === "manifest-at" ? `${key}\n${query.commit}` : key;
}

/** Whether the live object is rolled out, regardless of pending changes and drift. */
export function isLiveRolledOut(id: ObjectId, context: PlanContext): boolean {
  return assessLiveRollout(id, context).kind === "ok";
}

export function assessLiveRollout(id: ObjectId, context: PlanContext): Verdict {
  const endpoint = { ...resolveEndpoint(context, id), change: "none", isDrifted: false } as const;
  return assessRolledOut(endpoint, { paths: context.snapshot.rules.versionPaths, trust: "status" });
}

/** While an object of these kinds is changing, a dry run does not predict the result of a write. */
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

function listDependents({ snapshot }: PlanContext): readonly FoundDependents[] {
  return [...snapshot.dependents.values()];
}
