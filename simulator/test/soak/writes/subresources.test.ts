import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { resourceVersionOf } from "../../../../src/core/model/object/live-object.ts";
import { compareScenarios } from "../harness/compare-servers.ts";
import { scenario } from "../harness/scenario.ts";
import { forEachInOrder } from "../harness/sequential.ts";
import {
  configMap,
  container,
  deployment,
  identityOf,
  job,
  pod,
  service,
  workload,
} from "../objects/objects.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses. `$ns` stands for the scenario's namespace.

const WEB = deployment([container("web")], { spec: { replicas: 2 } });
const CONDITION = {
  type: "Available",
  status: "True",
  reason: "R",
  message: "m",
  lastUpdateTime: "2024-01-01T00:00:00Z",
  lastTransitionTime: "2024-01-01T00:00:00Z",
};

function scaleOf(replicas: number): JsonObject {
  return {
    apiVersion: "autoscaling/v1",
    kind: "Scale",
    metadata: { name: "x", namespace: "$ns" },
    spec: { replicas },
  };
}

const SCALE_PATH = "/apis/apps/v1/namespaces/$ns/deployments/x/scale";

compareScenarios("subresources and generation", [
  scenario("a status is ignored on create", async (client) => {
    await client.create({ ...WEB, status: { replicas: 7 } }, { fieldManager: "alice" });
    await client.create(
      { ...pod([container("a")]), status: { phase: "Running" } },
      { fieldManager: "alice" },
    );
  }),
  scenario("a status is ignored on update", async (client) => {
    const created = await client.create(WEB, { fieldManager: "alice" });
    await client.update({ ...created, status: { replicas: 7 } }, { fieldManager: "bob" });
    await client.patch(WEB, { merge: { status: { replicas: 7 } } }, { fieldManager: "bob" });
    await client.apply(identityOf(WEB, { status: { replicas: 7 } }), { fieldManager: "carol" });
  }),
  scenario("a status is written through its subresource", async (client) => {
    const created = await client.create(WEB, { fieldManager: "alice" });
    const status = { replicas: 2, observedGeneration: 1, conditions: [CONDITION] };
    await client.update({ ...created, status }, { fieldManager: "controller" }, "status");
    await client.get(WEB, {}, "status");
    await client.patch(
      WEB,
      { merge: { status: { replicas: 3 } } },
      { fieldManager: "other", subresource: "status" },
    );
  }),
  scenario("the status subresource ignores other fields", async (client) => {
    const created = await client.create(WEB, { fieldManager: "alice" });
    await client.update(
      { ...created, spec: deployment([container("other")])["spec"] ?? {}, status: { replicas: 2 } },
      { fieldManager: "controller" },
      "status",
    );
    await client.patch(
      WEB,
      {
        merge: {
          metadata: { labels: { a: "1" } },
          spec: { replicas: 9 },
          status: { readyReplicas: 1 },
        },
      },
      { fieldManager: "controller", subresource: "status" },
    );
    await client.get(WEB);
  }),
  scenario("the first apply is to the status of a terminating pod", async (client) => {
    const metadata = { name: "x", finalizers: ["example.com/a"] };
    await client.create({ ...pod([container("a")]), metadata }, { fieldManager: "alice" });
    // A list of one empty entry resets `managedFields`.
    await client.patch(pod([]), { merge: { metadata: { managedFields: [{}] } } });
    await client.delete(pod([]));
    const conditions = [{ type: "Ready", status: "True" }];
    await client.apply(
      identityOf(pod([]), { status: { conditions } }),
      { fieldManager: "bob" },
      "status",
    );
  }),
  scenario("invalid statuses", async (client) => {
    const kinds = ["Deployment", "StatefulSet", "ReplicaSet"];
    await forEachInOrder(kinds, async (kind) => client.create(workload(kind)));
    await forEachInOrder<JsonObject>(
      [
        { replicas: -1 },
        { replicas: 1, readyReplicas: 2, availableReplicas: 3 },
        { replicas: 3, readyReplicas: 1, availableReplicas: 2 },
        { replicas: 1, updatedReplicas: 2, fullyLabeledReplicas: 2 },
        { observedGeneration: -1 },
      ],
      async (status) =>
        forEachInOrder(kinds, async (kind) =>
          client.patch(workload(kind), { merge: { status } }, { subresource: "status" }),
        ),
    );
  }),
  scenario("a status update with a stale resourceVersion", async (client) => {
    const created = await client.create(WEB, { fieldManager: "alice" });
    await client.patch(WEB, { merge: { spec: { replicas: 3 } } });
    await client.update(
      { ...created, status: { replicas: 2 } },
      { fieldManager: "controller" },
      "status",
    );
  }),
  scenario("apply to the status", async (client) => {
    await client.create(WEB, { fieldManager: "alice" });
    await client.apply(
      identityOf(WEB, { status: { replicas: 2 } }),
      { fieldManager: "controller" },
      "status",
    );
    await client.apply(
      identityOf(WEB, { status: { replicas: 3 } }),
      { fieldManager: "other" },
      "status",
    );
    await client.apply(
      identityOf(WEB, { spec: { replicas: 5 }, status: { readyReplicas: 3 } }),
      { fieldManager: "other" },
      "status",
    );
    await client.apply(identityOf(WEB, {}), { fieldManager: "other" }, "status");
  }),
  scenario("apply to the status of a missing object", async (client) => {
    await client.apply(
      identityOf(WEB, { status: { replicas: 2 } }),
      { fieldManager: "controller" },
      "status",
    );
  }),
  scenario("a kind without a status subresource", async (client) => {
    await client.create(configMap({}));
    await client.get(configMap({}), {}, "status");
    await client.patch(configMap({}), { merge: {} }, { subresource: "status" });
  }),
  scenario("the scale of a Deployment", async (client) => {
    await client.create(WEB, { fieldManager: "alice" });
    await client.send({ method: "GET", path: SCALE_PATH });
    await client.send({
      method: "PUT",
      path: `${SCALE_PATH}?fieldManager=scaler`,
      body: scaleOf(5),
    });
    await client.send({
      method: "PATCH",
      path: `${SCALE_PATH}?fieldManager=scaler`,
      body: { spec: { replicas: 6 } },
      contentType: "application/merge-patch+json",
    });
    await client.get(WEB);
  }),
  scenario("the scale with a stale resourceVersion", async (client) => {
    const created = await client.create(WEB, { fieldManager: "alice" });
    await client.patch(WEB, { merge: { metadata: { labels: { a: "1" } } } });
    const body = {
      ...scaleOf(5),
      metadata: { name: "x", namespace: "$ns", resourceVersion: resourceVersionOf(created) },
    };
    await client.send({ method: "PUT", path: SCALE_PATH, body });
  }),
  scenario("a negative scale", async (client) => {
    await client.create(WEB, { fieldManager: "alice" });
    await client.send({ method: "PUT", path: SCALE_PATH, body: scaleOf(-1) });
  }),
  scenario("scale by apply", async (client) => {
    await client.apply(WEB, { fieldManager: "alice" });
    await client.send({
      method: "PATCH",
      path: `${SCALE_PATH}?fieldManager=scaler`,
      body: scaleOf(5),
      contentType: "application/apply-patch+yaml",
    });
    await client.send({
      method: "PATCH",
      path: `${SCALE_PATH}?fieldManager=scaler&force=true`,
      body: scaleOf(5),
      contentType: "application/apply-patch+yaml",
    });
    await client.apply(deployment(), { fieldManager: "alice" });
    await client.apply(WEB, { fieldManager: "alice" });
  }),
  scenario("the scale of a StatefulSet and a ReplicaSet", async (client) => {
    await client.create(workload("StatefulSet", { serviceName: "x", replicas: 1 }));
    await client.create(workload("ReplicaSet", { replicas: 1 }));
    await client.send({
      method: "PUT",
      path: "/apis/apps/v1/namespaces/$ns/statefulsets/x/scale",
      body: scaleOf(2),
    });
    await client.send({
      method: "PUT",
      path: "/apis/apps/v1/namespaces/$ns/replicasets/x/scale",
      body: scaleOf(2),
    });
  }),
  scenario("a kind without a scale subresource", async (client) => {
    await client.create(workload("DaemonSet"));
    await client.send({ method: "GET", path: "/apis/apps/v1/namespaces/$ns/daemonsets/x/scale" });
  }),
  scenario("generation of a Deployment", async (client) => {
    await client.create(WEB);
    await client.patch(WEB, { merge: { spec: { replicas: 3 } } });
    await client.patch(WEB, { merge: { spec: { replicas: 3 } } });
    await client.patch(WEB, { merge: { metadata: { labels: { a: "1" } } } });
    await client.patch(WEB, { merge: { metadata: { annotations: { a: "1" } } } });
    await client.patch(WEB, { merge: { status: { replicas: 3 } } }, { subresource: "status" });
    await client.patch(WEB, { merge: { metadata: { generation: 99 } } });
  }),
  scenario("generation of other workloads", async (client) => {
    for (const kind of ["StatefulSet", "DaemonSet", "ReplicaSet"]) {
      const object = workload(kind, kind === "StatefulSet" ? { serviceName: "x" } : {});
      await client.create(object);
      await client.patch(object, { merge: { metadata: { annotations: { a: "1" } } } });
      await client.patch(object, { merge: { spec: { minReadySeconds: 1 } } });
    }
  }),
  scenario("generation of Jobs and Services", async (client) => {
    await client.create(job());
    await client.patch(job(), { merge: { spec: { suspend: true } } });
    await client.create(service([{ port: 80 }]));
    await client.patch(service([]), { merge: { spec: { sessionAffinity: "ClientIP" } } });
    await client.create(configMap({}));
    await client.patch(configMap({}), { merge: { data: { a: "1" } } });
  }),
  scenario("a pod's generation and status", async (client) => {
    await client.create(pod([container("a")]), { fieldManager: "alice" });
    await client.patch(
      pod([]),
      {
        strategic: {
          status: { phase: "Running", conditions: [{ type: "Ready", status: "True" }] },
        },
      },
      { fieldManager: "kubelet", subresource: "status" },
    );
    await client.patch(pod([]), { merge: { metadata: { labels: { a: "1" } } } });
  }),
  scenario("a subresource that does not exist", async (client) => {
    await client.create(WEB);
    await client.get(WEB, {}, "nonsense");
    await client.patch(WEB, { merge: {} }, { subresource: "nonsense" });
  }),
  scenario("binding a pod to a node", async (client) => {
    await client.create(pod([container("a")]), { fieldManager: "alice" });
    const binding = {
      apiVersion: "v1",
      kind: "Binding",
      metadata: { name: "x" },
      target: { kind: "Node", name: "n" },
    };
    await client.send({
      method: "POST",
      path: "/api/v1/namespaces/$ns/pods/x/binding",
      body: binding,
    });
    await client.get(pod([]));
    await client.send({
      method: "POST",
      path: "/api/v1/namespaces/$ns/pods/x/binding",
      body: binding,
    });
  }),
]);
