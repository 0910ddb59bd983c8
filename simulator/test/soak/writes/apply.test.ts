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
// responses. The option `as` is the field manager of a write.

const WEB = deployment([container("web")], { spec: { replicas: 2 } });

function withRequests(cpu: string, memory: string): JsonObject {
  return deployment([container("web", { resources: { requests: { cpu, memory } } })]);
}

compareScenarios("server-side apply", [
  scenario("creates a ConfigMap", async (actor) => {
    await actor.apply(configMap({ a: "1" }), { as: "alice" });
    await actor.get(configMap({}));
  }),
  scenario("creates a Deployment with its defaults", async (actor) => {
    await actor.apply(WEB, { as: "alice" });
  }),
  scenario("applying a ConfigMap again changes nothing", async (actor) => {
    await actor.apply(configMap({ a: "1" }), { as: "alice" });
    await actor.apply(configMap({ a: "1" }), { as: "alice" });
  }),
  scenario("applying a Deployment again changes nothing", async (actor) => {
    await actor.apply(WEB, { as: "alice" });
    await actor.apply(WEB, { as: "alice" });
  }),
  scenario("a new value", async (actor) => {
    await actor.apply(WEB, { as: "alice" });
    await actor.apply(
      deployment([container("web", { image: "web:2.0.0" })], { spec: { replicas: 3 } }),
      { as: "alice" },
    );
  }),
  scenario("leaving a field out removes it", async (actor) => {
    await actor.apply(configMap({ a: "1", b: "2" }), { as: "alice" });
    await actor.apply(configMap({ a: "1" }), { as: "alice" });
  }),
  scenario("omitting a field restores its default", async (actor) => {
    await actor.apply(WEB, { as: "alice" });
    await actor.apply(deployment(), { as: "alice" });
  }),
  scenario("a second manager with the same value shares it", async (actor) => {
    await actor.apply(configMap({ a: "1" }), { as: "alice" });
    await actor.apply(configMap({ a: "1" }), { as: "bob" });
    await actor.apply(configMap({}), { as: "alice" });
    await actor.apply(configMap({}), { as: "bob" });
  }),
  scenario("a different value from a second manager is a conflict", async (actor) => {
    await actor.apply(configMap({ a: "1" }), { as: "alice" });
    await actor.apply(configMap({ a: "2" }), { as: "bob" });
    await actor.get(configMap({}));
  }),
  scenario("two conflicts with one manager", async (actor) => {
    await actor.apply(configMap({ a: "1", b: "1" }), { as: "alice" });
    await actor.apply(configMap({ a: "2", b: "2" }), { as: "bob" });
  }),
  scenario("conflicts with two managers", async (actor) => {
    await actor.apply(configMap({ a: "1" }), { as: "alice" });
    await actor.apply(configMap({ b: "1" }), { as: "bob" });
    await actor.apply(configMap({ a: "2", b: "2" }), { as: "carol" });
  }),
  scenario("a conflict with an Update manager names its apiVersion", async (actor) => {
    await actor.create(WEB, { as: "alice" });
    await actor.apply(identityOf(WEB, { spec: { replicas: 5 } }), { as: "bob" });
  }),
  scenario("force takes the field", async (actor) => {
    await actor.apply(configMap({ a: "1", b: "1" }), { as: "alice" });
    await actor.apply(configMap({ a: "2" }), { as: "bob", force: "true" });
    await actor.apply(configMap({ b: "1" }), { as: "alice" });
  }),
  scenario("forcing another manager's last field leaves no empty entry", async (actor) => {
    await actor.apply(configMap({ a: "1" }), { as: "alice" });
    await actor.apply(configMap({ a: "2" }), { as: "bob", force: "true" });
  }),
  scenario("the former owner leaves a forced field out", async (actor) => {
    await actor.apply(configMap({ a: "1" }), { as: "alice" });
    await actor.apply(configMap({ a: "2" }), { as: "bob", force: "true" });
    await actor.apply(configMap({}), { as: "alice" });
  }),
  scenario("after an update by another manager", async (actor) => {
    await actor.apply(configMap({ a: "1" }), { as: "alice" });
    await actor.patch(configMap({}), { merge: { data: { a: "2" } } }, { as: "bob" });
    await actor.apply(configMap({ a: "1" }), { as: "alice" });
    await actor.apply(configMap({ a: "1" }), { as: "alice", force: "true" });
  }),
  scenario("over an object that was created by another manager", async (actor) => {
    await actor.create(configMap({ a: "1", b: "1" }), { as: "bob" });
    await actor.apply(configMap({ a: "1" }), { as: "alice" });
    await actor.apply(configMap({}), { as: "alice" });
  }),
  scenario("the same manager name by update and by apply", async (actor) => {
    await actor.create(configMap({ a: "1" }), { as: "alice" });
    await actor.apply(configMap({ a: "2" }), { as: "alice" });
    await actor.apply(configMap({ a: "2" }), { as: "alice", force: "true" });
  }),
  scenario("labels and annotations of two managers", async (actor) => {
    await actor.apply(configMap({}, { labels: { a: "1" }, annotations: { x: "1" } }), {
      as: "alice",
    });
    await actor.apply(configMap({}, { labels: { b: "1" }, annotations: { y: "1" } }), {
      as: "bob",
    });
    await actor.apply(configMap({}, {}), { as: "alice" });
  }),
  scenario("finalizers are a set", async (actor) => {
    await actor.apply(configMap({}, { finalizers: ["example.com/a"] }), { as: "alice" });
    await actor.apply(configMap({}, { finalizers: ["example.com/b"] }), { as: "bob" });
    await actor.apply(configMap({}, {}), { as: "alice" });
  }),
  scenario("owner references are keyed by uid", async (actor) => {
    const owner = await actor.create({ ...configMap({}), metadata: { name: "owner" } });
    const uid = uidOf(owner);
    const reference = { apiVersion: "v1", kind: "ConfigMap", name: "owner", uid };
    await actor.apply(configMap({}, { ownerReferences: [reference] }), { as: "alice" });
    await actor.apply(configMap({}, { ownerReferences: [{ ...reference, controller: true }] }), {
      as: "bob",
    });
    await actor.apply(configMap({}, {}), { as: "alice" });
  }),
  scenario("an object with only a name", async (actor) => {
    await actor.apply(
      { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "x" } },
      { as: "alice" },
    );
    await actor.apply(configMap({ a: "1" }), { as: "alice" });
    await actor.apply(
      { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "x" } },
      { as: "alice" },
    );
  }),
  scenario("empty values", async (actor) => {
    await actor.apply(configMap({ a: "" }, { labels: {}, annotations: {} }), { as: "alice" });
    await actor.apply({ ...configMap({}), binaryData: {} }, { as: "bob" });
  }),
  scenario("nulls", async (actor) => {
    await actor.apply(configMap({ a: null }), { as: "alice" });
    await actor.apply({ ...configMap({ a: "1" }), data: null }, { as: "alice" });
    await actor.apply(
      deployment([container("web", { resources: null, ports: null })], {
        spec: { replicas: null },
      }),
      { as: "alice" },
    );
  }),
  scenario("a dry run writes nothing", async (actor) => {
    await actor.apply(configMap({ a: "1" }), { as: "alice", dryRun: "All" });
    await actor.get(configMap({}));
    await actor.apply(configMap({ a: "1" }), { as: "alice" });
    await actor.apply(configMap({ a: "2" }), { as: "alice", dryRun: "All" });
    await actor.get(configMap({}));
  }),
  scenario("a dry run that changes nothing", async (actor) => {
    await actor.apply(WEB, { as: "alice" });
    await actor.apply(WEB, { as: "alice", dryRun: "All" });
  }),
  scenario("a dry run with a conflict", async (actor) => {
    await actor.apply(configMap({ a: "1" }), { as: "alice" });
    await actor.apply(configMap({ a: "2" }), { as: "bob", dryRun: "All" });
    await actor.apply(configMap({ a: "2" }), { as: "bob", dryRun: "All", force: "true" });
  }),
  scenario("without a field manager", async (actor) => {
    await actor.apply(configMap({ a: "1" }), {});
  }),
  scenario("with managedFields in the body", async (actor) => {
    await actor.apply(configMap({ a: "1" }, { managedFields: [{ manager: "x" }] }), {
      as: "alice",
    });
    await actor.apply(configMap({ a: "1" }, { managedFields: [] }), { as: "alice" });
    await actor.apply(configMap({ a: "1" }, { managedFields: null }), { as: "alice" });
  }),
  scenario("with a resourceVersion", async (actor) => {
    const first = await actor.apply(configMap({ a: "1" }), { as: "alice" });
    const resourceVersion = resourceVersionOf(first);
    await actor.apply(configMap({ a: "2" }, { resourceVersion }), { as: "alice" });
    await actor.apply(configMap({ a: "3" }, { resourceVersion }), { as: "alice" });
    await actor.apply(
      { ...configMap({ a: "3" }), metadata: { name: "y", resourceVersion } },
      { as: "alice" },
    );
  }),
  scenario("with a uid", async (actor) => {
    const first = await actor.apply(configMap({ a: "1" }), { as: "alice" });
    const uid = uidOf(first);
    await actor.apply(configMap({ a: "2" }, { uid }), { as: "alice" });
    const otherUid = "01234567-89ab-cdef-0123-456789abcdef";
    await actor.apply(configMap({ a: "3" }, { uid: otherUid }), { as: "alice" });
    await actor.apply(
      { ...configMap({ a: "3" }), metadata: { name: "y", uid: otherUid } },
      { as: "alice" },
    );
  }),
  scenario("unknown fields in each fieldValidation mode", async (actor) => {
    const withUnknownField = deployment([container("web")], { spec: { surprise: 1 } });
    await actor.apply(withUnknownField, { as: "alice", fieldValidation: "Strict" });
    await actor.apply(withUnknownField, { as: "alice", fieldValidation: "Warn" });
    await actor.apply(withUnknownField, { as: "alice", fieldValidation: "Ignore" });
    await actor.apply(withUnknownField, { as: "alice" });
  }),
  scenario("a wrong type", async (actor) => {
    await actor.apply(deployment([container("web")], { spec: { replicas: "many" } }), {
      as: "alice",
    });
    await actor.apply(configMap({ a: 1 }), { as: "alice" });
    await actor.apply(configMap({ a: { b: "c" } }), { as: "alice" });
    await actor.apply({ ...configMap({}), data: ["a"] }, { as: "alice" });
  }),
  scenario("an invalid object", async (actor) => {
    await actor.apply(identityOf(WEB, { spec: { replicas: 1 } }), { as: "alice" });
    await actor.apply(service([]), { as: "alice" });
  }),
  scenario("the data of a Secret", async (actor) => {
    await actor.apply(secret({ a: "YQ==" }), { as: "alice" });
    await actor.apply(secret({ b: "Yg==" }), { as: "bob" });
    await actor.apply(identityOf(secret({}), { stringData: { c: "c" } }), { as: "carol" });
    await actor.apply(identityOf(secret({})), { as: "carol" });
  }),
  scenario("manager names that are not allowed", async (actor) => {
    await actor.apply(configMap({}), { as: "a".repeat(129) });
    await actor.apply(configMap({}), { as: "tab\tbed" });
    await actor.apply(configMap({}), { as: "" });
    await actor.apply(configMap({}), { as: "with space and ünïcode" });
  }),
  scenario("an equal quantity in another notation is no change", async (actor) => {
    await actor.apply(withRequests("1000m", "1024Mi"), { as: "alice" });
    await actor.apply(withRequests("1", "1Gi"), { as: "alice" });
    await actor.apply(withRequests("1", "1Gi"), { as: "bob" });
    await actor.apply(withRequests("1.0", "1073741824"), { as: "carol" });
  }),
  scenario("moving from update to apply with force and back", async (actor) => {
    await actor.create(WEB, { as: "alice" });
    await actor.apply(WEB, { as: "bob", force: "true" });
    await actor.patch(WEB, { merge: { spec: { replicas: 7 } } }, { as: "alice" });
    await actor.apply(deployment(), { as: "bob", force: "true" });
    await actor.get(WEB);
  }),
  scenario("applied by kubectl after a client-side apply", async (actor) => {
    const lastApplied = JSON.stringify({
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name: "x" },
      data: { a: "1" },
    });
    const annotations = { "kubectl.kubernetes.io/last-applied-configuration": lastApplied };
    await actor.create(configMap({ a: "1" }, { annotations }), { as: "kubectl-client-side-apply" });
    await actor.apply(configMap({ a: "2" }), { as: "kubectl" });
    await actor.apply(configMap({}), { as: "kubectl" });
  }),
]);
