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
  scenario("a status is ignored on create", async (actor) => {
    await actor.create({ ...WEB, status: { replicas: 7 } }, { fieldManager: "alice" });
    await actor.create(
      { ...pod([container("a")]), status: { phase: "Running" } },
      { fieldManager: "alice" },
    );
  }),
  scenario("a status is ignored on update", async (actor) => {
    const created = await actor.create(WEB, { fieldManager: "alice" });
    await actor.update({ ...created, status: { replicas: 7 } }, { fieldManager: "bob" });
    await actor.patch(WEB, { merge: { status: { replicas: 7 } } }, { fieldManager: "bob" });
    await actor.apply(identityOf(WEB, { status: { replicas: 7 } }), { fieldManager: "carol" });
  }),
  scenario("a status is written through its subresource", async (actor) => {
    const created = await actor.create(WEB, { fieldManager: "alice" });
    const status = { replicas: 2, observedGeneration: 1, conditions: [CONDITION] };
    await actor.update({ ...created, status }, { fieldManager: "controller" }, "status");
    await actor.get(WEB, {}, "status");
    await actor.patch(
      WEB,
      { merge: { status: { replicas: 3 } } },
      { fieldManager: "other", subresource: "status" },
    );
  }),
  scenario("the status subresource ignores other fields", async (actor) => {
    const created = await actor.create(WEB, { fieldManager: "alice" });
    await actor.update(
      { ...created, spec: deployment([container("other")])["spec"] ?? {}, status: { replicas: 2 } },
      { fieldManager: "controller" },
      "status",
    );
    await actor.patch(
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
    await actor.get(WEB);
  }),
  scenario("the first apply is to the status of a terminating pod", async (actor) => {
    const metadata = { name: "x", finalizers: ["example.com/a"] };
    await actor.create({ ...pod([container("a")]), metadata }, { fieldManager: "alice" });
    await actor.patch(pod([]), { merge: { metadata: { managedFields: [{}] } } });
    await actor.delete(pod([]));
    const conditions = [{ type: "Ready", status: "True" }];
    await actor.apply(
      identityOf(pod([]), { status: { conditions } }),
      { fieldManager: "bob" },
      "status",
    );
  }),
  scenario("invalid statuses", async (actor) => {
    const kinds = ["Deployment", "StatefulSet", "ReplicaSet"];
    await forEachInOrder(kinds, async (kind) => actor.create(workload(kind)));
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
          actor.patch(workload(kind), { merge: { status } }, { subresource: "status" }),
        ),
    );
  }),
  scenario("a status update with a stale resourceVersion", async (actor) => {
    const created = await actor.create(WEB, { fieldManager: "alice" });
    await actor.patch(WEB, { merge: { spec: { replicas: 3 } } });
    await actor.update(
      { ...created, status: { replicas: 2 } },
      { fieldManager: "controller" },
      "status",
    );
  }),
  scenario("apply to the status", async (actor) => {
    await actor.create(WEB, { fieldManager: "alice" });
    await actor.apply(
      identityOf(WEB, { status: { replicas: 2 } }),
      { fieldManager: "controller" },
      "status",
    );
    await actor.apply(
      identityOf(WEB, { status: { replicas: 3 } }),
      { fieldManager: "other" },
      "status",
    );
    await actor.apply(
      identityOf(WEB, { spec: { replicas: 5 }, status: { readyReplicas: 3 } }),
      { fieldManager: "other" },
      "status",
    );
    await actor.apply(identityOf(WEB, {}), { fieldManager: "other" }, "status");
  }),
  scenario("apply to the status of a missing object", async (actor) => {
    await actor.apply(
      identityOf(WEB, { status: { replicas: 2 } }),
      { fieldManager: "controller" },
      "status",
    );
  }),
  scenario("a kind without a status subresource", async (actor) => {
    await actor.create(configMap({}));
    await actor.get(configMap({}), {}, "status");
    await actor.patch(configMap({}), { merge: {} }, { subresource: "status" });
  }),
  scenario("the scale of a Deployment", async (actor) => {
    await actor.create(WEB, { fieldManager: "alice" });
    await actor.send({ method: "GET", path: SCALE_PATH });
    await actor.send({
      method: "PUT",
      path: `${SCALE_PATH}?fieldManager=scaler`,
      body: scaleOf(5),
    });
    await actor.send({
      method: "PATCH",
      path: `${SCALE_PATH}?fieldManager=scaler`,
      body: { spec: { replicas: 6 } },
      contentType: "application/merge-patch+json",
    });
    await actor.get(WEB);
  }),
  scenario("the scale with a stale resourceVersion", async (actor) => {
    const created = await actor.create(WEB, { fieldManager: "alice" });
    await actor.patch(WEB, { merge: { metadata: { labels: { a: "1" } } } });
    const body = {
      ...scaleOf(5),
      metadata: { name: "x", namespace: "$ns", resourceVersion: resourceVersionOf(created) },
    };
    await actor.send({ method: "PUT", path: SCALE_PATH, body });
  }),
  scenario("a negative scale", async (actor) => {
    await actor.create(WEB, { fieldManager: "alice" });
    await actor.send({ method: "PUT", path: SCALE_PATH, body: scaleOf(-1) });
  }),
  scenario("scale by apply", async (actor) => {
    await actor.apply(WEB, { fieldManager: "alice" });
    await actor.send({
      method: "PATCH",
      path: `${SCALE_PATH}?fieldManager=scaler`,
      body: scaleOf(5),
      contentType: "application/apply-patch+yaml",
    });
    await actor.send({
      method: "PATCH",
      path: `${SCALE_PATH}?fieldManager=scaler&force=true`,
      body: scaleOf(5),
      contentType: "application/apply-patch+yaml",
    });
    await actor.apply(deployment(), { fieldManager: "alice" });
    await actor.apply(WEB, { fieldManager: "alice" });
  }),
  scenario("the scale of a StatefulSet and a ReplicaSet", async (actor) => {
    await actor.create(workload("StatefulSet", { serviceName: "x", replicas: 1 }));
    await actor.create(workload("ReplicaSet", { replicas: 1 }));
    await actor.send({
      method: "PUT",
      path: "/apis/apps/v1/namespaces/$ns/statefulsets/x/scale",
      body: scaleOf(2),
    });
    await actor.send({
      method: "PUT",
      path: "/apis/apps/v1/namespaces/$ns/replicasets/x/scale",
      body: scaleOf(2),
    });
  }),
  scenario("a kind without a scale subresource", async (actor) => {
    await actor.create(workload("DaemonSet"));
    await actor.send({ method: "GET", path: "/apis/apps/v1/namespaces/$ns/daemonsets/x/scale" });
  }),
  scenario("generation of a Deployment", async (actor) => {
    await actor.create(WEB);
    await actor.patch(WEB, { merge: { spec: { replicas: 3 } } });
    await actor.patch(WEB, { merge: { spec: { replicas: 3 } } });
    await actor.patch(WEB, { merge: { metadata: { labels: { a: "1" } } } });
    await actor.patch(WEB, { merge: { metadata: { annotations: { a: "1" } } } });
    await actor.patch(WEB, { merge: { status: { replicas: 3 } } }, { subresource: "status" });
    await actor.patch(WEB, { merge: { metadata: { generation: 99 } } });
  }),
  scenario("generation of other workloads", async (actor) => {
    for (const kind of ["StatefulSet", "DaemonSet", "ReplicaSet"]) {
      const object = workload(kind, kind === "StatefulSet" ? { serviceName: "x" } : {});
      await actor.create(object);
      await actor.patch(object, { merge: { metadata: { annotations: { a: "1" } } } });
      await actor.patch(object, { merge: { spec: { minReadySeconds: 1 } } });
    }
  }),
  scenario("generation of Jobs and Services", async (actor) => {
    await actor.create(job());
    await actor.patch(job(), { merge: { spec: { suspend: true } } });
    await actor.create(service([{ port: 80 }]));
    await actor.patch(service([]), { merge: { spec: { sessionAffinity: "ClientIP" } } });
    await actor.create(configMap({}));
    await actor.patch(configMap({}), { merge: { data: { a: "1" } } });
  }),
  scenario("a pod's generation and status", async (actor) => {
    await actor.create(pod([container("a")]), { fieldManager: "alice" });
    await actor.patch(
      pod([]),
      {
        strategic: {
          status: { phase: "Running", conditions: [{ type: "Ready", status: "True" }] },
        },
      },
      { fieldManager: "kubelet", subresource: "status" },
    );
    await actor.patch(pod([]), { merge: { metadata: { labels: { a: "1" } } } });
  }),
  scenario("a subresource that does not exist", async (actor) => {
    await actor.create(WEB);
    await actor.get(WEB, {}, "nonsense");
    await actor.patch(WEB, { merge: {} }, { subresource: "nonsense" });
  }),
  scenario("binding a pod to a node", async (actor) => {
    await actor.create(pod([container("a")]), { fieldManager: "alice" });
    const binding = {
      apiVersion: "v1",
      kind: "Binding",
      metadata: { name: "x" },
      target: { kind: "Node", name: "n" },
    };
    await actor.send({
      method: "POST",
      path: "/api/v1/namespaces/$ns/pods/x/binding",
      body: binding,
    });
    await actor.get(pod([]));
    await actor.send({
      method: "POST",
      path: "/api/v1/namespaces/$ns/pods/x/binding",
      body: binding,
    });
  }),
]);
