import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { resourceVersionOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import { compareScenarios } from "../harness/compare-servers.ts";
import { scenario } from "../harness/scenario.ts";
import {
  configMap,
  container,
  deployment,
  identityOf,
  secret,
  service,
} from "../objects/objects.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses.

const WEB = deployment([container("web")], { spec: { replicas: 2 } });

function withRequests(cpu: string, memory: string): JsonObject {
  return deployment([container("web", { resources: { requests: { cpu, memory } } })]);
}

compareScenarios("server-side apply", [
  scenario("creates a ConfigMap", async (client) => {
    await client.apply(configMap({ a: "1" }), { fieldManager: "alice" });
    await client.get(configMap({}));
  }),
  scenario("creates a Deployment with its defaults", async (client) => {
    await client.apply(WEB, { fieldManager: "alice" });
  }),
  scenario("applying a ConfigMap again changes nothing", async (client) => {
    await client.apply(configMap({ a: "1" }), { fieldManager: "alice" });
    await client.apply(configMap({ a: "1" }), { fieldManager: "alice" });
  }),
  scenario("applying a Deployment again changes nothing", async (client) => {
    await client.apply(WEB, { fieldManager: "alice" });
    await client.apply(WEB, { fieldManager: "alice" });
  }),
  scenario("a new value", async (client) => {
    await client.apply(WEB, { fieldManager: "alice" });
    await client.apply(
      deployment([container("web", { image: "web:2.0.0" })], { spec: { replicas: 3 } }),
      { fieldManager: "alice" },
    );
  }),
  scenario("leaving a field out removes it", async (client) => {
    await client.apply(configMap({ a: "1", b: "2" }), { fieldManager: "alice" });
    await client.apply(configMap({ a: "1" }), { fieldManager: "alice" });
  }),
  scenario("omitting a field restores its default", async (client) => {
    await client.apply(WEB, { fieldManager: "alice" });
    await client.apply(deployment(), { fieldManager: "alice" });
  }),
  scenario("a second manager with the same value shares it", async (client) => {
    await client.apply(configMap({ a: "1" }), { fieldManager: "alice" });
    await client.apply(configMap({ a: "1" }), { fieldManager: "bob" });
    await client.apply(configMap({}), { fieldManager: "alice" });
    await client.apply(configMap({}), { fieldManager: "bob" });
  }),
  scenario("a different value from a second manager is a conflict", async (client) => {
    await client.apply(configMap({ a: "1" }), { fieldManager: "alice" });
    await client.apply(configMap({ a: "2" }), { fieldManager: "bob" });
    await client.get(configMap({}));
  }),
  scenario("two conflicts with one manager", async (client) => {
    await client.apply(configMap({ a: "1", b: "1" }), { fieldManager: "alice" });
    await client.apply(configMap({ a: "2", b: "2" }), { fieldManager: "bob" });
  }),
  scenario("conflicts with two managers", async (client) => {
    await client.apply(configMap({ a: "1" }), { fieldManager: "alice" });
    await client.apply(configMap({ b: "1" }), { fieldManager: "bob" });
    await client.apply(configMap({ a: "2", b: "2" }), { fieldManager: "carol" });
  }),
  scenario("a conflict with an Update manager names its apiVersion", async (client) => {
    await client.create(WEB, { fieldManager: "alice" });
    await client.apply(identityOf(WEB, { spec: { replicas: 5 } }), { fieldManager: "bob" });
  }),
  scenario("force takes the field", async (client) => {
    await client.apply(configMap({ a: "1", b: "1" }), { fieldManager: "alice" });
    await client.apply(configMap({ a: "2" }), { fieldManager: "bob", force: "true" });
    await client.apply(configMap({ b: "1" }), { fieldManager: "alice" });
  }),
  scenario("forcing another manager's last field leaves no empty entry", async (client) => {
    await client.apply(configMap({ a: "1" }), { fieldManager: "alice" });
    await client.apply(configMap({ a: "2" }), { fieldManager: "bob", force: "true" });
  }),
  scenario("the former owner leaves a forced field out", async (client) => {
    await client.apply(configMap({ a: "1" }), { fieldManager: "alice" });
    await client.apply(configMap({ a: "2" }), { fieldManager: "bob", force: "true" });
    await client.apply(configMap({}), { fieldManager: "alice" });
  }),
  scenario("after an update by another manager", async (client) => {
    await client.apply(configMap({ a: "1" }), { fieldManager: "alice" });
    await client.patch(configMap({}), { merge: { data: { a: "2" } } }, { fieldManager: "bob" });
    await client.apply(configMap({ a: "1" }), { fieldManager: "alice" });
    await client.apply(configMap({ a: "1" }), { fieldManager: "alice", force: "true" });
  }),
  scenario("over an object that was created by another manager", async (client) => {
    await client.create(configMap({ a: "1", b: "1" }), { fieldManager: "bob" });
    await client.apply(configMap({ a: "1" }), { fieldManager: "alice" });
    await client.apply(configMap({}), { fieldManager: "alice" });
  }),
  scenario("the same manager name by update and by apply", async (client) => {
    await client.create(configMap({ a: "1" }), { fieldManager: "alice" });
    await client.apply(configMap({ a: "2" }), { fieldManager: "alice" });
    await client.apply(configMap({ a: "2" }), { fieldManager: "alice", force: "true" });
  }),
  scenario("labels and annotations of two managers", async (client) => {
    await client.apply(configMap({}, { labels: { a: "1" }, annotations: { x: "1" } }), {
      fieldManager: "alice",
    });
    await client.apply(configMap({}, { labels: { b: "1" }, annotations: { y: "1" } }), {
      fieldManager: "bob",
    });
    await client.apply(configMap({}, {}), { fieldManager: "alice" });
  }),
  scenario("finalizers are a set", async (client) => {
    await client.apply(configMap({}, { finalizers: ["example.com/a"] }), { fieldManager: "alice" });
    await client.apply(configMap({}, { finalizers: ["example.com/b"] }), { fieldManager: "bob" });
    await client.apply(configMap({}, {}), { fieldManager: "alice" });
  }),
  scenario("owner references are keyed by uid", async (client) => {
    const owner = await client.create({ ...configMap({}), metadata: { name: "owner" } });
    const uid = uidOf(owner);
    const reference = { apiVersion: "v1", kind: "ConfigMap", name: "owner", uid };
    await client.apply(configMap({}, { ownerReferences: [reference] }), { fieldManager: "alice" });
    await client.apply(configMap({}, { ownerReferences: [{ ...reference, controller: true }] }), {
      fieldManager: "bob",
    });
    await client.apply(configMap({}, {}), { fieldManager: "alice" });
  }),
  scenario("an object with only a name", async (client) => {
    await client.apply(
      { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "x" } },
      { fieldManager: "alice" },
    );
    await client.apply(configMap({ a: "1" }), { fieldManager: "alice" });
    await client.apply(
      { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "x" } },
      { fieldManager: "alice" },
    );
  }),
  scenario("empty values", async (client) => {
    await client.apply(configMap({ a: "" }, { labels: {}, annotations: {} }), {
      fieldManager: "alice",
    });
    await client.apply({ ...configMap({}), binaryData: {} }, { fieldManager: "bob" });
  }),
  scenario("nulls", async (client) => {
    await client.apply(configMap({ a: null }), { fieldManager: "alice" });
    await client.apply({ ...configMap({ a: "1" }), data: null }, { fieldManager: "alice" });
    await client.apply(
      deployment([container("web", { resources: null, ports: null })], {
        spec: { replicas: null },
      }),
      { fieldManager: "alice" },
    );
  }),
  scenario("a dry run writes nothing", async (client) => {
    await client.apply(configMap({ a: "1" }), { fieldManager: "alice", dryRun: "All" });
    await client.get(configMap({}));
    await client.apply(configMap({ a: "1" }), { fieldManager: "alice" });
    await client.apply(configMap({ a: "2" }), { fieldManager: "alice", dryRun: "All" });
    await client.get(configMap({}));
  }),
  scenario("a dry run that changes nothing", async (client) => {
    await client.apply(WEB, { fieldManager: "alice" });
    await client.apply(WEB, { fieldManager: "alice", dryRun: "All" });
  }),
  scenario("a dry run with a conflict", async (client) => {
    await client.apply(configMap({ a: "1" }), { fieldManager: "alice" });
    await client.apply(configMap({ a: "2" }), { fieldManager: "bob", dryRun: "All" });
    await client.apply(configMap({ a: "2" }), {
      fieldManager: "bob",
      dryRun: "All",
      force: "true",
    });
  }),
  scenario("without a field manager", async (client) => {
    await client.apply(configMap({ a: "1" }), {});
  }),
  scenario("with managedFields in the body", async (client) => {
    await client.apply(configMap({ a: "1" }, { managedFields: [{ manager: "x" }] }), {
      fieldManager: "alice",
    });
    await client.apply(configMap({ a: "1" }, { managedFields: [] }), { fieldManager: "alice" });
    await client.apply(configMap({ a: "1" }, { managedFields: null }), { fieldManager: "alice" });
  }),
  scenario("with a resourceVersion", async (client) => {
    const first = await client.apply(configMap({ a: "1" }), { fieldManager: "alice" });
    const resourceVersion = resourceVersionOf(first);
    await client.apply(configMap({ a: "2" }, { resourceVersion }), { fieldManager: "alice" });
    await client.apply(configMap({ a: "3" }, { resourceVersion }), { fieldManager: "alice" });
    await client.apply(
      { ...configMap({ a: "3" }), metadata: { name: "y", resourceVersion } },
      { fieldManager: "alice" },
    );
  }),
  scenario("with a uid", async (client) => {
    const first = await client.apply(configMap({ a: "1" }), { fieldManager: "alice" });
    const uid = uidOf(first);
    await client.apply(configMap({ a: "2" }, { uid }), { fieldManager: "alice" });
    const otherUid = "01234567-89ab-cdef-0123-456789abcdef";
    await client.apply(configMap({ a: "3" }, { uid: otherUid }), { fieldManager: "alice" });
    await client.apply(
      { ...configMap({ a: "3" }), metadata: { name: "y", uid: otherUid } },
      { fieldManager: "alice" },
    );
  }),
  scenario("unknown fields in each fieldValidation mode", async (client) => {
    const withUnknownField = deployment([container("web")], { spec: { surprise: 1 } });
    await client.apply(withUnknownField, { fieldManager: "alice", fieldValidation: "Strict" });
    await client.apply(withUnknownField, { fieldManager: "alice", fieldValidation: "Warn" });
    await client.apply(withUnknownField, { fieldManager: "alice", fieldValidation: "Ignore" });
    await client.apply(withUnknownField, { fieldManager: "alice" });
  }),
  scenario("a wrong type", async (client) => {
    await client.apply(deployment([container("web")], { spec: { replicas: "many" } }), {
      fieldManager: "alice",
    });
    await client.apply(configMap({ a: 1 }), { fieldManager: "alice" });
    await client.apply(configMap({ a: { b: "c" } }), { fieldManager: "alice" });
    await client.apply({ ...configMap({}), data: ["a"] }, { fieldManager: "alice" });
  }),
  scenario("an invalid object", async (client) => {
    await client.apply(identityOf(WEB, { spec: { replicas: 1 } }), { fieldManager: "alice" });
    await client.apply(service([]), { fieldManager: "alice" });
  }),
  scenario("the data of a Secret", async (client) => {
    await client.apply(secret({ a: "YQ==" }), { fieldManager: "alice" });
    await client.apply(secret({ b: "Yg==" }), { fieldManager: "bob" });
    await client.apply(identityOf(secret({}), { stringData: { c: "c" } }), {
      fieldManager: "carol",
    });
    await client.apply(identityOf(secret({})), { fieldManager: "carol" });
  }),
  scenario("manager names that are not allowed", async (client) => {
    await client.apply(configMap({}), { fieldManager: "a".repeat(129) });
    await client.apply(configMap({}), { fieldManager: "tab\tbed" });
    await client.apply(configMap({}), { fieldManager: "" });
    await client.apply(configMap({}), { fieldManager: "with space and ünïcode" });
  }),
  scenario("an equal quantity in another notation is no change", async (client) => {
    await client.apply(withRequests("1000m", "1024Mi"), { fieldManager: "alice" });
    await client.apply(withRequests("1", "1Gi"), { fieldManager: "alice" });
    await client.apply(withRequests("1", "1Gi"), { fieldManager: "bob" });
    await client.apply(withRequests("1.0", "1073741824"), { fieldManager: "carol" });
  }),
  scenario("moving from update to apply with force and back", async (client) => {
    await client.create(WEB, { fieldManager: "alice" });
    await client.apply(WEB, { fieldManager: "bob", force: "true" });
    await client.patch(WEB, { merge: { spec: { replicas: 7 } } }, { fieldManager: "alice" });
    await client.apply(deployment(), { fieldManager: "bob", force: "true" });
    await client.get(WEB);
  }),
  scenario("applied by kubectl after a client-side apply", async (client) => {
    const lastApplied = JSON.stringify({
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name: "x" },
      data: { a: "1" },
    });
    const annotations = { "kubectl.kubernetes.io/last-applied-configuration": lastApplied };
    await client.create(configMap({ a: "1" }, { annotations }), {
      fieldManager: "kubectl-client-side-apply",
    });
    await client.apply(configMap({ a: "2" }), { fieldManager: "kubectl" });
    await client.apply(configMap({}), { fieldManager: "kubectl" });
  }),
]);
