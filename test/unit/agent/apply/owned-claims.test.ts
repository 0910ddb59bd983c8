import { expect, test } from "vitest";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { idOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import { objectKey } from "../../../../src/core/model/object/object-id.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";

const STAYS = { "stays.yaml": configMapText("stays", "1") };

function objectOf(apiVersion: string, kind: string, name: string, spec: JsonObject = {}) {
  return { apiVersion, kind, metadata: { name, namespace: "shop", uid: name }, spec };
}

function statefulSet(whenDeleted: string): JsonObject {
  const volumeClaimTemplates = [{ metadata: { name: "data" } }];
  const spec = { volumeClaimTemplates, persistentVolumeClaimRetentionPolicy: { whenDeleted } };
  return objectOf("apps/v1", "StatefulSet", "db", spec);
}

function owned(object: JsonObject, ...owners: readonly JsonObject[]): JsonObject {
  const ownerReferences = owners.map((each) => {
    const { apiVersion = "", kind = "" } = each;
    return { apiVersion, kind, name: idOf(each).name, uid: uidOf(each) };
  });
  return { ...object, metadata: { ...objectAt(object, "metadata"), ownerReferences } };
}

const CLAIM = objectOf("v1", "PersistentVolumeClaim", "data-db-0");
const CUSTOM = objectOf("example.com/v1", "Store", "store");
const ZALANDO = objectOf("acid.zalan.do/v1", "postgresql", "db");
const SERVICE = objectOf("v1", "Service", "db");
const INNER = objectOf("apps/v1", "StatefulSet", "inner");
const POD = objectOf("v1", "Pod", "data");

interface Case {
  readonly removed: JsonObject;
  /** The objects that controllers have created, given the live object that Git removes. */
  readonly others?: (live: JsonObject) => readonly JsonObject[];
  readonly listError?: "forbidden" | "unreachable";
}

async function removeFromGit({ removed, others = () => [], listError }: Case) {
  // Without a limit, the removal of the last workload asks nothing.
  const stack = openFakeStack({ config: ["prune: { limit: { percent: 100 } }"] });
  const { clock, cluster, reconciler, source } = stack;
  const key = objectKey(idOf(removed));
  const manifest = { ...removed, metadata: { name: key.split("/").at(-1) } };
  source.commit({ ...STAYS, "removed.yaml": JSON.stringify(manifest) });
  runFakeStack(stack);
  await clock.advance(2_000);
  for (const each of others(cluster.objects.get(key) ?? {})) cluster.put(each);
  cluster.onRequest = (line) => {
    if (listError && line === "list PersistentVolumeClaim") throw new ClusterError(listError, "");
  };
  async function push(message?: string): Promise<void> {
    source.commit(STAYS, message);
    await reconciler.source.fetch();
    reconciler.queue.requestPass();
    await clock.advance(2_000);
  }
  await push();
  return { push, exists: () => cluster.objects.has(key), status: () => reconciler.status };
}

test.each<[string, Case]>([
  ["owns one", { removed: statefulSet("Delete"), others: (live) => [owned(CLAIM, live)] }],
  ["is about to own one", { removed: statefulSet("Delete"), others: () => [CLAIM] }],
  ["is of an unusual kind", { removed: SERVICE, others: (live) => [owned(CLAIM, live)] }],
  [
    "owns one indirectly",
    { removed: CUSTOM, others: (live) => [owned(INNER, live), owned(CLAIM, INNER)] },
  ],
  ["has an operator that deletes one", { removed: ZALANDO, others: () => [CLAIM] }],
  ["may own one that cannot be listed", { removed: statefulSet("Delete"), listError: "forbidden" }],
])("a prune needs confirmation if a claim goes with an orphan that %s", async (_, each) => {
  const { exists, push, status } = await removeFromGit(each);
  expect([exists(), status().inSync]).toEqual([true, false]);
  expect(status().orphans).toMatchObject([
    {
      confirm: status().revision,
      reason: expect.stringMatching(/claim.* deleted with it\. To confirm/),
    },
  ]);
  await push("Remove it\n\nLockstep-Confirm-Prune: shop");
  expect(exists()).toBe(false);
});

test.each<[string, Case]>([
  ["are retained", { removed: statefulSet("Retain"), others: () => [CLAIM] }],
  ["are retained and cannot be listed", { removed: statefulSet("Retain"), listError: "forbidden" }],
  ["do not exist", { removed: statefulSet("Delete") }],
  ["are ephemeral", { removed: CUSTOM, others: (live) => [owned(POD, live), owned(CLAIM, POD)] }],
  [
    "have another owner that stays",
    { removed: CUSTOM, others: (live) => [INNER, owned(CLAIM, live, INNER)] },
  ],
])("an orphan is pruned at once if its claims %s", async (_, each) => {
  expect((await removeFromGit(each)).exists()).toBe(false);
});

test.each([
  ["is not recreated if it owns a claim", true],
  ["is recreated if it owns none", false],
])("an object of any kind %s", async (_, ownsClaim) => {
  const stack = openFakeStack({ config: ["apply: { force: true }"] });
  const { clock, cluster, reconciler, source } = stack;
  const key = objectKey(idOf(CUSTOM));
  function commit(size: number): void {
    source.commit({
      "store.yaml": JSON.stringify({ ...CUSTOM, metadata: { name: "store" }, spec: { size } }),
    });
  }
  commit(1);
  runFakeStack(stack);
  await clock.advance(2_000);
  const live = cluster.objects.get(key) ?? {};
  cluster.put(ownsClaim ? owned(CLAIM, live) : CLAIM);
  cluster.onRequest = (line) => {
    const isUpdate = line === `dry-run ${key}` && cluster.objects.has(key);
    if (isUpdate) throw new ClusterError("immutable", "spec.size is immutable");
  };
  commit(2);
  await reconciler.source.fetch();
  reconciler.queue.requestPass();
  await clock.advance(5_000);
  expect(cluster.writes().includes(`delete ${key}`)).toBe(!ownsClaim);
  expect(JSON.stringify(reconciler.status).includes("data-db-0 would be deleted")).toBe(ownsClaim);
});

test("a prune waits while the list of claims fails", async () => {
  const { status } = await removeFromGit({ removed: SERVICE, listError: "unreachable" });
  expect(status().orphans).toMatchObject([
    { action: "hold", reason: expect.stringContaining("cannot be listed") },
  ]);
});
