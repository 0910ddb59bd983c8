import { expect, test } from "vitest";
import { parseBackup } from "../../../../src/agent/operations/restore/backup.ts";
import { planRestore } from "../../../../src/agent/operations/restore/plan.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { idOf } from "../../../../src/core/model/object/live-object.ts";
import { objectKey } from "../../../../src/core/model/object/object-id.ts";

const KEY = "PersistentVolumeClaim/shop/data-db-0";

function claim(uid: string, spec: JsonObject): JsonObject {
  const metadata = { name: "data-db-0", namespace: "shop", uid };
  return { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata, spec };
}

function volume(persistentVolumeReclaimPolicy: string, name = "data-db-0"): JsonObject {
  const spec = { persistentVolumeReclaimPolicy, claimRef: { namespace: "shop", name } };
  return { apiVersion: "v1", kind: "PersistentVolume", metadata: { name: "disk" }, spec };
}

const SAVED = claim("1", { volumeName: "disk" });
const DATABASE = {
  apiVersion: "apps/v1",
  kind: "StatefulSet",
  metadata: { name: "db", namespace: "shop" },
  spec: { volumeClaimTemplates: [{ metadata: { name: "data" } }] },
};

async function findRefused(backup: JsonObject[], live: JsonObject[], accepted: string[] = []) {
  const cluster = {
    async read({ id }) {
      const object = live.find((each) => objectKey(idOf(each)) === objectKey(id));
      return object ? { kind: "present", object } : { kind: "absent" };
    },
  };
  const { problems } = await planRestore(cluster, backup, { accepted, agentNamespace: "agents" });
  return problems.map(({ where }) => where);
}

test.each([
  ["has a retained volume", [SAVED], [volume("Retain")]],
  ["is from a snapshot", [SAVED], [claim("2", { dataSource: { name: "monday" } })]],
  ["never had a volume", [claim("1", {})], []],
])("a claim is restored if it %s", async (_, backup, live) => {
  expect(await findRefused([DATABASE, ...backup], live)).toEqual([]);
});

test.each([
  ["has lost its volume", [SAVED], []],
  ["has a volume that is about to be deleted", [SAVED], [volume("Delete")]],
  ["has a volume that another claim took", [SAVED], [volume("Retain", "other")]],
  ["is not in the backup", [], []],
])("a claim must be accepted if it %s", async (_, backup, live) => {
  expect(await findRefused([DATABASE, ...backup], live)).toEqual([KEY]);
  expect(await findRefused([DATABASE, ...backup], live, [KEY])).toEqual([]);
});

test.each([
  ["postgresql.cnpg.io/v1", "Cluster", 1],
  ["bitnami.com/v1alpha1", "SealedSecret", 0],
])(
  "a Secret is restored only if its owner would make another: %s %s",
  (apiVersion, kind, count) => {
    const metadata = { name: "db", namespace: "shop", ownerReferences: [{ apiVersion, kind }] };
    const text = JSON.stringify({ items: [{ apiVersion: "v1", kind: "Secret", metadata }] });
    expect(parseBackup(text, "shop.json").value).toHaveLength(count);
  },
);
