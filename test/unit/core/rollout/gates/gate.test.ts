import { describe, expect, test } from "vitest";
import type { EdgeEndpoint } from "../../../../../src/core/rollout/edge-endpoint.ts";
import { evaluateGate } from "../../../../../src/core/rollout/gates/gate.ts";
import { type Edge, parseGate } from "../../../../../src/core/rollout/graph/model/edge.ts";
import type { ExternalResult } from "../../../../../src/core/rollout/versions/external.ts";
import {
  absentEndpoint,
  briefGateResult,
  edgeBetween,
  elasticRollout,
  endpointOf,
  liveObject,
  rolloutStatusOf,
  workload,
} from "../../../../support/rollout/builders.ts";

const CONFIG = "ConfigMap/n/c";
const configMap = endpointOf(rolloutStatusOf(liveObject(CONFIG)));
const dependent = absentEndpoint("Deployment.apps/n/web");

interface GateOptions {
  readonly edgeOverrides?: Partial<Edge>;
  readonly external?: ExternalResult;
}

function formatGateResult(
  gateText: string,
  target: EdgeEndpoint,
  options: GateOptions = {},
): string {
  const gate = parseGate(gateText) ?? { kind: "exists" };
  const edge = edgeBetween({ dependent, target, gate }, options.edgeOverrides);
  return briefGateResult(
    evaluateGate({ edge, endpoint: target, external: options.external }, new Map()),
  );
}

/** An Elasticsearch with 9.1.0 in its spec and `version` in its status. */
function esReporting(version: string | undefined): EdgeEndpoint {
  return endpointOf(
    elasticRollout("Elasticsearch.elasticsearch.k8s.elastic.co/n/es", "9.1.0", { version }),
  );
}

const rollingDeployment = endpointOf(
  workload("Deployment", "9.1.0", {
    pods: [{ version: "9.1.0" }, { version: "9.1.0" }, { version: "8.19.2", revision: "old" }],
  }),
);

/**
 * An Elasticsearch in the middle of a rollout. Its status reports only the lowest running version.
 */
const upgradingEs = endpointOf(
  elasticRollout("Elasticsearch.elasticsearch.k8s.elastic.co/n/es", "9.1.0", {
    version: "9.1.0",
    otherFields: "{observedGeneration: 2, phase: ApplyingChanges}",
  }),
);

const esWithHeldDowngrade: EdgeEndpoint = {
  ...esReporting("9.1.0"),
  change: "pending",
  isDowngradeHeld: true,
};

test("a post hook waits for a target whose downgrade is held", () => {
  const edgeOverrides = { origin: "hook:post" };
  expect(formatGateResult("rolled-out", esWithHeldDowngrade, { edgeOverrides })).toMatch(
    /^TargetNotApplied/,
  );
});

