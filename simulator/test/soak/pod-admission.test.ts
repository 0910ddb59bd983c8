import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { compareScenarios } from "./harness/compare-servers.ts";
import { scenario } from "./harness/scenario.ts";
import { forEachInOrder } from "./harness/sequential.ts";
import {
  clusterScopedObject,
  container,
  identityOf,
  namespacedObject,
  pod,
} from "./objects/objects.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses. `$ns` stands for the scenario's namespace. `$ns-wide` names its cluster-scoped object.

const SCHEDULING_API_VERSION = "scheduling.k8s.io/v1";

function priorityClass(value: number, extraFields: JsonObject = {}): JsonObject {
  return clusterScopedObject(SCHEDULING_API_VERSION, "PriorityClass", { value, ...extraFields });
}

compareScenarios("admission of pods", [
  scenario("a pod gets the value of its priority class", async (client) => {
    await client.create(priorityClass(1000, { preemptionPolicy: "Never", description: "d" }));
    await client.create(pod([container("a")], { priorityClassName: "$ns-wide" }));
    await client.create(
      {
        ...pod([container("a")], { priorityClassName: "system-node-critical" }),
        metadata: { name: "y" },
      },
      { dryRun: "All" },
    );
    await forEachInOrder<JsonObject>(
      [
        { priorityClassName: "missing" },
        { priorityClassName: "$ns-wide", priority: 5 },
        { priority: 5 },
        { priority: 0 },
        { priorityClassName: "$ns-wide", preemptionPolicy: "PreemptLowerPriority" },
      ],
      async (spec) => client.create(pod([container("a")], spec), { dryRun: "All" }),
    );
  }),
  scenario("invalid priority classes, and updates", async (client) => {
    await forEachInOrder(
      [
        priorityClass(1_000_000_001),
        priorityClass(5, { preemptionPolicy: "Bogus" }),
        { ...priorityClass(5), metadata: { name: "system-mine" } },
        clusterScopedObject(SCHEDULING_API_VERSION, "PriorityClass", {}),
      ],
      async (object) => client.create(object, { dryRun: "All" }),
    );
    await client.create(priorityClass(5));
    await forEachInOrder<JsonObject>(
      [
        { value: 6 },
        { preemptionPolicy: "Never" },
        { description: "new" },
        { globalDefault: false },
      ],
      async (merge) => client.patch(priorityClass(5), { merge }),
    );
  }),
  scenario("service accounts", async (client) => {
    await client.create(pod([container("a")], { serviceAccountName: "missing" }));
    await client.create(
      namespacedObject("v1", "ServiceAccount", {
        metadata: { name: "no-token" },
        automountServiceAccountToken: false,
        imagePullSecrets: [{ name: "pull" }],
      }),
    );
    await client.create(pod([container("a")], { serviceAccountName: "no-token" }));
    await client.create({
      ...pod([container("a")], {
        serviceAccountName: "no-token",
        automountServiceAccountToken: true,
      }),
      metadata: { name: "y" },
    });
    await client.create({
      ...pod([container("a")], { serviceAccount: "no-token" }),
      metadata: { name: "z" },
    });
  }),
  scenario("a pod's own tolerations and the default ones", async (client) => {
    const key = "node.kubernetes.io/not-ready";
    await forEachInOrder<JsonObject>(
      [
        { tolerations: [{ operator: "Exists" }] },
        { tolerations: [{ key, operator: "Exists", effect: "NoExecute", tolerationSeconds: 5 }] },
        { tolerations: [{ key, operator: "Exists" }] },
        { tolerations: [{ key, value: "x", effect: "NoExecute" }] },
      ],
      async (spec) => client.create(pod([container("a")], spec), { dryRun: "All" }),
    );
  }),
  scenario("runtime classes", async (client) => {
    await client.create(pod([container("a")], { runtimeClassName: "missing" }));
    await client.create(clusterScopedObject("node.k8s.io/v1", "RuntimeClass", { handler: "runc" }));
    await client.create(pod([container("a")], { runtimeClassName: "$ns-wide" }));
  }),
  scenario("QoS classes", async (client) => {
    const cpuAndMemory = { cpu: "1", memory: "1Gi" };
    await forEachInOrder<JsonObject>(
      [
        { requests: cpuAndMemory, limits: cpuAndMemory },
        { limits: cpuAndMemory },
        { requests: { cpu: "1" }, limits: cpuAndMemory },
        { requests: { cpu: "1" } },
        { requests: { cpu: "0" } },
        { limits: { cpu: "1" } },
      ],
      async (resources) => client.create(pod([container("a", { resources })]), { dryRun: "All" }),
    );
  }),
  scenario("mutable fields of a pod with scheduling gates", async (client) => {
    await client.create(pod([container("a")], { schedulingGates: [{ name: "example.com/wait" }] }));
    await forEachInOrder<JsonObject>(
      [
        { nodeSelector: { a: "b" } },
        { schedulingGates: [{ name: "example.com/wait" }, { name: "example.com/more" }] },
        { schedulingGates: null },
        { nodeSelector: { a: "b", c: "d" } },
      ],
      async (spec) => client.patch(pod([]), { merge: { spec } }),
    );
  }),
  scenario("mutable fields of a pod", async (client) => {
    await client.create(pod([container("a"), container("b")]));
    await forEachInOrder<JsonObject>(
      [
        { activeDeadlineSeconds: 50 },
        { activeDeadlineSeconds: 60 },
        { tolerations: [{ key: "mine", operator: "Exists" }] },
        { terminationGracePeriodSeconds: 5 },
        { containers: [container("a")] },
        { hostname: "h" },
        { serviceAccountName: "other" },
      ],
      async (spec) => client.patch(pod([]), { merge: { spec } }),
    );
    await client.patch(pod([]), {
      strategic: { spec: { containers: [{ name: "a", image: "" }] } },
    });
    await client.patch(pod([]), {
      strategic: { spec: { tolerations: [{ key: "mine", operator: "Exists" }] } },
    });
  }),
  scenario("statuses and conditions of a pod", async (client) => {
    await client.create(pod([container("a")], { nodeName: "n" }));
    await forEachInOrder<JsonObject>(
      [
        { phase: "Running", podIP: "10.1.1.1", startTime: "2024-01-01T00:00:00Z" },
        { podIPs: [{ ip: "10.1.1.1" }] },
        { podIPs: [{ ip: "10.1.1.1" }, { ip: "fd00::1" }] },
        {
          containerStatuses: [
            {
              name: "a",
              image: "a",
              imageID: "",
              restartCount: 0,
              ready: true,
              state: { running: { startedAt: "2024-01-01T00:00:00Z" } },
            },
          ],
        },
        { conditions: [{ type: "Ready", status: "True", observedGeneration: 1 }] },
        { nominatedNodeName: "m" },
      ],
      async (status) =>
        client.patch(
          pod([]),
          { strategic: { status } },
          { subresource: "status", fieldManager: "kubelet" },
        ),
    );
    await client.apply(
      identityOf(pod([]), { status: { conditions: [{ type: "Mine", status: "True" }] } }),
      { fieldManager: "readiness-controller" },
      "status",
    );
  }),
]);
