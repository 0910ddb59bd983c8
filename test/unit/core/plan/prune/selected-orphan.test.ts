import { expect, test } from "vitest";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  NEW_COMMIT,
  OLD_COMMIT,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

const replicaSetSpec =
  "{replicas: 0, selector: {matchLabels: {app: hook}}, template: {metadata: {labels: {app: hook}}}}";
const orphan = manifest("ReplicaSet.apps/shop/old", { spec: replicaSetSpec });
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
  const live = [...git.map((each) => appliedAt(each, NEW_COMMIT)), appliedAt(orphan, OLD_COMMIT)];
  const { plan } = planWithQueryResults({
    ...snapshotOf({ git, before: [...git, orphan], live }),
    confirmedPrune: NEW_COMMIT,
  });
  expect(plan.orphans.map(({ action, reason }) => ({ action, reason }))).toEqual([
    { action: "prune", reason: "removed from Git" },
  ]);
});
