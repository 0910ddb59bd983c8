import { deepStrictEqual } from "node:assert";
import { dequal } from "dequal";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { type ObjectKey, objectKey } from "../../../src/core/model/object/object-id.ts";
import type { Observation } from "../../../src/core/model/object/observation.ts";
import { PlanState } from "../../../src/core/plan/incremental/state.ts";
import type { Plan, Query } from "../../../src/core/plan/model/plan.ts";
import type {
  DryRunCreateResult,
  DryRunResult,
  FoundDependents,
  ListedPods,
  Snapshot,
} from "../../../src/core/plan/model/snapshot.ts";
import { Planner } from "../../../src/core/plan/planner.ts";
import { type ExternalStatus, externalKey } from "../../../src/core/rollout/versions/external.ts";
import { applyObject } from "../agent/server-side-apply.ts";
import { planPass, planWith } from "./full-pass.ts";
import { listsOf } from "./other-stack-builder.ts";
import { formatQuery, planLines } from "./plan-lines.ts";
import { keyOf, rolloutStatusOf } from "./snapshot-builder.ts";
import { findChangedKeys } from "./snapshot-changes.ts";

/** The results of the planner's queries. The defaults model a server without webhooks. */
export interface QueryResults {
  /** Objects that a GET finds, in addition to those in the snapshot. */
  readonly live?: readonly JsonObject[];
  /** Objects that differ from the cache when they are read again just before a gated write. */
  readonly freshReads?: readonly JsonObject[];
  /**
   * The error code of each rejected dry run, keyed by `formatQuery`, such as `query preflight
   * ConfigMap/shop/a`.
   */
  readonly rejections?: Readonly<Record<string, string>>;
  /** The result of a dry-run create of the desired object. */
  readonly dryRunCreate?: DryRunCreateResult;
  readonly pods?: ListedPods;
  /** The object at another API version. */
  readonly atVersion?: Observation;
  /** The result of querying the other stacks. */
  readonly otherStacks?: ReturnType<Snapshot["otherStacks"]["all"]>;
  /** The result of listing the whole cluster for an object's dependents. */
  readonly dependents?: FoundDependents;
  /** The result of polling an external target, with the version of the Secret that was used. */
  readonly external?: Omit<ExternalStatus, "freshness">;
}

export interface PlanningResult {
  readonly plan: Plan;
  readonly snapshot: Snapshot;
  /** The queries of all rounds, sorted. */
  readonly queries: readonly string[];
  /** The plan, formatted by `planLines`. */
  readonly lines: readonly string[];
}

/** The maximum number of planning rounds, as in a real pass. */
const ROUNDS_MAX = 12;

/** Plans, resolves the queries, and plans again until there are none: a pass without its writes. */
export function planWithQueryResults(
  snapshot: Snapshot,
  queryResults: QueryResults = {},
  replan = checkedPlanner(),
): PlanningResult {
  const queries: string[] = [];
  let currentSnapshot = snapshot;
  let plan = replan(currentSnapshot);
  for (let round = 0; plan.queries.length > 0 && round < ROUNDS_MAX; round += 1) {
    queries.push(...plan.queries.map(formatQuery));
    currentSnapshot = plan.queries.reduce(
      (partialSnapshot, query) => resolveQuery(partialSnapshot, query, queryResults),
      currentSnapshot,
    );
    plan = replan(currentSnapshot);
  }
  return { plan, snapshot: currentSnapshot, queries: queries.toSorted(), lines: planLines(plan) };
}

function resolveQuery(snapshot: Snapshot, query: Query, queryResults: QueryResults): Snapshot {
  if ("key" in query) return resolveKeyedQuery(snapshot, query, queryResults);
  const key = objectKey(query.ref.id);
  switch (query.type) {
    case "object-via-list":
    case "object":
      return resolveObject(snapshot, query, queryResults);
    case "dependents":
      return resolveDependents(snapshot, key, queryResults);
    case "other-stacks":
      return resolveOtherStacks(snapshot, query, queryResults);
    case "other-data":
      return { ...snapshot, otherData: new Map() };
    case "rollout":
      return resolveRollout(snapshot, query, queryResults);
    case "external":
      return resolveExternal(snapshot, externalKey(query), queryResults);
    case "config-source":
      return resolveSource(snapshot, query, queryResults);
    case "stacks":
      return { ...snapshot, stackWaits: [] };
    case "manifest-at":
      return markCommitLost(snapshot, key, query.commit);
  }
}

function resolveKeyedQuery(
  snapshot: Snapshot,
  query: Extract<Query, { readonly type: "dry-run" | "dry-run-create" | "at-version" | "pods" }>,
  queryResults: QueryResults,
): Snapshot {
  if (query.type === "pods") {
    return { ...snapshot, pods: new Map(snapshot.pods).set(query.key, queryResults.pods ?? []) };
  }
  if (query.type === "at-version") return resolveVersion(snapshot, query.key, queryResults);
  if (query.type === "dry-run-create") return resolveDryRunCreate(snapshot, query, queryResults);
  const result = dryRun(snapshot, query, queryResults);
  return { ...snapshot, dryRuns: new Map([...snapshot.dryRuns, [query.key, result]]) };
}

