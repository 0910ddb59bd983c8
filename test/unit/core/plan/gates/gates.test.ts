import { describe, expect, test } from "vitest";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import type { Snapshot } from "../../../../../src/core/plan/model/snapshot.ts";
import { applyObject } from "../../../../support/agent/server-side-apply.ts";
import { historyAfterPass, planPass } from "../../../../support/plan/full-pass.ts";
import { type ManifestOptions, manifest } from "../../../../support/plan/graph-builders.ts";
import { planLines } from "../../../../support/plan/plan-lines.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  OLD_COMMIT,
  runningAt,
  type SnapshotOptions,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";
import { es, kb, runningPair } from "../../../../support/rollout/elastic-pair.ts";

// `query <type> <id>` is a query that the planner sends. In plan lines, a blocker is
// `<target> <reason> actual<required`.

describe("only a fresh read opens a gate", () => {
  const options: SnapshotOptions = {
    git: [es("9.1.0"), kb("9.1.0")],
    before: [es("9.1.0"), kb("8.19.2")],
    live: runningPair("9.1.0", "8.19.2"),
  };
  const history = historyAfterFirstPass(options);

  test("if the cache shows it open, target and dependent are read once and nothing is written yet", () => {
    expect(planLines(planPass(snapshotOf({ ...options, history })))).toEqual([
      "query rollout Elasticsearch/shop/es",
      "query rollout Kibana/shop/kb",
    ]);
  });

  test("if fresh reads show it open, the write needs no further query", () => {
    const fresh = ["Elasticsearch/shop/es", "Kibana/shop/kb"];
    expect(planLines(planPass(snapshotOf({ ...options, history, fresh })))).toEqual([
      "keep Elasticsearch/shop/es [Ready]",
      "apply Kibana/shop/kb change [ApplyingChanges]",
    ]);
  });

  test("if the cache shows it closed, nothing is read", () => {
    const closedGate: SnapshotOptions = {
      ...options,
      live: [
        runningAt(es("9.1.0"), OLD_COMMIT, "8.19.2"),
        runningAt(kb("8.19.2"), OLD_COMMIT, "8.19.2"),
      ],
    };
    expect(
      planLines(
        planPass(snapshotOf({ ...closedGate, history: historyAfterFirstPass(closedGate) })),
      ),
    ).toEqual([
      "keep Elasticsearch/shop/es [ApplyingChanges]",
      "hold Kibana/shop/kb: Elasticsearch/shop/es VersionBehind 8.19.2<9.1.0 [DelayingChanges]",
    ]);
  });

  test("a dependent that is cached as absent is read again before its target is downgraded", () => {
    const downgrade: SnapshotOptions = {
      git: [es("8.19.2"), kb("8.19.2")],
      before: [es("9.1.0"), kb("8.19.2")],
      live: [runningAt(es("9.1.0"), OLD_COMMIT, "9.1.0")],
      observations: { "Kibana/shop/kb": { kind: "absent" } },
    };
    const freshObjects = [runningAt(kb("9.1.0"), OLD_COMMIT, "9.1.0")];
    const { queries, lines } = planWithQueryResults(snapshotOf(downgrade), { live: freshObjects });
    expect(queries).toContain("query object Kibana/shop/kb");
    expect(lines[0]).toBe(
      "hold Elasticsearch/shop/es: Kibana/shop/kb VersionAhead 9.1.0<8.19.2 [DelayingChanges]",
    );
  });

  test("a target that this pass also writes is read for its running version", () => {
    const bothChanged = snapshotOf({
      git: [elasticsearchWithCount(2), web(2)],
      before: [elasticsearchWithCount(1), web(1)],
      live: [runningAt(elasticsearchWithCount(1), OLD_COMMIT, "9.1.0"), appliedAt(web(1))],
    });
    const { queries, lines } = planWithQueryResults(bothChanged, {
      freshReads: [runningAt(elasticsearchWithCount(1), OLD_COMMIT, "8.19.2")],
    });
    expect(queries).toContain("query rollout Elasticsearch/shop/es");
    expect(lines).toEqual([
      "apply Elasticsearch/shop/es change [ApplyingChanges]",
      "hold Deployment.apps/shop/web: Elasticsearch/shop/es VersionOutOfRange 8.19.2<>=9.1 [DelayingChanges]",
    ]);
  });

  test("a fresh read closes a gate that the cache shows open", () => {
    const stale = snapshotOf({ ...options, history });
    const { lines } = planWithQueryResults(stale, {
      freshReads: [runningAt(es("9.1.0"), OLD_COMMIT, "8.19.2")],
    });
    expect(lines).toEqual([
      "keep Elasticsearch/shop/es [ApplyingChanges]",
      "hold Kibana/shop/kb: Elasticsearch/shop/es VersionBehind 8.19.2<9.1.0 [DelayingChanges]",
    ]);
  });
});

