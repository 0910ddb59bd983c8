import { deepStrictEqual } from "node:assert";
import { dequal } from "dequal";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { type ObjectKey, objectKey } from "../../../src/core/model/object/object-id.ts";
import type { Observation } from "../../../src/core/model/object/observation.ts";
import { PlanState } from "../../../src/core/plan/incremental/state.ts";
import type { Plan, Query } from "../../../src/core/plan/model/plan.ts";
import type {
  DryRunResult,
  FoundDependents,
  ListedPods,
  ProbeResult,
  Snapshot,
} from "../../../src/core/plan/model/snapshot.ts";
import { Planner } from "../../../src/core/plan/planner.ts";
import { type ExternalStatus, externalKey } from "../../../src/core/rollout/versions/external.ts";
import { applyObject } from "../agent/server-side-apply.ts";
import { planPass, planWith } from "./full-pass.ts";
import { briefQuery, planLines } from "./plan-lines.ts";
import { keyOf, readingOf } from "./snapshot-builder.ts";
import { findChangedKeys } from "./snapshot-changes.ts";

/** The results of the planner's queries. The defaults model a server without webhooks. */
export interface QueryResults {
  /** Objects that a GET finds, in addition to those in the snapshot. */
  readonly live?: readonly JsonObject[];
  /** What a fresh read of a rollout finds, where it differs from the cache. */
  readonly fresh?: readonly JsonObject[];
  /**
   * The error code of each rejected dry run, keyed by its query (`ask preflight ConfigMap/shop/a`).
   */
  readonly refuse?: Readonly<Record<string, string>>;
  readonly probe?: ProbeResult;
  readonly pods?: ListedPods;
  /** The object at another API version. */
  readonly atVersion?: Observation;
  /** The result of querying the other stacks. */
  readonly otherStacks?: Snapshot["otherStacks"];
  /** The result of listing the whole cluster for an object's dependents. */
  readonly dependents?: FoundDependents;
  /** The result of polling an external target, with the version of the Secret that was used. */
  readonly external?: Omit<ExternalStatus, "freshness">;
}

export interface Decided {
  readonly plan: Plan;
  readonly snapshot: Snapshot;
  /** The queries of all rounds, sorted. */
  readonly asked: readonly string[];
  readonly lines: readonly string[];
}

/** The maximum number of planning rounds, as in a real pass. */
const ROUNDS_MAX = 12;

/** Plans, resolves the queries, and plans again until there are none: a pass without its writes. */
export function decide(
  snapshot: Snapshot,
  answers: QueryResults = {},
  replan = checkedPlanner(),
): Decided {
  const asked: string[] = [];
  let present = snapshot;
  let plan = replan(present);
  for (let round = 0; plan.queries.length > 0 && round < ROUNDS_MAX; round += 1) {
    asked.push(...plan.queries.map(briefQuery));
    present = plan.queries.reduce((known, query) => answer(known, query, answers), present);
    plan = replan(present);
  }
  return { plan, snapshot: present, asked: asked.toSorted(), lines: planLines(plan) };
}

function answer(snapshot: Snapshot, query: Query, answers: QueryResults): Snapshot {
  if ("key" in query) return answerKeyed(snapshot, query, answers);
  const key = objectKey(query.ref.id);
  switch (query.type) {
    case "object":
      return answerObject(snapshot, query, answers);
    case "dependents":
      return answerDependents(snapshot, key, answers);
    case "other-stacks":
      return answerSiblings(snapshot, query, answers);
    case "rollout":
      return answerRollout(snapshot, query, answers);
    case "external":
      return answerExternal(snapshot, externalKey(query), answers);
    case "source":
      return answerSource(snapshot, query, answers);
    case "stacks":
      return { ...snapshot, stackWaits: [] };
    case "manifest-at":
      return loseCommit(snapshot, key, query.commit);
  }
}

function answerKeyed(
  snapshot: Snapshot,
  query: Extract<Query, { readonly type: "dry-run" | "probe" | "at-version" | "pods" }>,
  answers: QueryResults,
): Snapshot {
  if (query.type === "pods") {
    return { ...snapshot, pods: new Map(snapshot.pods).set(query.key, answers.pods ?? []) };
  }
  if (query.type === "at-version") return answerVersion(snapshot, query.key, answers);
  if (query.type === "probe") return answerProbe(snapshot, query, answers);
  const given = dryRun(snapshot, query, answers);
  return { ...snapshot, dryRuns: new Map([...snapshot.dryRuns, [query.key, given]]) };
}

