import { expect, test } from "vitest";
import type { StackRules } from "../../../../../src/core/plan/model/snapshot.ts";
import { decide } from "../../../../support/plan/decide.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { appliedAt, rulesOf, snapshotOf } from "../../../../support/plan/snapshot-builder.ts";

const ELASTICSEARCH = "Elasticsearch.elasticsearch.k8s.elastic.co/shop/logs";
const CRD = "CustomResourceDefinition.apiextensions.k8s.io";

function allowing(kind: string): Partial<StackRules> {
  return { prune: { ...rulesOf().prune, unprotected: new Set([kind]) } };
}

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
  ["PersistentVolumeClaim/shop/a", "{}", allowing("PersistentVolumeClaim"), true],
  ["PersistentVolume/a", "{}", allowing("PersistentVolume"), true],
  ["Namespace/old", "{}", allowing("Namespace"), true],
  [`${CRD}/boats.sea.example`, "{}", allowing(CRD), true],
])("whether pruning %s %s is reported as data loss (row %#)", (id, spec, rules, isLoss) => {
  const [stays, removed] = [manifest("ConfigMap/shop/stays"), manifest(id, { spec })];
  const before = [stays, removed];
  const live = before.map((each) => appliedAt(each));
  const { orphans } = decide(snapshotOf({ git: [stays], before, live, rules })).plan;
  expect(orphans.map(({ dataLoss }) => dataLoss !== undefined)).toEqual([isLoss]);
});