describe("a change waits for an earlier sync wave, although the wave between has a pending object", () => {
  const HELD_BY_FIRST_WAVE = /^hold ConfigMap\/shop\/wave-2: ConfigMap\/shop\/wave-0 RollingOut/;

  test.each([
    ["observed", { annotations: { "lockstep.dev/mode": "observe" } }],
    ["skipped", { labels: { "lockstep.dev/skip-reconciliation": "true" } }],
  ])("that is %s and already matches Git", (_, options) => {
    const between = settings(1, 1, options);
    const snapshot = snapshotOf({
      git: [settings(0, 2), between, settings(2, 2)],
      before: [settings(0, 1), between, settings(2, 1)],
      live: [
        appliedAt(settings(0, 1)),
        applyObject(undefined, between.body, "admin"),
        appliedAt(settings(2, 1)),
      ],
    });
    expect(planWithQueryResults(snapshot).lines.at(-1)).toMatch(HELD_BY_FIRST_WAVE);
  });

  test("that runs a version in the required range", () => {
    const [first, between, last] = stackAt(1);
    const live = [appliedAt(first), runningAt(between, OLD_COMMIT, "9.1.0"), appliedAt(last)];
    const snapshot = snapshotOf({ git: stackAt(2), before: stackAt(1), live });
    expect(planWithQueryResults(snapshot).lines.at(-1)).toMatch(HELD_BY_FIRST_WAVE);
  });
});

function elasticsearchWithCount(count: number): Manifest {
  return manifest("Elasticsearch/shop/es", { spec: `{ version: 9.1.0, count: ${count} }` });
}

function web(count: number): Manifest {
  const after = "Elasticsearch.elasticsearch.k8s.elastic.co/es@>=9.1";
  return manifest("Deployment.apps/shop/web", { after, spec: `{ replicas: ${count} }` });
}

/** The history after a first pass over the same state, so that no drift query remains. */
function historyAfterFirstPass(options: SnapshotOptions): Snapshot["history"] {
  const { plan, snapshot } = planWithQueryResults(snapshotOf(options));
  return historyAfterPass(plan, new Map(), snapshot);
}

function inWave(wave: number, id: string, options: ManifestOptions): Manifest {
  const annotations = { ...options.annotations, "argocd.argoproj.io/sync-wave": String(wave) };
  return manifest(id, { ...options, annotations });
}

function settings(wave: number, value: number, options: ManifestOptions = {}): Manifest {
  const extraFields = `data: { value: "${value}" }`;
  return inWave(wave, `ConfigMap/shop/wave-${wave}`, { extraFields, ...options });
}

function stackAt(value: number): readonly [Manifest, Manifest, Manifest] {
  return [
    settings(0, value),
    inWave(1, "Elasticsearch/shop/es", { spec: `{ version: 9.1.0, count: ${value} }` }),
    settings(2, value, { after: "Elasticsearch.elasticsearch.k8s.elastic.co/es@>=9.1" }),
  ];
}
