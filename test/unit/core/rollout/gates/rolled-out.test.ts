import { describe, expect, test } from "vitest";
import type { EdgeEndpoint } from "../../../../../src/core/rollout/edge-endpoint.ts";
import { assessRolledOut } from "../../../../../src/core/rollout/gates/rolled-out.ts";
import type { RolloutStatus } from "../../../../../src/core/rollout/rollout-status.ts";
import {
  absentEndpoint,
  briefVerdict,
  elasticRollout,
  endpointOf,
  liveObject,
  podTemplateAt,
  rolloutStatusOf,
  workload,
} from "../../../../support/rollout/builders.ts";

const ES = "Elasticsearch.elasticsearch.k8s.elastic.co/n/es";

function formatRolledOut(endpoint: EdgeEndpoint, trust: "status" | "pods" = "status"): string {
  return briefVerdict(assessRolledOut(endpoint, { paths: new Map(), trust }));
}

/** An Elasticsearch at generation 2, with 9.1.0 in its spec and `version` in its status. */
function esReporting(version: string | undefined, statusYaml?: string): RolloutStatus {
  return elasticRollout(ES, "9.1.0", {
    version,
    ...(statusYaml === undefined ? {} : { otherFields: statusYaml }),
  });
}

describe("assessRolledOut by the target's state", () => {
  const rolledOutEs = esReporting("9.1.0");
  test.each<[string, EdgeEndpoint, string]>([
    ["applied and rolled out", endpointOf(rolledOutEs), "ok"],
    [
      "an unmanaged target is assessed by its status",
      endpointOf(rolledOutEs, { desired: undefined }),
      "ok",
    ],
    [
      "neither in the cluster nor in Git",
      absentEndpoint(ES),
      "TargetNotFound: it is neither in the cluster nor in Git",
    ],
    [
      "in Git, but not in the cluster yet",
      absentEndpoint(ES, { desired: rolledOutEs.object, change: "pending" }),
      "TargetNotApplied: it has not been created yet",
    ],
    [
      "created by this pass",
      absentEndpoint(ES, { desired: rolledOutEs.object, change: "sent" }),
      "RollingOut: it has yet to roll out",
    ],
    [
      "unreadable",
      absentEndpoint(ES, { observation: "unreadable" }),
      "Unreadable: it could not be read",
    ],
    [
      "a kind that is not served",
      absentEndpoint(ES, { observation: "not-served" }),
      "NotServed: the cluster does not serve this kind yet",
    ],
    [
      "its own change pending",
      endpointOf(rolledOutEs, { change: "pending" }),
      "TargetNotApplied: its own change is not applied yet",
    ],
    [
      "its own change applied by this pass",
      endpointOf(rolledOutEs, { change: "sent" }),
      "RollingOut: it has yet to roll out",
    ],
    [
      "drifted",
      endpointOf(rolledOutEs, { isDrifted: true }),
      "TargetNotApplied: its live spec differs from what was applied",
    ],
    [
      "terminating",
      endpointOf(rolloutStatusOf(liveObject(ES, "{metadata: {deletionTimestamp: t}}"))),
      "TargetTerminating: it is being deleted",
    ],
    [
      "recreated, with no status yet",
      endpointOf(esReporting(undefined, "{}"), { isRecreated: true }),
      "NotObserved: generation 2 of the Elasticsearch, observed none (recreated since it was applied)",
    ],
    ["recreated, and it has reported since", endpointOf(rolledOutEs, { isRecreated: true }), "ok"],
  ])("%s", (_name, endpoint, expected) => {
    expect(formatRolledOut(endpoint)).toBe(expected);
  });
});

