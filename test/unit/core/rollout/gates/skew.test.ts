import { describe, expect, test } from "vitest";
import type { Edge } from "../../../../../src/core/graph/model/edge.ts";
import type { EdgeEnd } from "../../../../../src/core/rollout/gates/edge-end.ts";
import type { Party } from "../../../../../src/core/rollout/party.ts";
import {
  absentParty,
  edgeBetween,
  liveObject,
  partyOf,
  readingOf,
} from "../../../../support/rollout/rollout-builders.ts";
import {
  BUMPED,
  dependentWrite,
  ES,
  KB,
  party,
  RED,
  written,
} from "../../../../support/rollout/skew-cases.ts";

describe("unknownVersion: allow", () => {
  const choices = { unknownVersion: "allow" } as const;
  test.each<[string, Party, string]>([
    [
      "no status.version",
      party(ES, { spec: "9.1.0", status: "none" }),
      "allowed: status reports no version",
    ],
    ["unparsable", party(ES, { spec: "9.1.0", status: "x" }), "allowed: x is not a valid version"],
    [
      "declares none",
      partyOf(readingOf(liveObject("ConfigMap/n/c"))),
      "allowed: it declares no version",
    ],
    [
      "known to be behind",
      party(ES, { spec: "9.1.0", status: "8.19.2" }),
      "VersionBehind, wants 9.1.0, has 8.19.2",
    ],
    [
      "unknown and not ready",
      party(ES, { spec: "9.1.0", status: "none", more: RED }),
      "NotReady, wants 9.1.0, has health red",
    ],
  ])("%s", (_name, target, expected) => {
    expect(dependentWrite(party(KB, BUMPED), target, { choices })).toBe(expected);
  });
});

describe("checkSkew checks every edge", () => {
  const self = party(KB, BUMPED);
  function endTo(target: Party, choices: Partial<Edge> = {}): EdgeEnd {
    const edge = edgeBetween({ dependent: self, target, gate: { kind: "lockstep" } }, choices);
    return { edge, party: target };
  }
  const serverless: EdgeEnd = {
    ...endTo(partyOf(readingOf(liveObject("Secret/n/s"))), {
      external: "Elasticsearch.elasticsearch.k8s.elastic.co",
    }),
    external: { kind: "version", version: "serverless" },
  };
  const lagging = endTo(party(ES, { spec: "9.1.0", status: "8.19.2" }));

  test("an unknown and a lagging target are both reported, in either order", () => {
    const unknown = "VersionUnknown, wants 9.1.0, has serverless is not a valid version";
    const behind = "VersionBehind, wants 9.1.0, has 8.19.2";
    expect([
      written(self, { targets: [serverless, lagging], dependents: [] }, {}),
      written(self, { targets: [lagging, serverless], dependents: [] }, {}),
    ]).toEqual([`${unknown} + ${behind}`, `${behind} + ${unknown}`]);
  });

  test("other gates and informational edges are ignored", () => {
    const far = absentParty(ES);
    const ready = edgeBetween({ dependent: self, target: far, gate: { kind: "ready" } });
    const targets = [{ edge: ready, party: far }, endTo(far, { informational: true })];
    expect(written(self, { targets, dependents: [] }, {})).toBe("open");
  });

  test.each([
    ["9.1.0", "open"],
    ["9.0.0", "VersionBehind, wants 9.1.0, has 9.0.0"],
  ])("an external target that reports %s", (version, expected) => {
    const targets = [{ ...serverless, external: { kind: "version" as const, version } }];
    expect(written(self, { targets, dependents: [] }, {})).toBe(expected);
  });
});
