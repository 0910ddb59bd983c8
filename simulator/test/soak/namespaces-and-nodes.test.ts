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
  scenario("a namespace's labels and finalizers", async (client) => {
    await client.create({ ...NAMESPACE, metadata: { name: "$ns-wide", labels: { a: "1" } } });
    await client.patch(NAMESPACE, { merge: { metadata: { labels: null } } });
    await client.patch(NAMESPACE, {
      merge: { metadata: { labels: { "kubernetes.io/metadata.name": "other" } } },
    });
    await client.patch(NAMESPACE, { merge: { spec: { finalizers: ["example.com/a"] } } });
    await client.patch(NAMESPACE, { merge: { status: { phase: "Terminating" } } });
    await client.apply(
      identityOf(NAMESPACE, { metadata: { name: "$ns-wide", labels: { b: "2" } } }),
      {
        fieldManager: "bob",
      },
    );
  }),
  scenario("a namespace is finalized", async (client) => {
    await client.create(NAMESPACE);
    await client.send({
      method: "POST",
      path: "/api/v1/namespaces/$ns-wide/configmaps",
      body: configMap({}),
    });
    await client.send({
      method: "PUT",
      path: "/api/v1/namespaces/$ns-wide/finalize",
      body: { ...NAMESPACE, spec: { finalizers: ["kubernetes", "example.com/a"] } },
    });
    await client.delete(NAMESPACE);
    await client.send({
      method: "PUT",
      path: "/api/v1/namespaces/$ns-wide/finalize",
      body: { ...NAMESPACE, spec: { finalizers: ["example.com/a"] } },
    });
    await client.send({
      method: "PUT",
      path: "/api/v1/namespaces/$ns-wide/finalize",
      body: { ...NAMESPACE, spec: {} },
    });
    await client.get(NAMESPACE);
  }),
  scenario("system namespaces cannot be deleted", async (client) => {
    await forEachInOrder(["default", "kube-system", "kube-public"], async (name) =>
      client.send({ method: "DELETE", path: `/api/v1/namespaces/${name}?dryRun=All` }),
    );
    await client.send({ method: "DELETE", path: "/api/v1/namespaces/nowhere" });
  }),
  scenario("a node is cordoned and tainted", async (client) => {
    await client.create(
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
      async (spec) => client.patch(NODE, { merge: { spec } }, { fieldManager: "bob" }),
    );
  }),
  scenario("a node's status", async (client) => {
    await client.create(NODE);
    await client.patch(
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
    await client.patch(
      NODE,
      {
        strategic: {
          status: { conditions: [{ type: "Ready", status: "False" }] },
          spec: { unschedulable: true },
        },
      },
      { subresource: "status", fieldManager: "kubelet" },
    );
    await client.send({
      method: "GET",
      path: "/api/v1/nodes?fieldSelector=metadata.name%3D$ns-wide",
    });
  }),
  scenario("an eviction", async (client) => {
    const eviction = namespacedObject("policy/v1", "Eviction", {});
    const path = "/api/v1/namespaces/$ns/pods/x/eviction";
    await client.send({ method: "POST", path, body: eviction });
    await client.create({
      ...pod([container("a")]),
      metadata: { name: "x", labels: { app: "x" } },
    });
    await client.send({
      method: "POST",
      path,
      body: { ...eviction, deleteOptions: { dryRun: ["All"] } },
    });
    await client.send({ method: "POST", path, body: { ...eviction, metadata: { name: "y" } } });
    await client.send({ method: "POST", path, body: eviction });
    await client.get(pod([]));
  }),
  scenario("self subject access reviews", async (client) => {
    await client.send({
      method: "POST",
      path: "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
      body: {
        apiVersion: "authorization.k8s.io/v1",
        kind: "SelfSubjectAccessReview",
        spec: { resourceAttributes: { verb: "get", resource: "pods", namespace: "$ns" } },
      },
    });
    await client.send({
      method: "POST",
      path: "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
      body: {
        apiVersion: "authorization.k8s.io/v1",
        kind: "SelfSubjectAccessReview",
        spec: {},
      },
    });
    await client.send({
      method: "GET",
      path: "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
    });
  }),
]);