describe("evaluateGate", () => {
  // Columns: the state of the target, the gate, the target, and the gate's result: `open` or
  // `<reason>, wants <value>, has <value or explanation>`. `change: "sent"` means applied earlier
  // in this pass.
  test.each<[string, string, EdgeEndpoint, string]>([
    ["an existing target", "exists", configMap, "open"],
    ["applied by this pass", "exists", { ...configMap, change: "sent" }, "open"],
    ["created by this pass", "exists", absentEndpoint(CONFIG, { change: "sent" }), "open"],
    [
      "neither in the cluster nor in Git",
      "exists",
      absentEndpoint(CONFIG),
      "TargetNotFound, wants exists, has it is neither in the cluster nor in Git",
    ],
    [
      "a target with a pending change",
      "exists",
      { ...configMap, change: "pending" },
      "TargetNotApplied, wants exists, has its own change is not applied yet",
    ],
    [
      "terminating",
      "exists",
      endpointOf(rolloutStatusOf(liveObject(CONFIG, "{metadata: {deletionTimestamp: t}}"))),
      "TargetTerminating, wants exists, has it is being deleted",
    ],
    [
      "a target whose write was rejected",
      "exists",
      { ...configMap, error: "denied by policy" },
      "Refused, wants applied, has denied by policy",
    ],
    [
      "a kind that is not served",
      "ready",
      absentEndpoint(CONFIG, { observation: "not-served" }),
      "NotServed, wants ready, has the cluster does not serve this kind yet",
    ],
    ["a ready target", "ready", esReporting("8.19.2"), "open"],
    [
      "rolling out",
      "ready",
      rollingDeployment,
      "RollingOut, wants ready, has 2 of 3 pods updated, 1 old pod remaining",
    ],
    [
      "rolling out",
      "rolled-out",
      rollingDeployment,
      "RollingOut, wants 9.1.0, has 2 of 3 pods updated, 1 old pod remaining",
    ],
    ["rolled out", "rolled-out", esReporting("9.1.0"), "open"],
    ["old version", "rolled-out", esReporting("8.19.2"), "VersionBehind, wants 9.1.0, has 8.19.2"],
    [
      "a stalled target is reported with its version",
      "rolled-out",
      { ...esReporting("8.19.2"), stall: "pod es-0 cannot pull image (ErrImagePull)" },
      "Stalled, wants 9.1.0, has 8.19.2; pod es-0 cannot pull image (ErrImagePull)",
    ],
    [
      "a past stall does not hold the gate",
      "rolled-out",
      { ...esReporting("9.1.0"), stall: "pod es-0 cannot pull image (ErrImagePull)" },
      "open",
    ],
    [
      "failed permanently",
      "ready",
      endpointOf(rolloutStatusOf(liveObject("Pod/n/x", "{status: {phase: Failed}}"))),
      "Stalled, wants ready, has phase Failed: no reason given",
    ],
    ["running versions and spec are in range", ">=8 <10", rollingDeployment, "open"],
    [
      "an old pod out of range",
      ">=9",
      rollingDeployment,
      "VersionOutOfRange, wants >=9, has 8.19.2",
    ],
    [
      "the spec out of range",
      "<9",
      esReporting("8.19.2"),
      "VersionOutOfRange, wants <9, has 9.1.0",
    ],
    [
      "the lowest version is in range, but the highest is unknown",
      ">=8 <10",
      upgradingEs,
      "RollingOut, wants >=8 <10, has not rolled out, so its highest version is not known",
    ],
    ["the lowest version is in a range without an upper bound", ">=8", upgradingEs, "open"],
    [
      "a target whose change waits for a dependent's downgrade",
      "exists",
      esWithHeldDowngrade,
      "open",
    ],
    [
      "a target whose change waits for a dependent's downgrade",
      "ready",
      esWithHeldDowngrade,
      "open",
    ],
    [
      "a target whose change waits for a dependent's downgrade",
      "rolled-out",
      esWithHeldDowngrade,
      "open",
    ],
    [
      "a running version out of range closes the gate even if the target's change is held",
      ">=8 <9",
      esWithHeldDowngrade,
      "VersionOutOfRange, wants >=8 <9, has 9.1.0",
    ],
    [
      "a missing target closes the gate even if its change is held",
      "exists",
      absentEndpoint(CONFIG, { change: "pending", isDowngradeHeld: true }),
      "TargetNotFound, wants exists, has it is neither in the cluster nor in Git",
    ],
    [
      "no version to compare",
      ">=8",
      esReporting(undefined),
      "VersionUnknown, wants >=8, has status reports no version",
    ],
    [
      "no declared version to compare",
      ">=8",
      configMap,
      "VersionUnknown, wants >=8, has it declares no version",
    ],
    [
      "always open here, because checkSkew evaluates this gate",
      "lockstep",
      absentEndpoint(CONFIG),
      "open",
    ],
  ])("%s (gate %s)", (_name, ...[gate, target, expected]) => {
    expect(formatGateResult(gate, target)).toBe(expected);
  });

  test("a version written in this pass must be in the range too", () => {
    const planned = elasticRollout(
      "Elasticsearch.elasticsearch.k8s.elastic.co/n/es",
      "10.0.0",
    ).object;
    expect(formatGateResult(">=8 <10", { ...esReporting("9.1.0"), change: "sent", planned })).toBe(
      "VersionOutOfRange, wants >=8 <10, has 10.0.0",
    );
  });

  test.each([
    ["rolled-out", esReporting(undefined), "allowed: status reports no version"],
    [">=8", esReporting(undefined), "allowed: status reports no version"],
    [">=8", configMap, "allowed: it declares no version"],
    ["rolled-out", esReporting("8.19.2"), "VersionBehind, wants 9.1.0, has 8.19.2"],
  ])("unknownVersion: allow on %s overrides only unknown versions", (gate, target, expected) => {
    expect(formatGateResult(gate, target, { edgeOverrides: { unknownVersion: "allow" } })).toBe(
      expected,
    );
  });

  test("an informational edge is never waited for", () => {
    expect(
      formatGateResult("exists", absentEndpoint(CONFIG), {
        edgeOverrides: { informational: true },
      }),
    ).toBe("open");
  });
});

