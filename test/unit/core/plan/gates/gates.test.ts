import { describe, expect, test } from "vitest";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import type { Snapshot } from "../../../../../src/core/plan/model/snapshot.ts";
import { describeGraph } from "../../../../../src/core/rollout/graph/document.ts";
import { applyObject } from "../../../../support/agent/server-side-apply.ts";
import { historyAfterPass, planPass } from "../../../../support/plan/full-pass.ts";
import {
  graphOf,
  type ManifestOptions,
  manifest,
} from "../../../../support/plan/graph-builders.ts";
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

// In plan lines, `query rollout` asks for a fresh read of an object and its pods, and
// `query object` for the object alone. A `hold` line names the blocking object, the reason and two
// values. `9.1.0<8.19.2` means "found 9.1.0, wanted 8.19.2"; the `<` is only a separator.

describe("only a fresh read opens a gate", () => {
  const options: SnapshotOptions = {
    git: [es("9.1.0"), kb("9.1.0")],
    before: [es("9.1.0"), kb("8.19.2")],
    live: runningPair("9.1.0", "8.19.2"),
  };
  const history = historyAfterFirstPass(options);

  test("if the gate is open in the cache, target and dependent are each read once before any write", () => {
    expect(planLines(planPass(snapshotOf({ ...options, history })))).toEqual([
      "query rollout Elasticsearch/shop/es",
      "query rollout Kibana/shop/kb",
    ]);
  });

  test("if fresh reads show that the gate is open, the write needs no further query", () => {
    const fresh = ["Elasticsearch/shop/es", "Kibana/shop/kb"];
    expect(planLines(planPass(snapshotOf({ ...options, history, fresh })))).toEqual([
      "keep Elasticsearch/shop/es [Ready]",
      "apply Kibana/shop/kb change [ApplyingChanges]",
    ]);
  });

  test("if the gate is closed in the cache, nothing is read", () => {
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
    const uncachedObjects = [runningAt(kb("9.1.0"), OLD_COMMIT, "9.1.0")];
    const { queries, lines } = planWithQueryResults(snapshotOf(downgrade), {
      live: uncachedObjects,
    });
    expect(queries).toContain("query object Kibana/shop/kb");
    expect(lines[0]).toBe(
      "hold Elasticsearch/shop/es: Kibana/shop/kb VersionAhead 9.1.0<8.19.2 [DelayingChanges]",
    );
  });

  test("a target's running version comes from a fresh read, even if this pass writes the target", () => {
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

// The graph has edges only between neighbouring waves, so the planner must add the edge to wave 0.
describe("sync wave 2 waits for wave 0, even if its gate on wave 1 is open", () => {
  const HELD_BY_WAVE_0 = /^hold ConfigMap\/shop\/wave-2: ConfigMap\/shop\/wave-0 RollingOut/;

  test.each([
    ["in observe mode", { annotations: { "lockstep.dev/mode": "observe" } }],
    ["skipped", { labels: { "lockstep.dev/skip-reconciliation": "true" } }],
  ])("the object in wave 1 is %s and already matches Git", (_, options) => {
    const between = configMapInWave(1, 1, options);
    const snapshot = snapshotOf({
      git: [configMapInWave(0, 2), between, configMapInWave(2, 2)],
      before: [configMapInWave(0, 1), between, configMapInWave(2, 1)],
      live: [
        appliedAt(configMapInWave(0, 1)),
        applyObject(undefined, between.body, "admin"),
        appliedAt(configMapInWave(2, 1)),
      ],
    });
    expect(planWithQueryResults(snapshot).lines.at(-1)).toMatch(HELD_BY_WAVE_0);
  });

  test("the object in wave 1 already runs a version in the range that wave 2 requires", () => {
    const [first, between, last] = threeWaves(1);
    const live = [appliedAt(first), runningAt(between, OLD_COMMIT, "9.1.0"), appliedAt(last)];
    const snapshot = snapshotOf({ git: threeWaves(2), before: threeWaves(1), live });
    expect(planWithQueryResults(snapshot).lines.at(-1)).toMatch(HELD_BY_WAVE_0);
  });
});

describe("a dependent waits for every gate to one target", () => {
  const dependsOn = {
    "config.kubernetes.io/depends-on":
      "elasticsearch.k8s.elastic.co/namespaces/shop/Elasticsearch/es",
  };
  const nextWave = { "argocd.argoproj.io/sync-wave": "1" };

  // Columns: the case, the gates of the associations, the dependent's annotations, the target's
  // count in Git (2 is a change), and the dependent's plan.
  test.each<[string, readonly string[], Record<string, string>, number, RegExp]>([
    ["a range alone ignores the target's change", [">=8"], {}, 2, /^apply/],
    ["a range and depends-on", [">=8"], dependsOn, 2, /^hold .* RollingOut/],
    ["a range and a sync wave", [">=8"], nextWave, 2, /^hold .* RollingOut/],
    ["a range and ready", [">=8", "ready"], {}, 2, /^hold .* RollingOut/],
    ["two ranges, the first closed", ["<9", ">=8"], {}, 1, /^hold .* VersionOutOfRange/],
    ["two ranges, the second closed", [">=8", "<9"], {}, 1, /^hold .* VersionOutOfRange/],
    ["lockstep and a range", ["lockstep", "<9"], {}, 1, /^hold .* VersionOutOfRange/],
    ["all gates open", [">=8", "<10", "ready"], dependsOn, 1, /^apply/],
  ])("%s", (...[, gates, annotations, count, expected]) => {
    const snapshot = snapshotWithAssociations(gates, {
      git: [elasticsearchWithCount(count), cache("9.1.0", annotations)],
      before: [elasticsearchWithCount(1), cache("9.0.0", annotations)],
      live: [
        runningAt(elasticsearchWithCount(1), OLD_COMMIT, "9.1.0"),
        runningAt(cache("9.0.0", annotations), OLD_COMMIT, "9.0.0"),
      ],
    });
    expect(planWithQueryResults(snapshot).lines.at(-1)).toMatch(expected);
  });

  test("with a lockstep gate, the dependent is still downgraded while its target rolls out", () => {
    const snapshot = snapshotWithAssociations([">=8", "ready", "lockstep"], {
      git: [elasticsearchWithCount(2), cache("9.0.0", dependsOn)],
      before: [elasticsearchWithCount(1), cache("9.1.0", dependsOn)],
      live: [
        runningAt(elasticsearchWithCount(1), OLD_COMMIT, "9.1.0"),
        runningAt(cache("9.1.0", dependsOn), OLD_COMMIT, "9.1.0"),
      ],
    });
    expect(planWithQueryResults(snapshot).lines.at(-1)).toMatch(/^apply Cache/);
  });

  test("gates.unknownVersion: allow applies to each gate", () => {
    const snapshot = snapshotWithAssociations([">=8", "<10"], {
      git: [es("latest"), cache("9.1.0")],
      before: [es("latest")],
      live: [runningAt(es("latest"), OLD_COMMIT, "latest")],
      rules: { unknownVersion: "allow" },
    });
    expect(planWithQueryResults(snapshot).lines.at(-1)).toMatch(/^apply Cache/);
  });

  test("the graph's JSON has one edge, with the strictest gate", () => {
    const git = [es("9.1.0"), cache("9.1.0", dependsOn)];
    const { graph } = snapshotWithAssociations([">=8"], { git }).desired;
    expect(describeGraph(graph).edges).toMatchObject([
      { gate: ">=8", origin: "association:spec.ref0" },
    ]);
  });

  test("a range gate does not replace the wait for a sync wave that is not the previous one", () => {
    const before = inWave(0, "Elasticsearch/shop/es", { spec: "{ version: 9.1.0, count: 1 }" });
    const between = configMapInWave(1, 1);
    const snapshot = snapshotWithAssociations([">=8"], {
      git: [
        elasticsearchWithCount(2),
        between,
        cache("9.1.0", { "argocd.argoproj.io/sync-wave": "2" }),
      ],
      before: [before, between],
      live: [runningAt(before, OLD_COMMIT, "9.1.0"), appliedAt(between)],
    });
    expect(planWithQueryResults(snapshot).lines.at(-1)).toMatch(/^hold Cache.*es RollingOut/);
  });
});

/** A custom resource whose fields `ref0` to `ref2` all refer to `es`. */
function cache(version: string, annotations: Record<string, string> = {}): Manifest {
  const spec = `{ version: ${version}, ref0: es, ref1: es, ref2: es }`;
  return manifest("Cache.example.org/shop/cache", { spec, annotations });
}

/** A snapshot in which each gate belongs to one reference field of `cache`. */
function snapshotWithAssociations(gates: readonly string[], options: SnapshotOptions): Snapshot {
  const associations = gates.map(
    (gate, index) =>
      ({
        kind: "Cache.example.org",
        field: `spec.ref${index}`,
        target: "Elasticsearch.elasticsearch.k8s.elastic.co",
        gate,
        enabled: true,
        compare: "full",
        informational: false,
        unknownVersion: "hold",
        trust: "status",
      }) as const,
  );
  const snapshot = snapshotOf({ ...options, rules: { ...options.rules, associations } });
  const graph = graphOf(options.git, { associations });
  return { ...snapshot, desired: { ...snapshot.desired, graph } };
}

function elasticsearchWithCount(count: number): Manifest {
  return manifest("Elasticsearch/shop/es", { spec: `{ version: 9.1.0, count: ${count} }` });
}

function web(count: number): Manifest {
  const after = "Elasticsearch.elasticsearch.k8s.elastic.co/es@>=9.1";
  return manifest("Deployment.apps/shop/web", { after, spec: `{ replicas: ${count} }` });
}

/**
 * What the planner remembers about each object after one pass over this state. With it, the next
 * pass needs no dry runs to check for drift.
 */
function historyAfterFirstPass(options: SnapshotOptions): Snapshot["history"] {
  const { plan, snapshot } = planWithQueryResults(snapshotOf(options));
  return historyAfterPass(plan, new Map(), snapshot);
}

function inWave(wave: number, id: string, options: ManifestOptions): Manifest {
  const annotations = { ...options.annotations, "argocd.argoproj.io/sync-wave": String(wave) };
  return manifest(id, { ...options, annotations });
}

function configMapInWave(wave: number, value: number, options: ManifestOptions = {}): Manifest {
  const extraFields = `data: { value: "${value}" }`;
  return inWave(wave, `ConfigMap/shop/wave-${wave}`, { extraFields, ...options });
}

/** One object in each of the waves 0 to 2. A different `value` changes all three. */
function threeWaves(value: number): readonly [Manifest, Manifest, Manifest] {
  return [
    configMapInWave(0, value),
    inWave(1, "Elasticsearch/shop/es", { spec: `{ version: 9.1.0, count: ${value} }` }),
    configMapInWave(2, value, { after: "Elasticsearch.elasticsearch.k8s.elastic.co/es@>=9.1" }),
  ];
}
