import { describe, expect, test } from "vitest";
import type { EdgeEndpoint } from "../../../../../src/core/rollout/edge-endpoint.ts";
import type { ResolvedEdge } from "../../../../../src/core/rollout/gates/resolved-edge.ts";
import type { Edge } from "../../../../../src/core/rollout/graph/model/edge.ts";
import {
  absentEndpoint,
  edgeBetween,
  endpointOf,
  liveObject,
  rolloutStatusOf,
} from "../../../../support/rollout/builders.ts";
import {
  checkDependentWrite,
  checkWriteSkew,
  ES,
  endpoint,
  KB,
  PENDING_UPGRADE,
  RED,
} from "../../../../support/rollout/skew-cases.ts";

// `spec` and `status` are an object's version in the live spec and in the status (`none` omits it).
// `RED` is a status with red health. `PENDING_UPGRADE` is 8.19.2 live and 9.1.0 in Git.
describe("unknownVersion: allow", () => {
  const edgeOverrides = { unknownVersion: "allow" } as const;
  test.each<[string, EdgeEndpoint, string]>([
    [
      "allows a target without status.version",
      endpoint(ES, { spec: "9.1.0", status: "none" }),
      "allowed: status reports no version",
    ],
    [
      "allows a target with an invalid version",
      endpoint(ES, { spec: "9.1.0", status: "x" }),
      "allowed: x is not a valid version",
    ],
    [
      "allows a target that declares no version",
      endpointOf(rolloutStatusOf(liveObject("ConfigMap/n/c"))),
      "allowed: it declares no version",
    ],
    [
      "does not allow a target that is known to be behind",
      endpoint(ES, { spec: "9.1.0", status: "8.19.2" }),
      "VersionBehind, wants 9.1.0, has 8.19.2",
    ],
    [
      "does not allow a target that is not ready",
      endpoint(ES, { spec: "9.1.0", status: "none", otherStatusFields: RED }),
      "NotReady, wants 9.1.0, has health red",
    ],
  ])("%s", (_name, target, expected) => {
    expect(checkDependentWrite(endpoint(KB, PENDING_UPGRADE), target, { edgeOverrides })).toBe(
      expected,
    );
  });
});

describe("checkSkew checks every edge", () => {
  const dependent = endpoint(KB, PENDING_UPGRADE);
  function edgeTo(target: EdgeEndpoint, overrides: Partial<Edge> = {}): ResolvedEdge {
    const edge = edgeBetween({ dependent, target, gate: { kind: "lockstep" } }, overrides);
    return { edge, endpoint: target };
  }
  // An Elasticsearch outside the cluster, described by a Secret. Its version is "serverless".
  const serverless: ResolvedEdge = {
    ...edgeTo(endpointOf(rolloutStatusOf(liveObject("Secret/n/s"))), {
      externalKind: "Elasticsearch.elasticsearch.k8s.elastic.co",
    }),
    external: { kind: "version", version: "serverless" },
  };
  const lagging = edgeTo(endpoint(ES, { spec: "9.1.0", status: "8.19.2" }));

  test("an unknown and a lagging target are both reported, in either order", () => {
    const unknown = "VersionUnknown, wants 9.1.0, has serverless is not a valid version";
    const behind = "VersionBehind, wants 9.1.0, has 8.19.2";
    expect([
      checkWriteSkew(dependent, { targets: [serverless, lagging], dependents: [] }, {}),
      checkWriteSkew(dependent, { targets: [lagging, serverless], dependents: [] }, {}),
    ]).toEqual([`${unknown} + ${behind}`, `${behind} + ${unknown}`]);
  });

  test("other gates and informational edges are ignored", () => {
    const absentTarget = absentEndpoint(ES);
    const ready = edgeBetween({ dependent, target: absentTarget, gate: { kind: "ready" } });
    const targets = [
      { edge: ready, endpoint: absentTarget },
      edgeTo(absentTarget, { informational: true }),
    ];
    expect(checkWriteSkew(dependent, { targets, dependents: [] }, {})).toBe("open");
  });

  test.each([
    ["9.1.0", "open"],
    ["9.0.0", "VersionBehind, wants 9.1.0, has 9.0.0"],
  ])("an external target that reports %s gives %s", (version, expected) => {
    const targets = [{ ...serverless, external: { kind: "version" as const, version } }];
    expect(checkWriteSkew(dependent, { targets, dependents: [] }, {})).toBe(expected);
  });
});
