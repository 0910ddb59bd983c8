import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { compareScenarios } from "./harness/compare-servers.ts";
import { scenario } from "./harness/scenario.ts";
import { forEachInOrder } from "./harness/sequential.ts";
import {
  clusterScopedObject,
  configMap,
  container,
  identityOf,
  namespacedObject,
  pod,
} from "./objects/objects.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses. `$ns` stands for the scenario's namespace. `$ns-wide` names its cluster-scoped object.

const NODE = clusterScopedObject("v1", "Node", {});
const NAMESPACE = clusterScopedObject("v1", "Namespace", {});

compareScenarios("namespaces, nodes and reviews", [
  scenario("a namespace's labels and finalizers", async (actor) => {
    await actor.create({ ...NAMESPACE, metadata: { name: "$ns-wide", labels: { a: "1" } } });
    await actor.patch(NAMESPACE, { merge: { metadata: { labels: null } } });
    await actor.patch(NAMESPACE, {
      merge: { metadata: { labels: { "kubernetes.io/metadata.name": "other" } } },
    });
    await actor.patch(NAMESPACE, { merge: { spec: { finalizers: ["example.com/a"] } } });
    await actor.patch(NAMESPACE, { merge: { status: { phase: "Terminating" } } });
    await actor.apply(
      identityOf(NAMESPACE, { metadata: { name: "$ns-wide", labels: { b: "2" } } }),
      {
        fieldManager: "bob",
      },
    );
  }),
  scenario("a namespace is finalized", async (actor) => {
    await actor.create(NAMESPACE);
    await actor.create({ ...configMap({}), metadata: { name: "in", namespace: "$ns-wide" } });
    await actor.send({
      method: "PUT",
      path: "/api/v1/namespaces/$ns-wide/finalize",
      body: { ...NAMESPACE, spec: { finalizers: ["kubernetes", "example.com/a"] } },
    });
    await actor.delete(NAMESPACE);
    await actor.send({
      method: "PUT",
      path: "/api/v1/namespaces/$ns-wide/finalize",
      body: { ...NAMESPACE, spec: { finalizers: ["example.com/a"] } },
    });
    await actor.send({
      method: "PUT",
      path: "/api/v1/namespaces/$ns-wide/finalize",
      body: { ...NAMESPACE, spec: {} },
    });
    await actor.get(NAMESPACE);
  }),
  scenario("system namespaces cannot be deleted", async (actor) => {
    await forEachInOrder(["default", "kube-system", "kube-public"], async (name) =>
      actor.send({ method: "DELETE", path: `/api/v1/namespaces/${name}?dryRun=All` }),
    );
    await actor.send({ method: "DELETE", path: "/api/v1/namespaces/nowhere" });
  }),
  scenario("a node is cordoned and tainted", async (actor) => {
    await actor.create(
      { ...NODE, spec: { podCIDR: "10.9.0.0/24", taints: [] } },
      { fieldManager: "alice" },
    );
    await forEachInOrder<JsonObject>(
      [
        { unschedulable: true },
        { taints: [{ key: "a", effect: "NoSchedule" }] },
        { taints: [{ key: "a", effect: "Bogus" }] },
        {
          taints: [
            { key: "a", effect: "NoExecute" },
            { key: "a", effect: "NoExecute" },
          ],
        },
        { podCIDR: "10.8.0.0/24" },
        { providerID: "x" },
        { providerID: "y" },
      ],
      async (spec) => actor.patch(NODE, { merge: { spec } }, { fieldManager: "bob" }),
    );
  }),
  scenario("a node's status", async (actor) => {
    await actor.create(NODE);
    await actor.patch(
      NODE,
      {
        strategic: {
          status: {
            capacity: { cpu: "4", memory: "8Gi" },
            conditions: [{ type: "Ready", status: "True", reason: "R", message: "m" }],
            addresses: [{ type: "Hostname", address: "h" }],
          },
        },
      },
      { subresource: "status", fieldManager: "kubelet" },
    );
    await actor.patch(
      NODE,
      {
        strategic: {
          status: { conditions: [{ type: "Ready", status: "False" }] },
          spec: { unschedulable: true },
        },
      },
      { subresource: "status", fieldManager: "kubelet" },
    );
    await actor.send({
      method: "GET",
      path: "/api/v1/nodes?fieldSelector=metadata.name%3D$ns-wide",
    });
  }),
  scenario("an eviction", async (actor) => {
    const eviction = namespacedObject("policy/v1", "Eviction", {});
    const path = "/api/v1/namespaces/$ns/pods/x/eviction";
    await actor.send({ method: "POST", path, body: eviction });
    await actor.create({ ...pod([container("a")]), metadata: { name: "x", labels: { app: "x" } } });
    await actor.send({
      method: "POST",
      path,
      body: { ...eviction, deleteOptions: { dryRun: ["All"] } },
    });
    await actor.send({ method: "POST", path, body: { ...eviction, metadata: { name: "y" } } });
    await actor.send({ method: "POST", path, body: eviction });
    await actor.get(pod([]));
  }),
  scenario("self subject access reviews", async (actor) => {
    await actor.send({
      method: "POST",
      path: "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
      body: {
        apiVersion: "authorization.k8s.io/v1",
        kind: "SelfSubjectAccessReview",
        spec: { resourceAttributes: { verb: "get", resource: "pods", namespace: "$ns" } },
      },
    });
    await actor.send({
      method: "POST",
      path: "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
      body: {
        apiVersion: "authorization.k8s.io/v1",
        kind: "SelfSubjectAccessReview",
        spec: {},
      },
    });
    await actor.send({
      method: "GET",
      path: "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
    });
  }),
]);
