import { expect, test } from "vitest";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import { appliedAt, snapshotOf } from "../../../../support/plan/snapshot-builder.ts";

const kept = manifest("ConfigMap/shop/kept");
const orphan = manifest("ConfigMap/shop/gone");

test.each([
  ["argocd.argoproj.io/sync-wave", "soon"],
  ["config.kubernetes.io/depends-on", ""],
  ["kapp.k14s.io/change-rule", "upsert sometime"],
  ["lockstep.dev/after", "nothing"],
])("an invalid %s, set on an orphan by another client, does not hold its prune", (key, value) => {
  const metadataPatch = { annotations: { [key]: value } };
  const live = [
    appliedAt(kept),
    editObject(appliedAt(orphan), "kubectl", { metadata: metadataPatch }),
  ];
  const { plan } = planWithQueryResults(snapshotOf({ git: [kept], before: [kept, orphan], live }));
  expect(plan.orphans.map(({ action, reason }) => `${action}: ${reason}`)).toEqual([
    "prune: removed from Git",
  ]);
});
