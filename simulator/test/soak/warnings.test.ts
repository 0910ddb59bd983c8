import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { compareScenarios } from "./harness/compare-servers.ts";
import { scenario } from "./harness/scenario.ts";
import { forEachInOrder } from "./harness/sequential.ts";
import {
  clusterScopedObject,
  container,
  deployment,
  job,
  namespacedObject,
  pod,
  secret,
  service,
  workload,
} from "./objects/objects.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses. `$ns` stands for the scenario's namespace. `$ns-wide` names its cluster-scoped object.

const DUPLICATE_ENV = { env: [{ name: "A" }, { name: "B" }, { name: "A" }, { name: "A" }] };

compareScenarios("warnings", [
  scenario("about a pod", async (client) => {
    await forEachInOrder<JsonObject>(
      [
        { nodeSelector: { "beta.kubernetes.io/os": "linux", a: "b" } },
        {
          topologySpreadConstraints: [
            { maxSkew: 1, topologyKey: "z", whenUnsatisfiable: "DoNotSchedule" },
          ],
        },
        { hostAliases: [{ ip: "1.1.1.1" }, { ip: "1.1.1.1" }] },
        { imagePullSecrets: [{ name: "a" }, {}] },
        { terminationGracePeriodSeconds: -1 },
        { volumes: [{ name: "v", gitRepo: { repository: "x" } }] },
        { volumes: [{ name: "v", emptyDir: { sizeLimit: "0.1" } }] },
        {
          affinity: {
            podAffinity: {
              requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: "z" }],
            },
            nodeAffinity: {
              requiredDuringSchedulingIgnoredDuringExecution: {
                nodeSelectorTerms: [
                  { matchExpressions: [{ key: "beta.kubernetes.io/arch", operator: "Exists" }] },
                ],
              },
            },
          },
        },
      ],
      async (spec) => client.create(pod([container("a")], spec), { dryRun: "All" }),
    );
  }),
  scenario("about containers", async (client) => {
    await forEachInOrder<JsonObject>(
      [
        DUPLICATE_ENV,
        { resources: { requests: { memory: "100m" }, limits: { memory: "1500m" } } },
        { ports: [{ containerPort: 80 }, { containerPort: 80 }] },
        {
          ports: [
            { containerPort: 80, name: "a" },
            { containerPort: 80, protocol: "UDP" },
          ],
        },
      ],
      async (extraFields) => client.create(pod([container("a", extraFields)]), { dryRun: "All" }),
    );
    await client.create(
      pod([
        container("a", { ports: [{ containerPort: 80 }] }),
        container("b", { ports: [{ containerPort: 80 }], ...DUPLICATE_ENV }),
      ]),
      { dryRun: "All" },
    );
    await client.create(
      pod([container("a")], { initContainers: [container("i", DUPLICATE_ENV)] }),
      {
        dryRun: "All",
      },
    );
  }),
  scenario("about a Deployment's template, on each update", async (client) => {
    await client.create(deployment([container("a", DUPLICATE_ENV)]));
    await client.patch(deployment(), { merge: { metadata: { labels: { a: "1" } } } });
    await client.patch(deployment(), { merge: { spec: { replicas: 3 } } });
    await client.patch(deployment(), { merge: { spec: { replicas: 4 } } }, { dryRun: "All" });
    await client.update(deployment([container("a", DUPLICATE_ENV)]));
  }),
  scenario("about other workloads", async (client) => {
    const template = {
      metadata: { labels: { app: "x" } },
      spec: { containers: [container("a", DUPLICATE_ENV)] },
    };
    await forEachInOrder(["StatefulSet", "DaemonSet", "ReplicaSet"], async (kind) => {
      await client.create(workload(kind, { template }), { dryRun: "All" });
      await client.create({ ...workload(kind), metadata: { name: "a.b" } }, { dryRun: "All" });
    });
    await client.create(workload("StatefulSet", { revisionHistoryLimit: -1 }), { dryRun: "All" });
    await client.create({ ...deployment(), metadata: { name: "a.b" } }, { dryRun: "All" });
    await client.create({ ...job(), metadata: { name: "a.b" } }, { dryRun: "All" });
    await client.create({ ...pod([container("a")]), metadata: { name: "a.b" } }, { dryRun: "All" });
    await client.create(
      job({ completionMode: "Indexed", completions: 200000, parallelism: 20000 }),
      {
        dryRun: "All",
      },
    );
  }),
  scenario("about Ingresses and Services", async (client) => {
    const annotations = { "kubernetes.io/ingress.class": "x" };
    await client.create(
      namespacedObject("networking.k8s.io/v1", "Ingress", {
        metadata: { name: "x", annotations },
        spec: { defaultBackend: { service: { name: "x", port: { number: 1 } } } },
      }),
      { dryRun: "All" },
    );
    await forEachInOrder<JsonObject>(
      [
        { externalIPs: ["1.1.1.1"] },
        { clusterIP: "None", sessionAffinity: "ClientIP" },
        { type: "LoadBalancer", loadBalancerIP: "1.1.1.1" },
        { externalName: "a.b" },
      ],
      async (spec) => {
        await client.create(service([{ port: 80 }], spec));
        await client.delete(service([]));
      },
    );
    await client.create(
      {
        ...service([{ port: 80 }]),
        metadata: { name: "x", annotations: { "service.kubernetes.io/topology-mode": "auto" } },
      },
      { dryRun: "All" },
    );
    await client.create(service([{ port: 80 }, { port: 80, name: "b" }]), { dryRun: "All" });
  }),
  scenario("about cluster-scoped and other kinds", async (client) => {
    const hostPath = { path: "/x" };
    const volume = { capacity: { storage: "1Gi" }, accessModes: ["ReadWriteOnce"] };
    await forEachInOrder<JsonObject>(
      [
        clusterScopedObject("v1", "PersistentVolume", {
          spec: { ...volume, hostPath, persistentVolumeReclaimPolicy: "Recycle" },
        }),
        clusterScopedObject("v1", "PersistentVolume", {
          spec: { ...volume, hostPath, capacity: { storage: "100m" } },
        }),
        clusterScopedObject("v1", "Node", { spec: { podCIDR: "10.0.0.0/8", externalID: "x" } }),
        clusterScopedObject("v1", "Namespace", {
          metadata: { name: "$ns-wide", labels: { "pod-security.kubernetes.io/enforce": "bogus" } },
        }),
        clusterScopedObject("v1", "Namespace", { metadata: { name: "kube-bogus" } }),
      ],
      async (object) => client.create(object, { dryRun: "All" }),
    );
    await client.create(secret({}, { type: "kubernetes.io/service-account-token" }), {
      dryRun: "All",
    });
    await client.create(
      namespacedObject("v1", "PersistentVolumeClaim", {
        metadata: { name: "x", annotations: { "volume.beta.kubernetes.io/storage-class": "x" } },
        spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "100m" } } },
      }),
      { dryRun: "All" },
    );
    await client.create(
      namespacedObject("policy/v1", "PodDisruptionBudget", {
        spec: { minAvailable: 1, selector: { matchLabels: { "bad key!": "x" } } },
      }),
      { dryRun: "All" },
    );
  }),
]);
