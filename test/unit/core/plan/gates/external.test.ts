import { describe, expect, test } from "vitest";
import type { Observation } from "../../../../../src/core/model/object/observation.ts";
import {
  EXTERNAL_ERRORS,
  type ExternalResult,
  externalKey,
} from "../../../../../src/core/rollout/versions/external.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { decide, type QueryResults } from "../../../../support/plan/decide.ts";
import { planPass } from "../../../../support/plan/full-pass.ts";
import { idFrom, manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import { planLines } from "../../../../support/plan/plan-lines.ts";
import {
  appliedAt,
  NEW,
  OLD,
  runningAt,
  snapshotOf,
  type WrittenSnapshot,
} from "../../../../support/plan/snapshot-builder.ts";

const KIND = "Elasticsearch.elasticsearch.k8s.elastic.co";
const KEY = externalKey({ ref: { id: idFrom("Secret/shop/cloud"), apiVersion: "v1" }, kind: KIND });
const SECRET = yaml(
  `{apiVersion: v1, kind: Secret, metadata: {name: cloud, namespace: shop, uid: u, resourceVersion: "7"}}`,
);
const UNPOLLED = { kind: "unpolled" } as const;
const ASK = "ask external Secret/shop/cloud";
const APPLIED = "apply Kibana/shop/kb change [ApplyingChanges]";
const UNREACHABLE = EXTERNAL_ERRORS.unauthorized;

function kibana(version: string): ReturnType<typeof manifest> {
  const spec = `{version: ${version}, elasticsearchRef: {secretName: cloud}}`;
  return manifest("Kibana/shop/kb", { spec });
}

/**
 * An upgrade of Kibana. `cached` is the external target's previous result, for resourceVersion 7 of
 * the Secret.
 */
function upgrade(cached?: ExternalResult, more: Partial<WrittenSnapshot> = {}): WrittenSnapshot {
  const reading = { result: cached ?? UNPOLLED, secretVersion: "7", freshness: "cache" } as const;
  return {
    git: [kibana("9.1.0")],
    before: [kibana("8.19.2")],
    live: [SECRET, runningAt(kibana("8.19.2"), OLD, "8.19.2")],
    external: new Map(cached === undefined ? [] : [[KEY, reading]]),
    ...more,
  };
}

function decided(written: WrittenSnapshot, answer: ExternalResult): ReturnType<typeof decide> {
  const answers: QueryResults = { external: { result: answer, secretVersion: "7" } };
  return decide(snapshotOf(written), answers);
}

function held(reason: string, have: string): string {
  return `hold Kibana/shop/kb: Secret/shop/cloud ${reason} ${have}<9.1.0 [DelayingChanges]`;
}

const AT_NEW = { kind: "version", version: "9.1.0" } as const;
const AT_OLD = { kind: "version", version: "8.19.2" } as const;
const REFUSED = { kind: "unreachable", error: "unauthorized" } as const;

describe("a target outside the cluster", () => {
  // Columns: title, cached result, result of a query, whether it is queried, plan line.
  test.each<readonly [string, ExternalResult | undefined, ExternalResult, boolean, string]>([
    ["without a cached result, a new version opens the gate", undefined, AT_NEW, true, APPLIED],
    [
      "without a cached result, an old version holds the upgrade",
      undefined,
      AT_OLD,
      true,
      held("VersionBehind", "8.19.2"),
    ],
    [
      "without a cached result, a failed query holds the upgrade",
      undefined,
      REFUSED,
      true,
      held("ExternalUnreachable", UNREACHABLE),
    ],
    [
      "a cached old version holds the upgrade without a query",
      AT_OLD,
      AT_NEW,
      false,
      held("VersionBehind", "8.19.2"),
    ],
    ["a cached new version opens the gate if a query confirms it", AT_NEW, AT_NEW, true, APPLIED],
    [
      "a cached new version does not count if a query returns an old one",
      AT_NEW,
      AT_OLD,
      true,
      held("VersionBehind", "8.19.2"),
    ],
    [
      "a cached new version does not count if the query fails",
      AT_NEW,
      REFUSED,
      true,
      held("ExternalUnreachable", UNREACHABLE),
    ],
    [
      "a cached failure holds the upgrade without a query",
      REFUSED,
      AT_NEW,
      false,
      held("ExternalUnreachable", UNREACHABLE),
    ],
  ])("%s", (_name, ...[cached, answer, asks, line]) => {
    const { asked, lines, plan } = decided(upgrade(cached), answer);
    expect(asked.filter((each) => each === ASK)).toHaveLength(asks ? 1 : 0);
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
    const live = [changed, runningAt(kibana("8.19.2"), OLD, "8.19.2")];
    expect(decided(upgrade(REFUSED, { live }), AT_NEW).lines).toEqual([APPLIED]);
  });

  test.each<readonly [Observation, ExternalResult, string]>([
    [{ kind: "absent" }, AT_NEW, held("TargetNotFound", "it is neither in the cluster nor in Git")],
    [{ kind: "unreadable", reason: "forbidden" }, AT_NEW, APPLIED],
    [{ kind: "unreadable", reason: "forbidden" }, { kind: "unpolled" }, "Unreadable"],
  ])(
    "is planned correctly with its Secret cached as %j and the query result %j",
    (observation, answer, line) => {
      const live = [runningAt(kibana("8.19.2"), OLD, "8.19.2")];
      const seen = { "Secret/shop/cloud": observation };
      expect(decided(upgrade(undefined, { live, seen }), answer).lines[0]).toContain(line);
    },
  );

  test("is not queried until a change of its Secret is applied", () => {
    const before = manifest("Secret/shop/cloud", { rest: "{data: {url: b2xk}}" });
    const after = manifest("Secret/shop/cloud", { rest: "{data: {url: bmV3}}" });
    const both: WrittenSnapshot = {
      git: [after, kibana("9.1.0")],
      before: [before, kibana("8.19.2")],
      live: [appliedAt(before, OLD), runningAt(kibana("8.19.2"), OLD, "8.19.2")],
    };
    const { asked, lines } = decided(both, AT_NEW);
    expect(asked).not.toContain(ASK);
    expect(lines).toEqual([
      "apply Secret/shop/cloud change [ApplyingChanges]",
      held("TargetNotApplied", "its Secret is being changed"),
    ]);
  });

  test("is not queried for a downgrade", () => {
    const { asked, lines } = decided(upgrade(undefined, { git: [kibana("8.18.0")] }), REFUSED);
    expect(asked).not.toContain(ASK);
    expect(lines).toEqual([APPLIED]);
  });

  test("is not queried for a revert that keeps the version", () => {
    const live = runningAt(kibana("8.19.2"), OLD, "8.19.2");
    const edited = editObject(
      live,
      "kubectl-edit",
      yaml("spec: {version: 8.19.2, elasticsearchRef: {secretName: other}}"),
    );
    const drifted = upgrade(undefined, { git: [kibana("8.19.2")], live: [SECRET, edited] });
    const { asked, lines } = decided(drifted, REFUSED);
    expect(asked).not.toContain(ASK);
    expect(lines[0]).toContain("revert");
  });

  test("is not queried for a converged object", () => {
    const rest = upgrade(undefined, {
      git: [kibana("9.1.0")],
      live: [SECRET, runningAt(kibana("9.1.0"), NEW, "9.1.0")],
    });
    const { asked, plan } = decided(rest, AT_NEW);
    expect([asked.filter((each) => each === ASK), plan.externalTargets]).toEqual([[], []]);
  });

  test("opens the gate without another query if its result is fresh", () => {
    const fresh = { result: AT_NEW, secretVersion: "6", freshness: "fresh" } as const;
    const snapshot = snapshotOf(upgrade(undefined, { external: new Map([[KEY, fresh]]) }));
    expect(planLines(planPass(snapshot))).not.toContain(ASK);
  });
});
