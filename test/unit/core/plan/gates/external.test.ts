import { describe, expect, test } from "vitest";
import type { Observation } from "../../../../../src/core/model/object/observation.ts";
import {
  EXTERNAL_ERRORS,
  type ExternalResult,
  externalKey,
} from "../../../../../src/core/rollout/versions/external.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { planPass } from "../../../../support/plan/full-pass.ts";
import { idFrom, manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import { planLines } from "../../../../support/plan/plan-lines.ts";
import { planWithQueryResults, type QueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  NEW_COMMIT,
  OLD_COMMIT,
  runningAt,
  type SnapshotOptions,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

// `query <type> <id>` is a query that the planner sends. In plan lines, a blocker is
// `<target> <reason> actual<required`.

const KIND = "Elasticsearch.elasticsearch.k8s.elastic.co";
const EXTERNAL_TARGET_KEY = externalKey({
  ref: { id: idFrom("Secret/shop/cloud"), apiVersion: "v1" },
  kind: KIND,
});
const SECRET = yaml(
  `{apiVersion: v1, kind: Secret, metadata: {name: cloud, namespace: shop, uid: u, resourceVersion: "7"}}`,
);
// The result for a target that has not been queried yet, or whose Secret cannot be read.
const UNPOLLED = { kind: "unpolled" } as const;
const EXTERNAL_QUERY = "query external Secret/shop/cloud";
const APPLIED_LINE = "apply Kibana/shop/kb change [ApplyingChanges]";
const UNAUTHORIZED_MESSAGE = EXTERNAL_ERRORS.unauthorized;

function kibana(version: string): ReturnType<typeof manifest> {
  const spec = `{version: ${version}, elasticsearchRef: {secretName: cloud}}`;
  return manifest("Kibana/shop/kb", { spec });
}

/**
 * An upgrade of Kibana. `cached` is the external target's previous result, for resourceVersion 7 of
 * the Secret.
 */
function upgrade(
  cached?: ExternalResult,
  overrides: Partial<SnapshotOptions> = {},
): SnapshotOptions {
  const externalStatus = {
    result: cached ?? UNPOLLED,
    secretVersion: "7",
    freshness: "cache",
  } as const;
  return {
    git: [kibana("9.1.0")],
    before: [kibana("8.19.2")],
    live: [SECRET, runningAt(kibana("8.19.2"), OLD_COMMIT, "8.19.2")],
    external: new Map(cached === undefined ? [] : [[EXTERNAL_TARGET_KEY, externalStatus]]),
    ...overrides,
  };
}

function planWithResult(
  options: SnapshotOptions,
  queryResult: ExternalResult,
): ReturnType<typeof planWithQueryResults> {
  const queryResults: QueryResults = { external: { result: queryResult, secretVersion: "7" } };
  return planWithQueryResults(snapshotOf(options), queryResults);
}

function heldLine(reason: string, have: string): string {
  return `hold Kibana/shop/kb: Secret/shop/cloud ${reason} ${have}<9.1.0 [DelayingChanges]`;
}

const NEW_VERSION = { kind: "version", version: "9.1.0" } as const;
const OLD_VERSION = { kind: "version", version: "8.19.2" } as const;
const UNAUTHORIZED = { kind: "unreachable", error: "unauthorized" } as const;

// The target is an Elasticsearch whose address is in the Secret `cloud`. A query asks it for its
// version.
describe("a target outside the cluster", () => {
  // Columns: title, cached result, result of a query, whether it is queried, plan line.
  test.each<readonly [string, ExternalResult | undefined, ExternalResult, boolean, string]>([
    [
      "without a cached result, a new version opens the gate",
      undefined,
      NEW_VERSION,
      true,
      APPLIED_LINE,
    ],
    [
      "without a cached result, an old version holds the upgrade",
      undefined,
      OLD_VERSION,
      true,
      heldLine("VersionBehind", "8.19.2"),
    ],
    [
      "without a cached result, a failed query holds the upgrade",
      undefined,
      UNAUTHORIZED,
      true,
      heldLine("ExternalUnreachable", UNAUTHORIZED_MESSAGE),
    ],
    [
      "a cached old version holds the upgrade without a query",
      OLD_VERSION,
      NEW_VERSION,
      false,
      heldLine("VersionBehind", "8.19.2"),
    ],
    [
      "a cached new version opens the gate if a query confirms it",
      NEW_VERSION,
      NEW_VERSION,
      true,
      APPLIED_LINE,
    ],
    [
      "a cached new version does not count if a query returns an old one",
      NEW_VERSION,
      OLD_VERSION,
      true,
      heldLine("VersionBehind", "8.19.2"),
    ],
    [
      "a cached new version does not count if the query fails",
      NEW_VERSION,
      UNAUTHORIZED,
      true,
      heldLine("ExternalUnreachable", UNAUTHORIZED_MESSAGE),
    ],
    [
      "a cached failure holds the upgrade without a query",
      UNAUTHORIZED,
      NEW_VERSION,
      false,
      heldLine("ExternalUnreachable", UNAUTHORIZED_MESSAGE),
    ],
  ])("%s", (_name, ...[cached, queryResult, isQueried, line]) => {
    const { queries, lines, plan } = planWithResult(upgrade(cached), queryResult);
    expect(queries.filter((each) => each === EXTERNAL_QUERY)).toHaveLength(isQueried ? 1 : 0);
    expect(lines).toEqual([line]);
    expect(plan.externalTargets).toEqual([
      { ref: { id: idFrom("Secret/shop/cloud"), apiVersion: "v1" }, kind: KIND },
    ]);
  });

  test("is queried again after its Secret changed", () => {
    const changed = {
      ...SECRET,
      metadata: { ...yaml(`{name: cloud, namespace: shop, resourceVersion: "8"}`) },
    };
    const live = [changed, runningAt(kibana("8.19.2"), OLD_COMMIT, "8.19.2")];
    expect(planWithResult(upgrade(UNAUTHORIZED, { live }), NEW_VERSION).lines).toEqual([
      APPLIED_LINE,
    ]);
  });

  test.each<readonly [Observation, ExternalResult, string]>([
    [
      { kind: "absent" },
      NEW_VERSION,
      heldLine("TargetNotFound", "it is neither in the cluster nor in Git"),
    ],
    [{ kind: "unreadable", reason: "forbidden" }, NEW_VERSION, APPLIED_LINE],
    [{ kind: "unreadable", reason: "forbidden" }, { kind: "unpolled" }, "Unreadable"],
  ])(
    "with its Secret cached as %j and the query result %j, the plan line contains %j",
    (observation, queryResult, line) => {
      const live = [runningAt(kibana("8.19.2"), OLD_COMMIT, "8.19.2")];
      const observations = { "Secret/shop/cloud": observation };
      expect(
        planWithResult(upgrade(undefined, { live, observations }), queryResult).lines[0],
      ).toContain(line);
    },
  );

  test("is not queried until a change of its Secret is applied", () => {
    const before = manifest("Secret/shop/cloud", { extraFields: "{data: {url: b2xk}}" });
    const after = manifest("Secret/shop/cloud", { extraFields: "{data: {url: bmV3}}" });
    const bothChanged: SnapshotOptions = {
      git: [after, kibana("9.1.0")],
      before: [before, kibana("8.19.2")],
      live: [appliedAt(before, OLD_COMMIT), runningAt(kibana("8.19.2"), OLD_COMMIT, "8.19.2")],
    };
    const { queries, lines } = planWithResult(bothChanged, NEW_VERSION);
    expect(queries).not.toContain(EXTERNAL_QUERY);
    expect(lines).toEqual([
      "apply Secret/shop/cloud change [ApplyingChanges]",
      heldLine("TargetNotApplied", "its Secret is being changed"),
    ]);
  });

  test("is not queried for a downgrade", () => {
    const { queries, lines } = planWithResult(
      upgrade(undefined, { git: [kibana("8.18.0")] }),
      UNAUTHORIZED,
    );
    expect(queries).not.toContain(EXTERNAL_QUERY);
    expect(lines).toEqual([APPLIED_LINE]);
  });

  test("is not queried for a revert that keeps the version", () => {
    const live = runningAt(kibana("8.19.2"), OLD_COMMIT, "8.19.2");
    const edited = editObject(
      live,
      "kubectl-edit",
      yaml("spec: {version: 8.19.2, elasticsearchRef: {secretName: other}}"),
    );
    const drifted = upgrade(undefined, { git: [kibana("8.19.2")], live: [SECRET, edited] });
    const { queries, lines } = planWithResult(drifted, UNAUTHORIZED);
    expect(queries).not.toContain(EXTERNAL_QUERY);
    expect(lines[0]).toContain("revert");
  });

  test("is not queried for a converged object", () => {
    const converged = upgrade(undefined, {
      git: [kibana("9.1.0")],
      live: [SECRET, runningAt(kibana("9.1.0"), NEW_COMMIT, "9.1.0")],
    });
    const { queries, plan } = planWithResult(converged, NEW_VERSION);
    expect([queries.filter((each) => each === EXTERNAL_QUERY), plan.externalTargets]).toEqual([
      [],
      [],
    ]);
  });

  test("is not queried again if its result is fresh", () => {
    const fresh = { result: NEW_VERSION, secretVersion: "6", freshness: "fresh" } as const;
    const snapshot = snapshotOf(
      upgrade(undefined, { external: new Map([[EXTERNAL_TARGET_KEY, fresh]]) }),
    );
    expect(planLines(planPass(snapshot))).not.toContain(EXTERNAL_QUERY);
  });
});
