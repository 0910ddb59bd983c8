import { expect, test } from "vitest";
import type { StackRules } from "../../../../../src/core/plan/model/snapshot.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import { appliedAt, rulesOf, snapshotOf } from "../../../../support/plan/snapshot-builder.ts";

const ELASTICSEARCH = "Elasticsearch.elasticsearch.k8s.elastic.co/shop/logs";
const CRD = "CustomResourceDefinition.apiextensions.k8s.io";

function allowPruningOf(kind: string): Partial<StackRules> {
  return { prune: { ...rulesOf().prune, unprotected: new Set([kind]) } };
}

// Columns: id, spec, stack rules, and whether data loss is reported. It is not reported for an
// orphan that is kept, such as a claim whose kind may not be pruned.
test.each<[string, string, Partial<StackRules>, boolean]>([
  [ELASTICSEARCH, "{}", {}, true],
  [ELASTICSEARCH, "{volumeClaimDeletePolicy: DeleteOnScaledownOnly}", {}, false],
  [ELASTICSEARCH, "{}", { prune: { ...rulesOf().prune, isEnabled: false } }, false],
  ["Cluster.postgresql.cnpg.io/shop/db", "{}", {}, true],
  ["Store.example.org/shop/a", "{}", {}, false],
  [
    "Store.example.org/shop/a",
    "{}",
    { neverRecreate: [{ kind: "Store.example.org", reason: "it has files" }] },
    true,
  ],
  ["PersistentVolumeClaim/shop/a", "{}", {}, false],
  ["PersistentVolumeClaim/shop/a", "{}", allowPruningOf("PersistentVolumeClaim"), true],
  ["PersistentVolume/a", "{}", allowPruningOf("PersistentVolume"), true],
  ["Namespace/old", "{}", allowPruningOf("Namespace"), true],
  [`${CRD}/boats.sea.example`, "{}", allowPruningOf(CRD), true],
])("whether pruning %s %s is reported as data loss (row %#)", (id, spec, rules, isLoss) => {
  const [kept, removed] = [manifest("ConfigMap/shop/stays"), manifest(id, { spec })];
  const before = [kept, removed];
  const live = before.map((each) => appliedAt(each));
  const { orphans } = planWithQueryResults(snapshotOf({ git: [kept], before, live, rules })).plan;
  expect(orphans.map(({ dataLoss }) => dataLoss !== undefined)).toEqual([isLoss]);
});
