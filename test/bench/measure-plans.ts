import type { Manifest } from "../../src/core/manifests/manifest.ts";
import { buildGraph } from "../../src/core/rollout/graph/graph.ts";
import { planPass } from "../support/plan/full-pass.ts";
import { manifest } from "../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../support/plan/query-results.ts";
import { appliedAt, NEW_COMMIT, OLD_COMMIT, snapshotOf } from "../support/plan/snapshot-builder.ts";
import { median } from "./median.ts";

/** The planning times for one stack size, in milliseconds. */
export interface PlanTimings {
  readonly objects: number;
  readonly edges: number;
  readonly graphMs: number;
  /** The time to plan a commit that changes every object. */
  readonly changeMs: number;
  /** The time to plan when nothing has changed. */
  readonly convergedMs: number;
}

/** The number of dependencies per object. Their targets are spread over the earlier objects. */
const EDGES_PER_OBJECT = 3;
const ROUNDS = 3;

/** Times the planner alone, without requests, for each stack size. */
export function measurePlans(sizes: readonly number[]): readonly PlanTimings[] {
  return sizes.map(measurePlan);
}

function measurePlan(objects: number): PlanTimings {
  const before = stackOf(objects, "1");
  const after = stackOf(objects, "2");
  const live = before.map((each) => appliedAt(each, OLD_COMMIT));
  const changedSnapshot = snapshotOf({ git: after, before, live });
  const { snapshot } = planWithQueryResults(
    snapshotOf({ git: before, live: before.map((each) => appliedAt(each, NEW_COMMIT)) }),
  );
  return {
    objects,
    edges: changedSnapshot.desired.graph.edges.length,
    graphMs: timeOf(() => buildGraph({ manifests: after, associations: [] })),
    changeMs: timeOf(() => planPass(changedSnapshot)),
    convergedMs: timeOf(() => planPass(snapshot)),
  };
}

function timeOf(work: () => unknown): number {
  const times = Array.from({ length: ROUNDS + 1 }, () => {
    const begin = performance.now();
    work();
    return performance.now() - begin;
  });
  // The first round is a warm-up.
  return median(times.slice(1));
}

function stackOf(objects: number, value: string): readonly Manifest[] {
  return Array.from({ length: objects }, (_, index) => {
    const targets = Array.from({ length: EDGES_PER_OBJECT }, (__, edge) =>
      Math.floor((index * (edge + 1)) / 4),
    );
    const dependencies = [...new Set(targets)]
      .filter((target) => target < index)
      .map((target) => `ConfigMap/shop/${nameOf(target)}@exists`)
      .join(", ");
    return manifest(`ConfigMap/shop/${nameOf(index)}`, {
      ...(dependencies === "" ? {} : { after: dependencies }),
      extraFields: `data: {x: '${value}'}`,
    });
  });
}

function nameOf(index: number): string {
  return `m${String(index).padStart(6, "0")}`;
}
