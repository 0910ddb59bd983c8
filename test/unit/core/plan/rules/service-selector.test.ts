import { expect, test } from "vitest";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import type { ListedPods } from "../../../../../src/core/plan/model/snapshot.ts";
import { withStatus } from "../../../../support/agent/server-side-apply.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { billingStack } from "../../../../support/plan/other-stack-builder.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import { appliedAt, snapshotOf } from "../../../../support/plan/snapshot-builder.ts";

type Options = Parameters<typeof manifest>[1];

function service(app: string, spec = "", options: Options = {}): Manifest {
  return manifest("Service/shop/web", { ...options, spec: `{selector: {app: ${app}}, ${spec}}` });
}

function workload(name: string, app = name, options: Options = {}, kind = "Deployment"): Manifest {
  const spec = `{selector: {matchLabels: {app: ${app}}}, template: {metadata: {labels: {app: ${app}}}}, ${options.spec ?? ""}}`;
  return manifest(`${kind}.apps/shop/${name}`, { ...options, spec });
}

function pod(app: string, status = "True", metadata = {}): JsonObject {
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: app, namespace: "shop", labels: { app }, ...metadata },
    status: { conditions: [{ type: "Ready", status }] },
  };
}

const [BLUE, GREEN] = [workload("blue"), workload("green")];
const DATABASE = workload("db", "green", {}, "StatefulSet");
const AFTER_SERVICE = { after: "Service/web" };
const PEERS = service("green", "clusterIP: None, publishNotReadyAddresses: true");
const STARTING = [pod("blue"), pod("green", "False")];
/** Fits both a Deployment and a Pod. */
const READY = {
  phase: "Running",
  conditions: [{ type: "Ready", status: "True" }],
  observedGeneration: 1,
  replicas: 1,
  updatedReplicas: 1,
  readyReplicas: 1,
  availableReplicas: 1,
};

/** By default, a commit replaces the serving workload `blue` with `green`. */
interface Case {
  readonly wanted?: Manifest;
  readonly git?: readonly Manifest[];
  readonly applied?: readonly Manifest[];
  readonly elsewhere?: readonly Manifest[];
  readonly pods?: ListedPods;
}

function plan({
  wanted = service("green"),
  git = [GREEN],
  applied = [BLUE],
  elsewhere = [],
  pods = [pod("blue")],
}: Case) {
  const before = [service("blue"), ...applied];
  const live = before.map((each) => withStatus(appliedAt(each), READY));
  const otherStacks = elsewhere.length === 0 ? [] : [billingStack({ manifests: elsewhere })];
  const { objects, orphans } = planWithQueryResults(
    snapshotOf({ git: [...git, wanted], before, live, otherStacks }),
    { pods },
  ).plan;
  return { orphans, service: objects.find(({ ref }) => ref.id.name === "web") };
}

function podService(name: string): Manifest {
  return service(`green, statefulset.kubernetes.io/pod-name: ${name}`);
}

test.each<[string, Case]>([
  ["a renamed workload", {}],
  ["a workload whose own selector changes", { git: [workload("blue", "green")] }],
  [
    "such a workload even if that comes after it",
    { git: [workload("blue", "green", AFTER_SERVICE)] },
  ],
  ["an applied workload that is not ready", { applied: [BLUE, GREEN], pods: STARTING }],
  [
    "more than a terminating pod",
    { pods: [pod("blue"), pod("green", "True", { deletionTimestamp: "2026-01-01T00:00:00Z" })] },
  ],
  ["the first pod behind a headless Service", { wanted: PEERS, git: [DATABASE] }],
  ["one pod of a StatefulSet", { wanted: podService("db-0"), git: [DATABASE] }],
  ["the starting pods of another stack", { git: [], elsewhere: [GREEN], pods: STARTING }],
])("a new selector waits for %s", (_, input) => {
  expect(plan(input).service).toMatchObject({
    step: undefined,
    blockers: [{ reason: "NoReadyPods" }],
  });
});

test("a new selector waits while the pods cannot be listed", () => {
  expect(plan({ pods: "unreadable" }).service?.blockers).toMatchObject([{ reason: "Unreadable" }]);
});

test.each<[string, Case]>([
  ["one new pod is ready", { pods: [pod("blue"), pod("green")] }],
  ["no old pod is ready", { pods: [pod("blue", "False")] }],
  ["its selector stays", { wanted: service("blue", "type: NodePort"), pods: "unreadable" }],
  ["no workload in Git matches", { git: [BLUE] }],
  ["the workload has no replicas", { git: [workload("green", "green", { spec: "replicas: 0" })] }],
  ["the StatefulSet has no such pod", { wanted: podService("db-1"), git: [DATABASE] }],
  ["the workload waits for it", { git: [workload("green", "green", AFTER_SERVICE)] }],
  [
    "the workload is in a later wave",
    { git: [workload("green", "green", { annotations: { "argocd.argoproj.io/sync-wave": "1" } })] },
  ],
  [
    "a recreate waits for it",
    {
      git: [
        workload("blue", "green", {
          ...AFTER_SERVICE,
          annotations: { "lockstep.dev/recreate": "allowed" },
        }),
      ],
    },
  ],
  ["a new pod needs its DNS record", { wanted: PEERS, git: [DATABASE], pods: STARTING }],
  [
    "its gate is exists",
    { wanted: service("green", "", { after: "Deployment.apps/green@exists" }) },
  ],
  ["another stack may be waiting for it", { git: [], elsewhere: [GREEN] }],
  ["listing pods is forbidden", { pods: "forbidden" }],
])("a Service is applied if %s", (_, input) => {
  expect(plan(input).service?.action).toBe("apply");
});

test("the old workload is not pruned while the live selector needs it", () => {
  const wanted = service("green", "", { after: "ConfigMap/missing" });
  const green = manifest("Pod/shop/green", { labels: { app: "green" } });
  expect(plan({ wanted, git: [green], applied: [BLUE, green] }).orphans).toMatchObject([
    { action: "hold", reason: expect.stringContaining("Service/shop/web") },
  ]);
});
