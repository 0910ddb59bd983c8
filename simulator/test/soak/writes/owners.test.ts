import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { uidOf } from "../../../../src/core/model/object/live-object.ts";
import { compareScenarios } from "../harness/compare-servers.ts";
import { scenario } from "../harness/scenario.ts";
import { forEachInOrder } from "../harness/sequential.ts";
import { configMap } from "../objects/objects.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses. `$ns` stands for the scenario's namespace.

const UID = "01234567-89ab-cdef-0123-456789abcdef";
const OWNER = { apiVersion: "v1", kind: "ConfigMap", name: "owner", uid: UID };

function configMapOwnedBy(...ownerReferences: readonly JsonObject[]): JsonObject {
  return configMap({}, { ownerReferences });
}

compareScenarios("owner references, finalizers and generated names", [
  scenario("invalid references", async (client) => {
    const { uid: _uid, ...withoutUid } = OWNER;
    await forEachInOrder(
      [
        configMapOwnedBy({ ...OWNER, uid: "" }),
        configMapOwnedBy(withoutUid),
        configMapOwnedBy({ ...OWNER, name: "" }),
        configMapOwnedBy({ ...OWNER, kind: "" }),
        configMapOwnedBy({ ...OWNER, apiVersion: "" }),
        configMapOwnedBy({ ...OWNER, apiVersion: "a/b/c" }),
        configMapOwnedBy({ ...OWNER, kind: "Event" }),
        configMapOwnedBy(
          { ...OWNER, controller: true },
          { ...OWNER, uid: `${UID}2`, controller: true },
        ),
        configMapOwnedBy({ ...OWNER, controller: "yes" }),
        configMapOwnedBy({ ...OWNER, notAField: 1 }),
      ],
      async (object) => client.create(object, { dryRun: "All" }),
    );
  }),
  scenario("the same reference twice", async (client) => {
    await client.create(configMapOwnedBy(OWNER, OWNER));
    await client.update(configMapOwnedBy(OWNER, { ...OWNER, controller: true }), {
      fieldManager: "bob",
    });
    await client.apply(configMapOwnedBy(OWNER, OWNER), { fieldManager: "carol" });
  }),
  scenario("references by merge and strategic patch", async (client) => {
    const owner = await client.create(configMap({}, { name: "owner" }));
    const reference = { ...OWNER, uid: uidOf(owner) };
    await client.create(configMapOwnedBy(reference));
    const otherReference = { ...OWNER, uid: UID };
    await client.patch(configMap({}), {
      strategic: { metadata: { ownerReferences: [otherReference] } },
    });
    await client.patch(configMap({}), {
      strategic: { metadata: { ownerReferences: [{ $patch: "delete", uid: UID }] } },
    });
    await client.patch(configMap({}), {
      merge: { metadata: { ownerReferences: [otherReference] } },
    });
    await client.patch(configMap({}), { merge: { metadata: { ownerReferences: null } } });
  }),
  scenario("a reference with blockOwnerDeletion", async (client) => {
    await client.create(configMapOwnedBy({ ...OWNER, blockOwnerDeletion: true, controller: true }));
    await client.get(configMap({}));
  }),
  scenario("finalizers", async (client) => {
    await forEachInOrder(
      [["a"], ["example.com/a", "example.com/a"], ["foregroundDeletion"], ["kubernetes"], [""]],
      async (finalizers) => client.create(configMap({}, { finalizers }), { dryRun: "All" }),
    );
    await client.create(configMap({}, { finalizers: ["orphan", "foregroundDeletion"] }));
    await client.delete(configMap({}));
    await client.get(configMap({}));
  }),
  scenario("names that are generated", async (client) => {
    await forEachInOrder(
      // The second prefix is longer than 58 characters, so the server truncates it.
      ["generated-", `${"x".repeat(48)}generated-cut`, "Generated-", "generated_"],
      async (generateName) =>
        client.send({
          method: "POST",
          path: "/api/v1/namespaces/$ns/configmaps",
          body: { apiVersion: "v1", kind: "ConfigMap", metadata: { generateName } },
        }),
    );
    await client.send({
      method: "PATCH",
      path: "/api/v1/namespaces/$ns/configmaps/x?fieldManager=alice",
      contentType: "application/apply-patch+yaml",
      body: { apiVersion: "v1", kind: "ConfigMap", metadata: { generateName: "y-" } },
    });
  }),
  scenario("metadata of an apply that only the server sets", async (client) => {
    await client.apply(
      configMap({}, { creationTimestamp: "2001-01-01T00:00:00Z", generation: 7, selfLink: "/x" }),
      { fieldManager: "alice" },
    );
    await client.apply(configMap({}, { creationTimestamp: null }), { fieldManager: "alice" });
    await client.apply(configMap({}, { deletionTimestamp: "2001-01-01T00:00:00Z" }), {
      fieldManager: "alice",
    });
    await client.apply(configMap({}, { deletionGracePeriodSeconds: 5 }), { fieldManager: "alice" });
    await client.apply(configMap({}, { namespace: "other" }), { fieldManager: "alice" });
  }),
]);
