import { describe, expect, test } from "vitest";
import { type JsonObject, objectAt } from "../../../../../src/core/model/object/json.ts";
import type { RolloutStatus } from "../../../../../src/core/rollout/rollout-status.ts";
import { readVersions } from "../../../../../src/core/rollout/versions/running.ts";
import { yaml } from "../../../../support/plan/graph-builders.ts";
import {
  elasticRollout,
  liveObject,
  podTemplateAt,
  rolloutStatusOf,
  workload,
} from "../../../../support/rollout/builders.ts";

/** Formats the versions. `running` has those of the pods or the status, and `all` adds the spec's. */
function formatVersions(rollout: RolloutStatus, trust: "status" | "pods" = "status"): string {
  const versions = readVersions(rollout, { paths: new Map(), trust });
  return [
    `declared ${versions.declared ?? "none"}`,
    `running ${versions.running.join(",") || "none"}`,
    `all ${versions.all.join(",") || "none"}`,
    ...(versions.unknown.length === 0 ? [] : [`unknown ${versions.unknown.join(",")}`]),
    ...(versions.statusBehindPods ? ["status behind pods"] : []),
    ...(versions.isScaledDown ? ["nothing runs"] : []),
  ].join("; ");
}

const OLD = { version: "8.19.2", revision: "old" } as const;
const NEW = { version: "9.1.0" } as const;

/** The same rollout status with one pod changed. */
function withPod(rollout: RolloutStatus, index: number, change: JsonObject): RolloutStatus {
  const pods = rollout.pods.map((pod, position) => {
    if (position !== index) return pod;
    return {
      ...pod,
      ...change,
      metadata: { ...objectAt(pod, "metadata"), ...objectAt(change, "metadata") },
    };
  });
  return { ...rollout, pods };
}

describe("a workload's versions are those of all its live pods", () => {
  test.each([
    ["all pods of one version", [NEW, NEW], "running 9.1.0; all 9.1.0"],
    ["a surge pod", [OLD, OLD, NEW], "running 8.19.2,9.1.0; all 8.19.2,9.1.0"],
    [
      "an old pod that terminates counts",
      [{ ...OLD, isTerminating: true }, NEW],
      "running 8.19.2,9.1.0; all 8.19.2,9.1.0",
    ],
    [
      "an old pod that ended does not count",
      [{ ...OLD, status: "{phase: Failed}" }, { ...OLD, status: "{phase: Succeeded}" }, NEW],
      "running 9.1.0; all 9.1.0",
    ],
    ["the live spec counts without pods", [], "running none; all 9.1.0"],
    [
      "a downgraded spec whose pods are not replaced yet",
      [{ version: "9.2.0" }],
      "running 9.2.0; all 9.1.0,9.2.0",
    ],
  ])("%s", (_name, pods, expected) => {
    const kinds = ["Deployment", "StatefulSet", "DaemonSet"] as const;
    const versions = kinds.map((kind) => formatVersions(workload(kind, "9.1.0", { pods })));
    expect(new Set(versions)).toEqual(new Set([`declared 9.1.0; ${expected}`]));
  });

  const midRollout = workload("Deployment", "9.1.0", { pods: [OLD, NEW] });
  const bothVersions = "declared 9.1.0; running 8.19.2,9.1.0; all 8.19.2,9.1.0";
  const newOnly = "declared 9.1.0; running 9.1.0; all 9.1.0";
  // Columns: title, a change to the old pod, and the expected versions.
  test.each([
    ["a pod that the selector does not match", { metadata: { labels: {} } }, newOnly],
    ["a pod without an owner", { metadata: { ownerReferences: [] } }, newOnly],
    ["a pod of a DaemonSet with the same labels", ownedBy("DaemonSet", "x"), newOnly],
    ["a pod of another Deployment's ReplicaSet", ownedBy("ReplicaSet", "other"), newOnly],
    [
      "a pod whose ReplicaSet is deleted is matched by name",
      ownedBy("ReplicaSet", "x-gone"),
      bothVersions,
    ],
  ])("%s", (_name, change, expected) => {
    const otherReplicaSet = {
      ...liveObject("ReplicaSet.apps/shop/other"),
      metadata: { name: "other", uid: "uid-other", ...ownerReferences("Deployment", "y") },
    };
    const rollout = { ...midRollout, replicaSets: [...midRollout.replicaSets, otherReplicaSet] };
    expect(formatVersions(withPod(rollout, 0, change))).toBe(expected);
  });
});

function ownedBy(kind: string, name: string): JsonObject {
  return { metadata: ownerReferences(kind, name) };
}

function ownerReferences(kind: string, name: string): JsonObject {
  return { ownerReferences: [{ kind, name, uid: `uid-${name}`, controller: true }] };
}

describe("a CronJob's pods count for version skew, but not as running versions", () => {
  const object = {
    ...liveObject(
      "CronJob.batch/shop/x",
      `{status: {active: [{kind: Job, name: by-hand, uid: uid-by-hand}]}}`,
    ),
    spec: { jobTemplate: { spec: { template: podTemplateAt("9.1.0") } } },
  };
  const [pod = {}] = workload("StatefulSet", "8.19.2", { pods: [OLD] }).pods;

  // Columns: title, the name of the Job that owns an 8.19.2 pod, and the expected `all` versions.
  test.each([
    ["a Job that its status names", "by-hand", "8.19.2,9.1.0"],
    ["a Job that its status does not name yet", "x-29412345", "8.19.2,9.1.0"],
    ["a Job of another CronJob", "x-y-29412345", "9.1.0"],
    ["an unrelated Job with a similar name", "x-2", "9.1.0"],
  ])("%s", (_name, job, all) => {
    const metadata = { ...objectAt(pod, "metadata"), ...ownerReferences("Job", job) };
    const jobPod = { ...pod, metadata };
    expect(formatVersions(rolloutStatusOf(object, { pods: [jobPod] }))).toBe(
      `declared 9.1.0; running none; all ${all}`,
    );
  });
});

