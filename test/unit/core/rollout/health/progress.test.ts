import { describe, expect, test } from "vitest";
import { fingerprintProgress } from "../../../../../src/core/rollout/health/progress.ts";
import type { RolloutStatus } from "../../../../../src/core/rollout/rollout-status.ts";
import { elasticRollout, type PodOptions, workload } from "../../../../support/rollout/builders.ts";

const OLD: PodOptions = { version: "8.19.2", revision: "old" };
const NEW: PodOptions = { version: "9.1.0" };

function deploymentWith(pods: readonly PodOptions[], status = "{}"): RolloutStatus {
  return workload("Deployment", "9.1.0", { pods, status });
}

function kibana(statusYaml: string): RolloutStatus {
  return elasticRollout("Kibana.kibana.k8s.elastic.co/n/kb", "9.1.0", {
    version: "8.19.2",
    otherFields: statusYaml,
  });
}

function deploymentWithCondition(fields: string): RolloutStatus {
  return deploymentWith([OLD], `{conditions: [{type: Progressing, ${fields}}]}`);
}

describe("fingerprintProgress", () => {
  const midRollout = deploymentWith([OLD, NEW]);
  const afterPodRestarts = {
    ...midRollout,
    pods: midRollout.pods.map((pod) => ({
      ...pod,
      status: { phase: "Running", containerStatuses: [{ restartCount: 7 }] },
    })),
  };
  test.each<[string, RolloutStatus, RolloutStatus, "changed" | "unchanged"]>([
    [
      "a new pod replaces an old one",
      deploymentWith([OLD, OLD]),
      deploymentWith([OLD, NEW]),
      "changed",
    ],
    [
      "an old pod begins to terminate",
      deploymentWith([OLD]),
      deploymentWith([{ ...OLD, isTerminating: true }]),
      "changed",
    ],
    ["the old pod is gone", deploymentWith([OLD, NEW]), deploymentWith([NEW]), "changed"],
    [
      "one more pod is available",
      deploymentWith([NEW], "{availableReplicas: 1}"),
      deploymentWith([NEW], "{availableReplicas: 2}"),
      "changed",
    ],
    [
      "observedGeneration increases",
      kibana("{observedGeneration: 1}"),
      kibana("{observedGeneration: 2}"),
      "changed",
    ],
    ["the health changes", kibana("{health: red}"), kibana("{health: green}"), "changed"],
    [
      "a condition changes",
      deploymentWithCondition(`status: "True"`),
      deploymentWithCondition(`status: "False"`),
      "changed",
    ],
    [
      "only a condition's time and message change",
      deploymentWithCondition(`status: "True", lastUpdateTime: a, message: a`),
      deploymentWithCondition(`status: "True", lastUpdateTime: b, message: b`),
      "unchanged",
    ],
    ["only a pod's restart count changes", midRollout, afterPodRestarts, "unchanged"],
    [
      "only the count of failures changes",
      kibana("{failed: 1}"),
      kibana("{failed: 2}"),
      "unchanged",
    ],
  ])("changes only with progress: %s", (_name, ...[before, after, expected]) => {
    const options = { paths: new Map(), trust: "status" } as const;
    const isSame = fingerprintProgress(before, options) === fingerprintProgress(after, options);
    expect(isSame ? "unchanged" : "changed").toBe(expected);
  });
});
