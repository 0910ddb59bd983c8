import { resourceVersionOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import { compareScenarios } from "../harness/compare-servers.ts";
import { scenario } from "../harness/scenario.ts";
import { configMap, container, deployment, pod, workload } from "../objects/objects.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses. `$ns` stands for the scenario's namespace.

const CONFIG_MAP = configMap({});
const OTHER_UID = "01234567-89ab-cdef-0123-456789abcdef";

compareScenarios("deletes", [
  scenario("a ConfigMap is gone at once", async (client) => {
    await client.create(CONFIG_MAP);
    await client.delete(CONFIG_MAP);
    await client.get(CONFIG_MAP);
    await client.delete(CONFIG_MAP);
  }),
  scenario("with the right uid and version", async (client) => {
    const created = await client.create(CONFIG_MAP);
    await client.delete(CONFIG_MAP, {
      preconditions: { uid: uidOf(created), resourceVersion: resourceVersionOf(created) },
    });
  }),
  scenario("with another uid", async (client) => {
    await client.create(CONFIG_MAP);
    await client.delete(CONFIG_MAP, { preconditions: { uid: OTHER_UID } });
    await client.get(CONFIG_MAP);
  }),
  scenario("with a stale resourceVersion", async (client) => {
    const created = await client.create(CONFIG_MAP);
    await client.patch(CONFIG_MAP, { merge: { data: { a: "1" } } });
    await client.delete(CONFIG_MAP, {
      preconditions: { resourceVersion: resourceVersionOf(created) },
    });
  }),
  scenario("a finalizer blocks the deletion", async (client) => {
    await client.create(configMap({}, { finalizers: ["example.com/a", "example.com/b"] }));
    await client.delete(CONFIG_MAP);
    await client.get(CONFIG_MAP);
    await client.delete(CONFIG_MAP);
    await client.patch(CONFIG_MAP, { merge: { data: { a: "1" } } });
    await client.patch(CONFIG_MAP, { merge: { metadata: { finalizers: ["example.com/b"] } } });
    await client.patch(CONFIG_MAP, {
      merge: { metadata: { finalizers: ["example.com/b", "example.com/new"] } },
    });
    await client.patch(CONFIG_MAP, { merge: { metadata: { finalizers: null } } });
    await client.get(CONFIG_MAP);
  }),
  scenario("a finalizer sets the default propagation policy", async (client) => {
    await client.create(configMap({}, { finalizers: ["orphan"] }));
    await client.delete(CONFIG_MAP);
    await client.delete(CONFIG_MAP, { propagationPolicy: "Foreground" });
    await client.delete(CONFIG_MAP);
  }),
  scenario("an apply of a terminating object", async (client) => {
    await client.apply(configMap({ a: "1" }, { finalizers: ["example.com/a"] }), {
      fieldManager: "alice",
    });
    await client.delete(CONFIG_MAP);
    await client.apply(configMap({ a: "2" }, { finalizers: ["example.com/a"] }), {
      fieldManager: "alice",
    });
    await client.apply(configMap({ a: "3" }), { fieldManager: "alice" });
    await client.get(CONFIG_MAP);
  }),
  scenario("a dry run deletes nothing", async (client) => {
    await client.create(CONFIG_MAP);
    await client.delete(CONFIG_MAP, { dryRun: ["All"] });
    await client.delete(CONFIG_MAP, undefined, { dryRun: "All" });
    await client.get(CONFIG_MAP);
  }),
  scenario("a Deployment in the background", async (client) => {
    await client.create(deployment());
    await client.delete(deployment(), { propagationPolicy: "Background" });
    await client.get(deployment());
  }),
  scenario("a Deployment in the foreground", async (client) => {
    await client.create(deployment());
    await client.delete(deployment(), { propagationPolicy: "Foreground" });
    await client.get(deployment());
  }),
  scenario("a Deployment, leaving orphans", async (client) => {
    await client.create(deployment());
    await client.delete(deployment(), { propagationPolicy: "Orphan" });
    await client.get(deployment());
    await client.delete(deployment(), { propagationPolicy: "Foreground" });
  }),
  scenario("the deprecated orphanDependents option", async (client) => {
    await client.create(workload("ReplicaSet"));
    await client.delete(workload("ReplicaSet"), { orphanDependents: true });
    await client.delete(workload("ReplicaSet"), {
      orphanDependents: true,
      propagationPolicy: "Foreground",
    });
  }),
  scenario("invalid options", async (client) => {
    await client.create(CONFIG_MAP);
    await client.delete(CONFIG_MAP, { propagationPolicy: "Sideways" });
    await client.delete(CONFIG_MAP, { gracePeriodSeconds: -1 });
    await client.delete(CONFIG_MAP, { dryRun: ["Some"] });
    await client.delete(CONFIG_MAP, undefined, { propagationPolicy: "Sideways" });
    await client.delete(CONFIG_MAP, undefined, { gracePeriodSeconds: "soon" });
  }),
  scenario("a pod without a node is gone at once", async (client) => {
    await client.create(pod([container("a")]));
    await client.delete(pod([]));
    await client.get(pod([]));
  }),
  scenario("a pod on a node has its grace period", async (client) => {
    await client.create(pod([container("a")], { nodeName: "n" }));
    await client.delete(pod([]));
    await client.delete(pod([]), { gracePeriodSeconds: 5 });
    await client.delete(pod([]), { gracePeriodSeconds: 0 });
    await client.get(pod([]));
  }),
  scenario("a collection by label", async (client) => {
    await client.create(configMap({}, { name: "a", labels: { app: "x" } }));
    await client.create(
      configMap({}, { name: "b", labels: { app: "x" }, finalizers: ["example.com/a"] }),
    );
    await client.create(configMap({}, { name: "c" }));
    await client.send({
      method: "DELETE",
      path: "/api/v1/namespaces/$ns/configmaps?labelSelector=app%3Dx",
    });
    await client.send({ method: "GET", path: "/api/v1/namespaces/$ns/configmaps" });
  }),
  scenario("a namespace starts to terminate", async (client) => {
    await client.send({
      method: "POST",
      path: "/api/v1/namespaces",
      body: { apiVersion: "v1", kind: "Namespace", metadata: { name: "$ns-2" } },
    });
    await client.send({ method: "DELETE", path: "/api/v1/namespaces/$ns-2" });
    await client.send({
      method: "POST",
      path: "/api/v1/namespaces/$ns-2/configmaps",
      body: CONFIG_MAP,
    });
    await client.send({ method: "GET", path: "/api/v1/namespaces/$ns-2" });
    await client.send({ method: "DELETE", path: "/api/v1/namespaces/$ns-2" });
  }),
  scenario("a recreated object has a new uid", async (client) => {
    await client.create(CONFIG_MAP);
    await client.delete(CONFIG_MAP);
    await client.create(CONFIG_MAP);
  }),
]);