function answerProbe(
  snapshot: Snapshot,
  { key, body }: Extract<Query, { readonly type: "probe" }>,
  { probe }: QueryResults,
): Snapshot {
  const given = probe ?? { kind: "clean", object: body };
  return { ...snapshot, probes: new Map([...snapshot.probes, [key, given]]) };
}

function answerSource(snapshot: Snapshot, query: Query, answers: QueryResults): Snapshot {
  const { sources } = snapshot;
  if (sources === undefined) return snapshot;
  const key = objectKey(query.ref.id);
  const found = answers.live?.find((object) => keyOf(object) === key);
  const observation = found === undefined ? ABSENT : ({ kind: "present", object: found } as const);
  const read = new Map([...sources.read, [key, { isFresh: true, observation } as const]]);
  return { ...snapshot, sources: { ...sources, read } };
}

function loseCommit(snapshot: Snapshot, key: ObjectKey, commit: string): Snapshot {
  return { ...snapshot, earlier: new Map([...snapshot.earlier, [`${key}\n${commit}`, "lost"]]) };
}

function answerVersion(snapshot: Snapshot, key: string, { atVersion }: QueryResults): Snapshot {
  const given = atVersion ?? { kind: "not-served" };
  return { ...snapshot, versions: new Map([...snapshot.versions, [key, given]]) };
}

function answerExternal(
  snapshot: Snapshot,
  key: string,
  { external = UNPOLLED }: QueryResults,
): Snapshot {
  const given = { ...external, freshness: "fresh" } as const;
  return { ...snapshot, external: new Map([...snapshot.external, [key, given]]) };
}

function answerDependents(
  snapshot: Snapshot,
  key: ObjectKey,
  { dependents }: QueryResults,
): Snapshot {
  const found = dependents ?? { objects: [], listFailed: [] };
  return { ...snapshot, dependents: new Map([...snapshot.dependents, [key, found]]) };
}

function answerSiblings(snapshot: Snapshot, query: Query, answers: QueryResults): Snapshot {
  const stackChecks = { atMs: snapshot.nowMs, isFromThisPass: true };
  return {
    ...snapshot,
    stackChecks: new Map([...snapshot.stackChecks, [objectKey(query.ref.id), stackChecks]]),
    otherStacks: answers.otherStacks ?? snapshot.otherStacks,
  };
}

function answerObject(snapshot: Snapshot, query: Query, answers: QueryResults): Snapshot {
  const key = objectKey(query.ref.id);
  const found = answers.live?.find((object) => keyOf(object) === key);
  const observation = found === undefined ? ABSENT : ({ kind: "present", object: found } as const);
  return {
    ...snapshot,
    observations: new Map([...snapshot.observations, [key, observation]]),
    freshlyRead: new Set([...snapshot.freshlyRead, key]),
  };
}

function answerRollout(snapshot: Snapshot, query: Query, answers: QueryResults): Snapshot {
  const key = objectKey(query.ref.id);
  const cached = snapshot.observations.get(key);
  const found =
    answers.fresh?.find((object) => keyOf(object) === key) ??
    (cached?.kind === "present" ? cached.object : undefined);
  if (found === undefined) return snapshot;
  return {
    ...snapshot,
    observations: new Map([...snapshot.observations, [key, { kind: "present", object: found }]]),
    rollouts: new Map([...snapshot.rollouts, [key, readingOf(found, "fresh")]]),
    freshlyRead: new Set([...snapshot.freshlyRead, key]),
  };
}

const UNPOLLED = { result: { kind: "unpolled" }, secretVersion: "" } as const;

const ABSENT = { kind: "absent" } as const;

function dryRun(
  snapshot: Snapshot,
  query: Extract<Query, { readonly type: "dry-run" }>,
  answers: QueryResults,
): DryRunResult {
  const code = answers.refuse?.[briefQuery(query)];
  if (code !== undefined) {
    const refusal = { code, message: `${code} by the test`, retry: "after-change" } as const;
    return { kind: "refused", error: refusal };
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
  let before: Snapshot | undefined;
  return (snapshot) => {
    const plan = planWith(
      planner,
      snapshot,
      before === undefined ? "all" : findChangedKeys(before, snapshot),
    );
    const full = before === undefined ? plan : planPass(snapshot);
    if (!dequal(plan, full)) deepStrictEqual(plan, full);
    before = snapshot;
    return plan;
  };
}

/** The plan context after every object is observed and before any is planned. */
export function contextOf(snapshot: Snapshot) {
  const state = new PlanState(snapshot);
  Array.from(state.observe(snapshot, []));
  return state.context;
}
