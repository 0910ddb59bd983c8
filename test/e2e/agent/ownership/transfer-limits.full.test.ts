import { expect, test } from "vitest";
import {
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
} from "../../../../src/core/model/object/json.ts";
import { resourceVersionOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import type { ObjectAddress } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { entriesOf, entryOf } from "../../../support/ownership/managed-fields.ts";
import { suiteSize } from "../../../support/runner/soak.ts";
import { interpose } from "../../../support/stack/interpose.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

const MANAGER_COUNT = suiteSize({ sample: 100, soak: 1_000 });
const LARGE_VALUE_BYTES = 900_000;
/**
 * A long timeout, because the server is slow to update an object with a thousand field managers.
 */
const SYNC_TIMEOUT_MS = 100_000;

/** Opens a stack that has applied a ConfigMap with the keys `one` and `two`, plus `data`. */
async function openWithConfigMap(
  data: JsonObject = {},
): Promise<{ stack: TestStack; target: ObjectAddress }> {
  const stack = await openTestStack();
  const configMap = configMapManifest("a", { one: "1", two: "2", ...data });
  await stack.commit(manifestFiles(configMap));
  await stack.sync();
  return { stack, target: addressIn(stack.namespace, configMap) };
}

/** Replaces the live object's `managedFields`. */
async function writeEntries(
  target: ObjectAddress,
  change: (entries: readonly Json[]) => readonly Json[],
): Promise<JsonObject> {
  const live = await admin().get(target);
  const json = [
    {
      op: "replace",
      path: "/metadata/managedFields",
      value: change(listAt(live, "metadata", "managedFields")),
    },
    { op: "replace", path: "/metadata/resourceVersion", value: resourceVersionOf(live) },
  ];
  return admin().patch(target, { json }, { fieldManager: "forger" });
}

function entry(manager: string, fieldsV1: JsonObject, overrides: JsonObject = {}): JsonObject {
  const apply = { manager, operation: "Apply", apiVersion: "v1", fieldsType: "FieldsV1" };
  return { ...apply, time: "2026-01-01T00:00:00Z", fieldsV1, ...overrides };
}

async function dropKeyTwo(
  stack: TestStack,
  target: ObjectAddress,
  data: JsonObject = {},
): Promise<JsonObject> {
  await stack.commit(manifestFiles(configMapManifest("a", { one: "1", ...data })));
  await untilWatchDelivers(stack, target);
  // `refusals` is the status field that lists failed requests.
  expect(await stack.sync(SYNC_TIMEOUT_MS)).toMatchObject({ inSync: true, refusals: [] });
  return admin().get(target);
}

/** Unusual entries of `managedFields` that the server accepts. */
const UNUSUAL_ENTRIES: readonly {
  readonly what: string;
  readonly unusualEntry: JsonObject;
  /** The dropped field stays, because ownership through a subresource is not transferred. */
  readonly keepsField?: boolean;
}[] = [
  {
    what: "a path element of a future server version",
    unusualEntry: entry("later", { "x:what": {}, "f:data": { "f:gone": {} } }),
  },
  {
    what: "a number that JavaScript cannot represent",
    unusualEntry: entry("precise", { "f:data": { "v:9007199254740993": {} } }),
  },
  {
    what: "unsorted list keys on a map",
    unusualEntry: entry("keyed", { "f:data": { 'k:{"z":1, "a":[null,true]}': { ".": {} } } }),
  },
  { what: "an index", unusualEntry: entry("indexed", { "f:data": { "i:0": {} } }) },
  {
    what: "an empty name and a non-Latin name",
    unusualEntry: entry("", { "f:data": { "f:": {}, "f:ключ": {} } }),
  },
  {
    what: "fields that the kind does not have",
    unusualEntry: entry("lost", { "f:spec": { "f:nowhere": { "f:deep": {} } } }),
  },
  { what: "no field at all", unusualEntry: entry("empty", {}) },
  {
    what: "an unserved version",
    unusualEntry: entry(
      "old",
      { "f:data": { "f:two": {} } },
      { apiVersion: "v0", operation: "Update" },
    ),
  },
  {
    what: "an unknown subresource",
    keepsField: true,
    unusualEntry: entry("sub", { "f:data": { "f:two": {} } }, { subresource: "unheard-of" }),
  },
];

describeReal("Ownership transfer in extreme cases", () => {
  test("a dropped field with many co-owners is removed, and so is the key that each of them added", async () => {
    const { stack, target } = await openWithConfigMap();
    const names = Array.from({ length: MANAGER_COUNT }, (_, index) => `m-${index}`);
    const data = Object.fromEntries(names.map((name) => [name, "1"]));
    await admin().patch(target, { merge: { data } }, { fieldManager: "m-0" });
    await writeEntries(target, (entries) => [
      ...entries.filter((each) => isJsonObject(each) && each["manager"] !== "m-0"),
      ...names.map((name) => entry(name, { "f:data": { "f:two": {}, [`f:${name}`]: {} } })),
    ]);
    expect(entriesOf(await admin().get(target))).toHaveLength(MANAGER_COUNT + 1);

    const after = await dropKeyTwo(stack, target);

    expect([after["data"], entriesOf(after)]).toEqual([{ one: "1" }, ["lockstep Apply"]]);
  });

  test("a co-owned field is removed from an object of nearly 1 MiB", async () => {
    const big = { big: "x".repeat(LARGE_VALUE_BYTES) };
    const { stack, target } = await openWithConfigMap(big);
    const { namespace } = stack;
    const peerManifest = configMapManifest("a", { two: "2", zz: "1" }, { namespace });
    await admin().apply(peerManifest, { fieldManager: "peer", force: true });

    const after = await dropKeyTwo(stack, target, big);

    expect(Object.keys(objectAt(after, "data") ?? {}).toSorted()).toEqual(["big", "one"]);
    expect(entriesOf(after)).toEqual(["lockstep Apply"]);
  });

  test("unusual managedFields entries stay unchanged when a co-owned field is removed", async () => {
    const stack = await openTestStack();
    const rows = UNUSUAL_ENTRIES.map((row, index) => ({
      ...row,
      target: addressIn(stack.namespace, configMapManifest(`odd-${index}`, {})),
    }));
    async function commit(data: JsonObject): Promise<void> {
      await stack.commit(
        manifestFiles(...rows.map(({ target }) => configMapManifest(target.name, data))),
      );
    }
    await commit({ one: "1", two: "2" });
    await stack.sync();
    const peer = entry("peer", { "f:data": { "f:two": {} } });
    const forgedRows = await Promise.all(
      rows.map(async (row) => ({
        ...row,
        before: await writeEntries(row.target, (entries) => [...entries, peer, row.unusualEntry]),
      })),
    );

    await commit({ one: "1" });
    await untilWatchDelivers(stack, ...rows.map(({ target }) => target));
    expect(await stack.sync()).toMatchObject({ inSync: true, refusals: [] });

    for (const { what, target, before, keepsField } of forgedRows) {
      const after = await admin().get(target);
      expect
        .soft(after["data"], what)
        .toEqual(keepsField === true ? { one: "1", two: "2" } : { one: "1" });
      const untouchedEntries = entriesOf(before).filter(
        (name) => !/^(?:peer|lockstep) /.test(name),
      );
      expect
        .soft(entriesOf(after).toSorted(), what)
        .toEqual([...untouchedEntries, "lockstep Apply"].toSorted());
      for (const name of untouchedEntries) {
        expect.soft(entryOf(after, name), what).toEqual(entryOf(before, name));
      }
    }
  });

  test.each(["beforePatch", "beforeApply"] as const)(
    "%s: an object that is deleted between the read and the write is recreated",
    async (point) => {
      // Pushing a target here triggers one concurrent delete of it.
      const raceTargets: ObjectAddress[] = [];
      const stack = await openTestStack({
        wrapCluster: (cluster) =>
          interpose(cluster, {
            async [point]() {
              const target = raceTargets.pop();
              if (target !== undefined) await admin().delete(target);
            },
          }),
      });
      const configMap = configMapManifest("a", { one: "1", two: "2" });
      const target = addressIn(stack.namespace, configMap);
      await stack.commit(manifestFiles(configMap));
      await stack.sync();
      const before = await admin().get(target);
      await admin().apply(configMapManifest("a", { two: "2" }, { namespace: stack.namespace }), {
        fieldManager: "peer",
        force: true,
      });
      await stack.commit(manifestFiles(configMapManifest("a", { one: "1" })));
      await untilWatchDelivers(stack, target);
      raceTargets.push(target);

      expect((await stack.sync()).inSync).toBe(true);

      const after = await admin().get(target);
      expect([raceTargets, after["data"]]).toEqual([[], { one: "1" }]);
      expect(uidOf(after)).not.toBe(uidOf(before));
    },
  );
});
