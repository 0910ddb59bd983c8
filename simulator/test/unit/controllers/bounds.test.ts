import { expect, test } from "vitest";
import { numberAt } from "../../../../src/core/model/object/json.ts";
import {
  openControllerFixture,
  summarizeConditions,
} from "../../../../test/support/embedded/controller-fixture.ts";
import { workload } from "../../../../test/support/manifests/workload-manifests.ts";
import { PODS } from "../../../src/kinds/model/collections.ts";

test.each([
  {
    name: "below minReplicas",
    replicas: 1,
    bounds: { minReplicas: 2, maxReplicas: 4 },
    podCount: 2,
    conditions: "AbleToScale=True SucceededGetScale, ScalingActive=False FailedGetResourceMetric",
  },
  {
    name: "above maxReplicas",
    replicas: 5,
    bounds: { minReplicas: 2, maxReplicas: 4 },
    podCount: 4,
    conditions: "AbleToScale=True SucceededGetScale, ScalingActive=False FailedGetResourceMetric",
  },
  {
    name: "scaled to zero",
    replicas: 0,
    bounds: { minReplicas: 2, maxReplicas: 4 },
    podCount: 0,
    conditions: "AbleToScale=True SucceededGetScale, ScalingActive=False ScalingDisabled",
  },
])(
  "an autoscaler leaves $podCount pods for a Deployment that is $name",
  ({ replicas, bounds, podCount, conditions }) => {
    const cluster = openControllerFixture();
    const scaleTargetRef = { apiVersion: "apps/v1", kind: "Deployment", name: "web" };
    cluster.create(workload("Deployment", "web", { replicas }), {
      apiVersion: "autoscaling/v2",
      kind: "HorizontalPodAutoscaler",
      metadata: { name: "web", namespace: "shop" },
      spec: { ...bounds, scaleTargetRef },
    });
    cluster.timers.advance(6_000);
    expect(cluster.list(PODS)).toHaveLength(podCount);
    const autoscaler = cluster.get({
      apiVersion: "autoscaling/v2",
      kind: "HorizontalPodAutoscaler",
      name: "web",
    });
    expect(summarizeConditions(autoscaler)).toBe(conditions);
    expect(cluster.internalErrors).toEqual([]);
  },
);

test.each([
  {
    name: "minAvailable as a number",
    spec: { minAvailable: 2 },
    outcome: "3 of 3 healthy, 2 wanted, 1 may be evicted",
  },
  {
    name: "minAvailable as a percentage",
    spec: { minAvailable: "50%" },
    outcome: "3 of 3 healthy, 2 wanted, 1 may be evicted",
  },
  {
    name: "maxUnavailable as a number",
    spec: { maxUnavailable: 2 },
    outcome: "3 of 3 healthy, 1 wanted, 2 may be evicted",
  },
  {
    name: "maxUnavailable of zero",
    spec: { maxUnavailable: 0 },
    outcome: "3 of 3 healthy, 3 wanted, 0 may be evicted",
  },
])("a disruption budget with $name reports $outcome", ({ spec, outcome }) => {
  const cluster = openControllerFixture();
  cluster.create(workload("Deployment", "web", { replicas: 3 }), {
    apiVersion: "policy/v1",
    kind: "PodDisruptionBudget",
    metadata: { name: "web", namespace: "shop" },
    spec: { ...spec, selector: { matchLabels: { app: "web" } } },
  });
  cluster.timers.advance(5_000);
  const budget = cluster.get({ apiVersion: "policy/v1", kind: "PodDisruptionBudget", name: "web" });
  const [healthy, expected, wanted, allowed] = [
    "currentHealthy",
    "expectedPods",
    "desiredHealthy",
    "disruptionsAllowed",
  ].map((key) => numberAt(budget, "status", key));
  expect(`${healthy} of ${expected} healthy, ${wanted} wanted, ${allowed} may be evicted`).toBe(
    outcome,
  );
});