describe("assessRolledOut by versions", () => {
  test.each<[string, RolloutStatus, string]>([
    [
      "the generation is observed and health is green, but the old version runs",
      esReporting("8.19.2"),
      "VersionBehind: 8.19.2",
    ],
    [
      "the new version runs, but observedGeneration is old",
      esReporting("9.1.0", "{observedGeneration: 1, health: green}"),
      "NotObserved: generation 2 of the Elasticsearch, observed 1",
    ],
    [
      "the new version runs, but observedGeneration is missing",
      esReporting("9.1.0", "{health: green}"),
      "NotObserved: generation 2 of the Elasticsearch, observed none",
    ],
    [
      "a downgraded spec while the higher version still runs",
      esReporting("9.2.0"),
      "VersionAhead: 9.2.0",
    ],
    ["no version", esReporting(undefined), "VersionUnknown: status reports no version"],
    ["not a version", esReporting("unknown"), "VersionUnknown: unknown is not a valid version"],
    ["the same version in another format", esReporting("v9.1"), "ok"],
    [
      "red health",
      esReporting("9.1.0", "{observedGeneration: 2, health: red}"),
      "NotReady: health red",
    ],
    [
      "scaled to zero (spec.count), with an outdated status",
      {
        ...esReporting("8.0.0"),
        object: { ...esReporting("8.0.0").object, spec: { version: "9.1.0", count: 0 } },
      },
      "ok",
    ],
    [
      "no declared version: ready is enough",
      rolloutStatusOf(
        liveObject(
          "Thing.example.com/n/x",
          `{status: {conditions: [{type: Ready, status: "True"}]}}`,
        ),
      ),
      "ok",
    ],
    ["equal tags", workload("Deployment", "latest", { pods: threePods("latest") }), "ok"],
    ["equal digests", esWithVersions("sha256:aa", "sha256:aa"), "ok"],
    [
      "different digests count as an unfinished rollout",
      esWithVersions("sha256:aa", "sha256:bb"),
      "RollingOut: it runs sha256:bb",
    ],
    [
      "another build of the same version",
      esWithVersions("1.30.1+k3s2", "1.30.1+k3s1"),
      "RollingOut: it runs 1.30.1+k3s1",
    ],
    [
      "a build suffix in the running version is ignored if the spec has none",
      esWithVersions("1.30.1", "1.30.1+k3s1"),
      "ok",
    ],
    ["pods of a bare ReplicaSet are not replaced", bareReplicaSet(), "VersionBehind: 8.19.2"],
  ])("%s", (_name, rollout, expected) => {
    expect(formatRolledOut(endpointOf(rollout))).toBe(expected);
  });

  test("a version that is behind is reported before a pod without a version", () => {
    const rollout = workload("StatefulSet", "9.1.0", {
      pods: [{ version: "9.1.0" }, { version: "8.19.2" }, { version: "" }],
    });
    expect(formatRolledOut(endpointOf(rollout))).toBe("VersionBehind: 8.19.2");
  });

  test.each([
    ["status", "StatusBehindPods: status reports 8.19.2, but its pods run a newer version"],
    ["pods", "ok"],
  ] as const)(
    "a status.version that lags behind the pods (cloud-on-k8s#8838), when trusting the %s",
    (trust, expected) => {
      const metadata = {
        name: "es-0",
        labels: { "elasticsearch.k8s.elastic.co/cluster-name": "es" },
      };
      const rollout = { ...esReporting("8.19.2"), pods: [{ ...podTemplateAt("9.1.0"), metadata }] };
      expect(formatRolledOut(endpointOf(rollout), trust)).toBe(expected);
    },
  );
});

function threePods(version: string): { readonly version: string }[] {
  return [{ version }, { version }, { version }];
}

function esWithVersions(declared: string, running: string): RolloutStatus {
  return elasticRollout(ES, declared, { version: running });
}

function bareReplicaSet(): RolloutStatus {
  const rollout = workload("DaemonSet", "9.1.0", { pods: threePods("8.19.2") });
  const status = {
    observedGeneration: 2,
    replicas: 3,
    fullyLabeledReplicas: 3,
    readyReplicas: 3,
    availableReplicas: 3,
  };
  const pods = rollout.pods.map((pod) => ({
    ...pod,
    metadata: {
      name: "p",
      labels: { app: "x" },
      ownerReferences: [{ kind: "ReplicaSet", uid: "uid-x", controller: true }],
    },
  }));
  return { ...rollout, pods, object: { ...rollout.object, kind: "ReplicaSet", status } };
}
