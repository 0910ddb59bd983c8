import { expect, test } from "vitest";
import { decide } from "../../../../support/plan/decide.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { appliedAt, NEW, OLD, snapshotOf } from "../../../../support/plan/snapshot-builder.ts";

const template =
  "{replicas: 0, selector: {matchLabels: {app: hook}}, template: {metadata: {labels: {app: hook}}}}";
const orphan = manifest("ReplicaSet.apps/shop/old", { spec: template });
const budget = manifest("PodDisruptionBudget.policy/shop/hook", {
  spec: "{selector: {matchLabels: {app: hook}}}",
});
const service = manifest("Service/shop/hook", { spec: "{selector: {app: hook}}" });
const webhook = manifest("ValidatingWebhookConfiguration.admissionregistration.k8s.io/policy", {
  extraFields: "{webhooks: [{clientConfig: {service: {name: hook, namespace: shop}}}]}",
});

test.each([
  ["a PodDisruptionBudget", [budget]],
  ["a webhook", [service, webhook]],
])("an orphan is pruned although %s in Git selects its pods", (_name, git) => {
  const live = [...git.map((each) => appliedAt(each, NEW)), appliedAt(orphan, OLD)];
  const { plan } = decide(snapshotOf({ git, before: [...git, orphan], live }));
  expect(plan.orphans.map(({ action, reason }) => ({ action, reason }))).toEqual([
    { action: "prune", reason: "removed from Git" },
  ]);
});