describe("declared and running versions are read from the same field", () => {
  const labelledTemplate = {
    ...podTemplateAt("1.0.0"),
    metadata: { labels: { app: "x", "app.kubernetes.io/version": "9.1.0" } },
  };
  const spec = { replicas: 1, selector: { matchLabels: { app: "x" } }, template: labelledTemplate };

  test("a pod without its template's version label is unknown, whatever its image", () => {
    const rollout = workload("StatefulSet", "1.0.0", { pods: [{ version: "1.0.0" }] });
    const object = { ...rollout.object, spec };
    expect(formatVersions({ ...rollout, object })).toBe(
      "declared 9.1.0; running none; all 9.1.0; unknown x-0",
    );
  });

  test("an injected sidecar's image is ignored", () => {
    const rollout = workload("StatefulSet", "9.1.0", { pods: [NEW] });
    const containers = [
      { name: "proxy", image: "proxy:1.20.0" },
      { name: "app", image: "app:9.1.0" },
    ];
    expect(formatVersions(withPod(rollout, 0, { spec: { containers } }))).toBe(
      "declared 9.1.0; running 9.1.0; all 9.1.0",
    );
  });

  test("the images in a pod's status are ignored, because tags can move", () => {
    const rollout = workload("StatefulSet", "9.1.0", { pods: [NEW] });
    const status = yaml(
      `{phase: Running, containerStatuses: [{name: app, image: "app:8.0.0", imageID: "x@sha256:a"}]}`,
    );
    expect(formatVersions(withPod(rollout, 0, { status }))).toBe(
      "declared 9.1.0; running 9.1.0; all 9.1.0",
    );
  });
});

describe("an object scaled to zero", () => {
  test.each([
    [
      "replicas 0 without pods",
      workload("Deployment", "9.1.0", { pods: [], spec: "{replicas: 0}" }),
      "declared 9.1.0; running none; all 9.1.0; nothing runs",
    ],
    [
      "replicas 0 and a pod that still terminates",
      workload("Deployment", "9.1.0", {
        pods: [{ ...OLD, isTerminating: true }],
        spec: "{replicas: 0}",
      }),
      "declared 9.1.0; running 8.19.2; all 8.19.2,9.1.0",
    ],
    [
      "count 0 of an Elastic kind, old status.version",
      kibanaWithCount(0, "{observedGeneration: 2}"),
      "declared 9.1.0; running none; all 9.1.0; nothing runs",
    ],
    [
      "count 0 that its operator has not observed",
      kibanaWithCount(0, "{observedGeneration: 1}"),
      "declared 9.1.0; running 8.19.2; all 8.19.2,9.1.0",
    ],
    [
      "count 0 while nodes are still available",
      kibanaWithCount(0, "{observedGeneration: 2, availableNodes: 1}"),
      "declared 9.1.0; running 8.19.2; all 8.19.2,9.1.0",
    ],
  ])("%s", (_name, rollout, expected) => {
    expect(formatVersions(rollout)).toBe(expected);
  });
});

function kibanaWithCount(count: number, statusYaml: string): RolloutStatus {
  const rollout = elasticRollout("Kibana.kibana.k8s.elastic.co/n/kb", "9.1.0", {
    version: "8.19.2",
    otherFields: statusYaml,
  });
  return { ...rollout, object: { ...rollout.object, spec: { version: "9.1.0", count } } };
}

describe("kinds that report their version in their status", () => {
  const es = "Elasticsearch.elasticsearch.k8s.elastic.co/n/es";
  test.each([
    [
      "status.version",
      elasticRollout(es, "9.1.0", { version: "8.19.2" }),
      "running 8.19.2; all 8.19.2,9.1.0",
    ],
    ["no status.version", elasticRollout(es, "9.1.0"), "running none; all 9.1.0; unknown status"],
  ])("%s", (_name, rollout, expected) => {
    expect(formatVersions(rollout)).toBe(`declared 9.1.0; ${expected}`);
  });

  test("a kind that declares no version need not report one", () => {
    expect(formatVersions(rolloutStatusOf(liveObject("ConfigMap/n/x")))).toBe(
      "declared none; running none; all none",
    );
  });

  const pod = {
    ...podTemplateAt("9.1.0"),
    metadata: { name: "es-0", labels: { "elasticsearch.k8s.elastic.co/cluster-name": "es" } },
  };
  test.each([
    ["status", "running 8.19.2; all 8.19.2,9.1.0; status behind pods"],
    ["pods", "running 9.1.0; all 9.1.0; status behind pods"],
  ] as const)(
    "a status.version that lags behind the visible pods, when trusting the %s",
    (trust, expected) => {
      const unrelated = { ...podTemplateAt("1.0.0"), metadata: { name: "unrelated", labels: {} } };
      const rollout = {
        ...elasticRollout(es, "9.1.0", { version: "8.19.2" }),
        pods: [pod, unrelated],
      };
      expect(formatVersions(rollout, trust)).toBe(`declared 9.1.0; ${expected}`);
    },
  );
});
