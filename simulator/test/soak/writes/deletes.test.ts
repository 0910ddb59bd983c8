import { resourceVersionOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import { compareScenarios } from "../harness/compare-servers.ts";
import { scenario } from "../harness/scenario.ts";
import { configMap, container, deployment, pod, workload } from "../objects/objects.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses. `$ns` stands for the scenario's namespace.

const CONFIG_MAP = configMap({});
const OTHER_UID = "01234567-89ab-cdef-0123-456789abcdef";

compareScenarios("deletes", [
  scenario("a ConfigMap is gone at once", async (actor) => {
    await actor.create(CONFIG_MAP);
    await actor.delete(CONFIG_MAP);
    await actor.get(CONFIG_MAP);
    await actor.delete(CONFIG_MAP);
  }),
  scenario("with the right uid and version", async (actor) => {
    const created = await actor.create(CONFIG_MAP);
    await actor.delete(CONFIG_MAP, {
      preconditions: { uid: uidOf(created), resourceVersion: resourceVersionOf(created) },
    });
  }),
  scenario("with another uid", async (actor) => {
    await actor.create(CONFIG_MAP);
    await actor.delete(CONFIG_MAP, { preconditions: { uid: OTHER_UID } });
    await actor.get(CONFIG_MAP);
  }),
  scenario("with a stale resourceVersion", async (actor) => {
    const created = await actor.create(CONFIG_MAP);
    await actor.patch(CONFIG_MAP, { merge: { data: { a: "1" } } });
    await actor.delete(CONFIG_MAP, {
      preconditions: { resourceVersion: resourceVersionOf(created) },
    });
  }),
  scenario("a finalizer blocks the deletion", async (actor) => {
    await actor.create(configMap({}, { finalizers: ["example.com/a", "example.com/b"] }));
    await actor.delete(CONFIG_MAP);
    await actor.get(CONFIG_MAP);
    await actor.delete(CONFIG_MAP);
    await actor.patch(CONFIG_MAP, { merge: { data: { a: "1" } } });
    await actor.patch(CONFIG_MAP, { merge: { metadata: { finalizers: ["example.com/b"] } } });
    await actor.patch(CONFIG_MAP, {
      merge: { metadata: { finalizers: ["example.com/b", "example.com/new"] } },
    });
    await actor.patch(CONFIG_MAP, { merge: { metadata: { finalizers: null } } });
    await actor.get(CONFIG_MAP);
  }),
  scenario("an apply of a terminating object", async (actor) => {
    await actor.apply(configMap({ a: "1" }, { finalizers: ["example.com/a"] }), {
      fieldManager: "alice",
    });
    await actor.delete(CONFIG_MAP);
    await actor.apply(configMap({ a: "2" }, { finalizers: ["example.com/a"] }), {
      fieldManager: "alice",
    });
    await actor.apply(configMap({ a: "3" }), { fieldManager: "alice" });
    await actor.get(CONFIG_MAP);
  }),
  scenario("a dry run deletes nothing", async (actor) => {
    await actor.create(CONFIG_MAP);
    await actor.delete(CONFIG_MAP, { dryRun: ["All"] });
    await actor.delete(CONFIG_MAP, undefined, { dryRun: "All" });
    await actor.get(CONFIG_MAP);
  }),
  scenario("a Deployment in the background", async (actor) => {
    await actor.create(deployment());
    await actor.delete(deployment(), { propagationPolicy: "Background" });
    await actor.get(deployment());
  }),
  scenario("a Deployment in the foreground", async (actor) => {
    await actor.create(deployment());
    await actor.delete(deployment(), { propagationPolicy: "Foreground" });
    await actor.get(deployment());
  }),
  scenario("a Deployment, leaving orphans", async (actor) => {
    await actor.create(deployment());
    await actor.delete(deployment(), { propagationPolicy: "Orphan" });
    await actor.get(deployment());
    await actor.delete(deployment(), { propagationPolicy: "Foreground" });
  }),
  scenario("the deprecated orphanDependents option", async (actor) => {
    await actor.create(workload("ReplicaSet"));
    await actor.delete(workload("ReplicaSet"), { orphanDependents: true });
    await actor.delete(workload("ReplicaSet"), {
      orphanDependents: true,
      propagationPolicy: "Foreground",
    });
  }),
  scenario("invalid options", async (actor) => {
    await actor.create(CONFIG_MAP);
    await actor.delete(CONFIG_MAP, { propagationPolicy: "Sideways" });
    await actor.delete(CONFIG_MAP, { gracePeriodSeconds: -1 });
    await actor.delete(CONFIG_MAP, { dryRun: ["Some"] });
    await actor.delete(CONFIG_MAP, undefined, { propagationPolicy: "Sideways" });
    await actor.delete(CONFIG_MAP, undefined, { gracePeriodSeconds: "soon" });
  }),
  scenario("a pod without a node is gone at once", async (actor) => {
    await actor.create(pod([container("a")]));
    await actor.delete(pod([]));
    await actor.get(pod([]));
  }),
  scenario("a pod on a node has its grace period", async (actor) => {
    await actor.create(pod([container("a")], { nodeName: "n" }));
    await actor.delete(pod([]));
    await actor.delete(pod([]), { gracePeriodSeconds: 5 });
    await actor.delete(pod([]), { gracePeriodSeconds: 0 });
    await actor.get(pod([]));
  }),
  scenario("a collection by label", async (actor) => {
    await actor.create(configMap({}, { name: "a", labels: { app: "x" } }));
    await actor.create(
      configMap({}, { name: "b", labels: { app: "x" }, finalizers: ["example.com/a"] }),
    );
    await actor.create(configMap({}, { name: "c" }));
    await actor.send({
      method: "DELETE",
      path: "/api/v1/namespaces/$ns/configmaps?labelSelector=app%3Dx",
    });
    await actor.send({ method: "GET", path: "/api/v1/namespaces/$ns/configmaps" });
  }),
  scenario("a namespace starts to terminate", async (actor) => {
    await actor.send({
      method: "POST",
      path: "/api/v1/namespaces",
      body: { apiVersion: "v1", kind: "Namespace", metadata: { name: "$ns-2" } },
    });
    await actor.send({ method: "DELETE", path: "/api/v1/namespaces/$ns-2" });
    await actor.send({
      method: "POST",
      path: "/api/v1/namespaces/$ns-2/configmaps",
      body: CONFIG_MAP,
    });
    await actor.send({ method: "GET", path: "/api/v1/namespaces/$ns-2" });
    await actor.send({ method: "DELETE", path: "/api/v1/namespaces/$ns-2" });
  }),
  scenario("a recreated object has a new uid", async (actor) => {
    await actor.create(CONFIG_MAP);
    await actor.delete(CONFIG_MAP);
    await actor.create(CONFIG_MAP);
  }),
]);