describe("a target outside the cluster", () => {
  const secret = endpointOf(rolloutStatusOf(liveObject("Secret/n/s")));
  const absent = absentEndpoint("Secret/n/s");
  // Columns: title, the gate, the Secret with the target's URL and credentials, the result of
  // polling the target, and the gate's result.
  test.each<[string, string, EdgeEndpoint, ExternalResult | undefined, string]>([
    [
      "not polled yet",
      "ready",
      secret,
      undefined,
      "ExternalUnreachable, wants reachable, has not queried yet",
    ],
    [
      "an explicit unpolled result",
      "ready",
      secret,
      { kind: "unpolled" },
      "ExternalUnreachable, wants reachable, has not queried yet",
    ],
    [
      "rejected credentials",
      "ready",
      secret,
      { kind: "unreachable", error: "unauthorized" },
      "ExternalUnreachable, wants reachable, has it rejected the credentials in its Secret (401)",
    ],
    [
      "its Secret is missing",
      "ready",
      absent,
      undefined,
      "TargetNotFound, wants reachable, has it is neither in the cluster nor in Git",
    ],
    ["a successful response", "ready", secret, { kind: "version", version: "9.1.0" }, "open"],
    ["reports a version in range", ">=9", secret, { kind: "version", version: "9.1.0" }, "open"],
    [
      "reports a version out of range",
      ">=9",
      secret,
      { kind: "version", version: "8.19.2" },
      "VersionOutOfRange, wants >=9, has 8.19.2",
    ],
    [
      "a serverless deployment",
      ">=9",
      secret,
      { kind: "version", version: "serverless" },
      "VersionUnknown, wants >=9, has serverless is not a valid version",
    ],
  ])("%s (gate %s)", (_name, ...[gate, target, external, expected]) => {
    const options = {
      edgeOverrides: { externalKind: "Elasticsearch.elasticsearch.k8s.elastic.co" },
      ...(external === undefined ? {} : { external }),
    };
    expect(formatGateResult(gate, target, options)).toBe(expected);
  });
});

test.each([
  ["annotation:argocd.argoproj.io/sync-wave", true],
  ["structure:ConfigMap, hook:post", true],
  ["association:spec.database", false],
])(
  "a suspended object, or one whose health is ignored, holds an edge of %s: %s",
  (origin, holds) => {
    const scriptVerdict = { kind: "ok", reservation: { isSuspended: true, message: "" } } as const;
    const suspended = endpointOf(rolloutStatusOf(liveObject(CONFIG), { scriptVerdict }));
    for (const target of [suspended, { ...rollingDeployment, isHealthIgnored: true }]) {
      for (const gate of ["ready", "rolled-out"]) {
        expect(formatGateResult(gate, target, { edgeOverrides: { origin } }) !== "open").toBe(
          holds,
        );
      }
    }
  },
);

test.each([
  ["annotation:argocd.argoproj.io/sync-wave", false],
  ["structure:ConfigMap, hook:post", false],
  ["annotation:argocd.argoproj.io/sync-wave, annotation:lockstep.dev/after", true],
])("an unready object with SkipHealthCheck holds an edge of %s: %s", (origin, holds) => {
  const target = { ...rollingDeployment, skipsHealthCheck: true };
  const result = formatGateResult("rolled-out", target, { edgeOverrides: { origin } });
  expect(result !== "open").toBe(holds);
});