function resolveDryRunCreate(
  snapshot: Snapshot,
  { key, body }: Extract<Query, { readonly type: "dry-run-create" }>,
  { dryRunCreate }: QueryResults,
): Snapshot {
  const result = dryRunCreate ?? { kind: "created", object: body };
  return { ...snapshot, dryRunCreates: new Map([...snapshot.dryRunCreates, [key, result]]) };
}

function resolveSource(snapshot: Snapshot, query: Query, queryResults: QueryResults): Snapshot {
  const { sources } = snapshot;
  if (sources === undefined) return snapshot;
  const key = objectKey(query.ref.id);
  const found = queryResults.live?.find((object) => keyOf(object) === key);
  const observation = found === undefined ? ABSENT : ({ kind: "present", object: found } as const);
  const sourceReads = new Map([...sources.read, [key, { isFresh: true, observation } as const]]);
  return { ...snapshot, sources: { ...sources, read: sourceReads } };
}

function markCommitLost(snapshot: Snapshot, key: ObjectKey, commit: string): Snapshot {
  return {
    ...snapshot,
    earlierManifests: new Map([...snapshot.earlierManifests, [`${key}\n${commit}`, "lost"]]),
  };
}

function resolveVersion(snapshot: Snapshot, key: string, { atVersion }: QueryResults): Snapshot {
  const result = atVersion ?? { kind: "not-served" };
  return { ...snapshot, versions: new Map([...snapshot.versions, [key, result]]) };
}

function resolveExternal(
  snapshot: Snapshot,
  key: string,
  { external = UNPOLLED }: QueryResults,
): Snapshot {
  const result = { ...external, freshness: "fresh" } as const;
  return { ...snapshot, external: new Map([...snapshot.external, [key, result]]) };
}

function resolveDependents(
  snapshot: Snapshot,
  key: ObjectKey,
  { dependents }: QueryResults,
): Snapshot {
  const found = dependents ?? { objects: [], listFailed: [] };
  return { ...snapshot, dependents: new Map([...snapshot.dependents, [key, found]]) };
}

function resolveOtherStacks(
  snapshot: Snapshot,
  query: Query,
  queryResults: QueryResults,
): Snapshot {
  const check = { atMs: snapshot.nowMs, isFromThisPass: true };
  return {
    ...snapshot,
    stackChecks: new Map([...snapshot.stackChecks, [objectKey(query.ref.id), check]]),
    otherStacks: listsOf(queryResults.otherStacks ?? snapshot.otherStacks.all()),
  };
}

function resolveObject(snapshot: Snapshot, query: Query, queryResults: QueryResults): Snapshot {
  const key = objectKey(query.ref.id);
  const found = queryResults.live?.find((object) => keyOf(object) === key);
  const observation = found === undefined ? ABSENT : ({ kind: "present", object: found } as const);
  return {
    ...snapshot,
    observations: new Map([...snapshot.observations, [key, observation]]),
    freshlyRead: new Set([...snapshot.freshlyRead, key]),
  };
}

function resolveRollout(snapshot: Snapshot, query: Query, queryResults: QueryResults): Snapshot {
  const key = objectKey(query.ref.id);
  const cached = snapshot.observations.get(key);
  const found =
    queryResults.freshReads?.find((object) => keyOf(object) === key) ??
    (cached?.kind === "present" ? cached.object : undefined);
  if (found === undefined) return snapshot;
  return {
    ...snapshot,
    observations: new Map([...snapshot.observations, [key, { kind: "present", object: found }]]),
    rollouts: new Map([...snapshot.rollouts, [key, rolloutStatusOf(found, "fresh")]]),
    freshlyRead: new Set([...snapshot.freshlyRead, key]),
  };
}

const UNPOLLED = { result: { kind: "unpolled" }, secretVersion: "" } as const;

const ABSENT = { kind: "absent" } as const;

function dryRun(
  snapshot: Snapshot,
  query: Extract<Query, { readonly type: "dry-run" }>,
  queryResults: QueryResults,
): DryRunResult {
  const code = queryResults.rejections?.[formatQuery(query)];
  if (code !== undefined) {
    const error = { code, message: `${code} by the test`, retry: "after-change" } as const;
    return { kind: "refused", error };
  }
  const observation = snapshot.observations.get(objectKey(query.ref.id));
  const live = observation?.kind === "present" ? observation.object : undefined;
  return { kind: "accepted", object: applyObject(live, query.body, snapshot.rules.manager) };
}

/**
 * Returns a function that plans each snapshot incrementally, and throws if the plan differs from a
 * full one.
 */
export function checkedPlanner(): (snapshot: Snapshot) => Plan {
  const planner = new Planner();
  let previousSnapshot: Snapshot | undefined;
  return (snapshot) => {
    const plan = planWith(
      planner,
      snapshot,
      previousSnapshot === undefined ? "all" : findChangedKeys(previousSnapshot, snapshot),
    );
    const fullPlan = previousSnapshot === undefined ? plan : planPass(snapshot);
    // `dequal` is faster, and `deepStrictEqual` reports the difference.
    if (!dequal(plan, fullPlan)) deepStrictEqual(plan, fullPlan);
    previousSnapshot = snapshot;
    return plan;
  };
}

/** The plan context after every object is observed and before any is planned. */
export function contextOf(snapshot: Snapshot) {
  const state = new PlanState(snapshot);
  // `observe` is a generator, so it does its work only when it is consumed.
  Array.from(state.observe(snapshot, []));
  return state.context;
}
