import { type JsonObject } from "../../model/object/json.ts";
import {
  kindKey,
  type ObjectId,
  type ObjectKey,
  type ObjectRef,
  objectKey,
} from "../../model/object/object-id.ts";
import { type DesiredState } from "../../revisions/desired-state.ts";
import type { Edge } from "../../rollout/graph/model/edge.ts";
import { type ExternalTarget, externalKey } from "../../rollout/versions/external.ts";
import { type ObjectState } from "../desired/object-state.ts";
import { type ObjectPlan, type Query } from "../model/plan.ts";
import { type EarlierManifest, findLive, manifestAtKey, type Snapshot } from "../model/snapshot.ts";

/**
 * What a decision can look up. Objects are decided in tier order, and each sees the decisions
 * before it.
 *
 * Lookups by key, here and in the snapshot, are recorded, and an object is replanned when something
 * that it read changes. An object whose decision iterates over a map is replanned every time, so
 * prefer `select`, `findPlans` and `computeOncePerPlan`. Pass them module-level functions, because
 * the function is the cache key. Reading the time is not recorded, so a result that depends on the
 * time must set a requeue time, such as the `until` of a rule.
 */
export interface PlanContext {
  readonly snapshot: Snapshot;
  readonly states: ReadonlyMap<ObjectKey, ObjectState>;
  /** Git's edges, except the informational ones, which are only displayed. */
  readonly gatedEdges: readonly Edge[];
  /** The gated edges, by dependent. */
  readonly edgesFrom: ReadonlyMap<ObjectKey, readonly Edge[]>;
  readonly decided: ReadonlyMap<ObjectKey, ObjectPlan>;
  /** The requested queries, keyed so that each is sent once. */
  readonly queries: Map<string, Query>;
  /** By `externalKey`: the external targets that the plan depends on. */
  readonly externalTargets: Map<string, ExternalTarget>;
  /**
   * Runs `selector` for every known object, and returns the defined results, sorted by key. The
   * same map is returned until a value changes.
   */
  select<Value>(selector: Selector<Value>): ReadonlyMap<ObjectKey, Value>;
  /**
   * The plans decided so far that `classify` accepts, in order. With `beforeWave`, only those in a
   * lower sync wave.
   */
  findPlans(classify: PlanClassifier, beforeWave?: number): readonly ObjectPlan[];
  /**
   * Runs `compute` once per plan, as if no object were decided yet. Objects that use the result are
   * replanned only when it changes.
   */
  computeOncePerPlan<Value>(compute: (context: PlanContext) => Value): Value;
  /**
   * Caches a result under `cacheKey`, for as long as `inputs` keep their identity. `inputs` must
   * cover all that `compute` reads.
   */
  reuse<Value>(cacheKey: object, inputs: readonly unknown[], compute: () => Value): Value;
}

/**
 * Picks a value for one object, before any object is decided. A selector may read that object and
 * the stack's rules, but not the time or the desired state of the whole stack.
 */
export type Selector<Value> = (key: ObjectKey, context: PlanContext) => Value | undefined;

/** Returns `false` to leave a plan out, and `true` or the plan's sync wave to accept it. */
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

/** Adds queries to the plan. Equal queries are sent once. */
export function requestQueries(context: PlanContext, queries: readonly Query[]): void {
  for (const query of queries) context.queries.set(queryKey(query), query);
}

/**
 * A result that is provisional until its queries are answered. The caller must return the queries
 * or pass them to `requestQueries`.
 */
export interface Queried<Value> {
  readonly value: Value;
  readonly queries: readonly Query[];
}

export function withoutQueries<Value>(value: Value): Queried<Value> {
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
  context: Pick<PlanContext, "snapshot">,
): Queried<EarlierManifest | undefined> {
  const value = context.snapshot.earlierManifests.get(manifestAtKey(objectKey(ref.id), commit));
  return { value, queries: value === undefined ? [{ type: "manifest-at", ref, commit }] : [] };
}

export function queryKey(query: Query): string {
  if ("key" in query) return `${query.type}\n${query.key}`;
  if (query.type === "external") return `${query.type}\n${externalKey(query)}`;
  const key = `${query.type}\n${objectKey(query.ref.id)}`;
  return query.type === "manifest-at" ? `${key}\n${query.commit}` : key;
}

/**
 * Kinds that configure admission. While such an object is changing, a dry run does not predict the
 * result of a write.
 */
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

export function isAdmissionKind(id: Pick<ObjectId, "group" | "kind">): boolean {
  return ADMISSION_KINDS.has(kindKey(id));
}
