import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { compareScenarios } from "../harness/compare-servers.ts";
import { type Scenario, scenario } from "../harness/scenario.ts";
import { forEachInOrder } from "../harness/sequential.ts";
import {
  clusterScopedObject,
  container,
  deployment,
  job,
  namespacedObject,
  service,
  workload,
} from "../objects/objects.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses.

/** Tests which fields are immutable, with one merge patch of the spec per change. */
function specChangeScenario(object: JsonObject, specs: readonly JsonObject[]): Scenario {
  return scenario(`changes to a ${textAt(object, "kind") ?? ""}`, async (client) => {
    await client.create(object, { fieldManager: "alice" });
    await forEachInOrder(specs, async (spec) =>
      client.patch(object, { merge: { spec } }, { fieldManager: "bob" }),
    );
  });
}

const CLAIM = namespacedObject("v1", "PersistentVolumeClaim", {
  spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
});
const RBAC_GROUP = "rbac.authorization.k8s.io";

compareScenarios("changes", [
  specChangeScenario(deployment(), [
    { replicas: 5, paused: true },
    { selector: { matchLabels: { app: "y" } } },
    { strategy: { type: "Recreate" } },
    { strategy: { type: "Recreate", rollingUpdate: null } },
    { strategy: { type: "RollingUpdate", rollingUpdate: { maxSurge: 0, maxUnavailable: 0 } } },
    {
      strategy: { type: "RollingUpdate", rollingUpdate: { maxSurge: "150%", maxUnavailable: "x" } },
    },
    { progressDeadlineSeconds: 5, minReadySeconds: 10 },
    { template: { spec: { restartPolicy: "OnFailure" } } },
    { template: { spec: { activeDeadlineSeconds: 5 } } },
  ]),
  specChangeScenario(workload("StatefulSet", { serviceName: "x" }), [
    { replicas: 5 },
    { serviceName: "y" },
    { podManagementPolicy: "Parallel" },
    { updateStrategy: { type: "OnDelete" } },
    { updateStrategy: { type: "OnDelete", rollingUpdate: null } },
    { volumeClaimTemplates: [{ metadata: { name: "d" }, spec: {} }] },
    { persistentVolumeClaimRetentionPolicy: { whenDeleted: "Delete" } },
    { minReadySeconds: 5, ordinals: { start: 2 } },
  ]),
  specChangeScenario(workload("DaemonSet"), [
    { template: { spec: { containers: [container("other")] } } },
    { selector: { matchLabels: { app: "y" } } },
    { updateStrategy: { rollingUpdate: { maxUnavailable: 0, maxSurge: 0 } } },
    { updateStrategy: { rollingUpdate: { maxUnavailable: 2 } } },
    { minReadySeconds: -1 },
  ]),
  specChangeScenario(job({ completions: 2 }), [
    { completions: 3 },
    { parallelism: 2, suspend: true },
    { backoffLimit: 1, activeDeadlineSeconds: 5, ttlSecondsAfterFinished: 5 },
    { template: { spec: { containers: [container("other")] } } },
    { template: { spec: { nodeSelector: { a: "b" } } } },
    { completionMode: "Indexed" },
    { manualSelector: true },
  ]),
  specChangeScenario(
    namespacedObject("batch/v1", "CronJob", {
      spec: { schedule: "@daily", jobTemplate: { spec: job()["spec"] ?? {} } },
    }),
    [
      { schedule: "* * * * *", suspend: true },
      { schedule: "61 * * * *" },
      { schedule: "x" },
      { schedule: "" },
      { timeZone: "Europe/Berlin" },
      { timeZone: "Nowhere/Town" },
      { concurrencyPolicy: "Bogus" },
      { startingDeadlineSeconds: -1, successfulJobsHistoryLimit: -1 },
    ],
  ),
  specChangeScenario(CLAIM, [
    { resources: { requests: { storage: "2Gi" } } },
    { accessModes: ["ReadWriteMany"] },
    { storageClassName: "x" },
    { volumeName: "v" },
    { volumeMode: "Block" },
  ]),
  specChangeScenario(service([{ port: 80, name: "http" }]), [
    { ports: [{ port: 81, name: "http" }] },
    { clusterIP: "10.0.0.9" },
    { clusterIP: "None" },
    { type: "NodePort" },
    { externalTrafficPolicy: "Local" },
    { type: "LoadBalancer" },
    { allocateLoadBalancerNodePorts: false },
    { type: "ClusterIP" },
    { sessionAffinity: "ClientIP", sessionAffinityConfig: { clientIP: { timeoutSeconds: 5 } } },
    { sessionAffinity: "None" },
    { publishNotReadyAddresses: true, trafficDistribution: "PreferClose" },
    { ipFamilies: ["IPv6"] },
    { ipFamilyPolicy: "RequireDualStack" },
    { type: "ExternalName", externalName: "example.com" },
  ]),
  specChangeScenario(
    namespacedObject("networking.k8s.io/v1", "Ingress", {
      spec: { defaultBackend: { service: { name: "x", port: { number: 80 } } } },
    }),
    [
      { ingressClassName: "nginx" },
      { ingressClassName: "Bad Name" },
      { defaultBackend: null },
      { defaultBackend: { service: { name: "x", port: {} } } },
      { rules: [{ host: "*.example.com" }, { host: "1.2.3.4" }, { host: "Bad Host" }] },
      { rules: [{ http: { paths: [{ path: "x", pathType: "Prefix", backend: {} }] } }] },
      { tls: [{ hosts: ["a.example"], secretName: "x" }] },
    ],
  ),
  specChangeScenario(
    namespacedObject("policy/v1", "PodDisruptionBudget", { spec: { minAvailable: 1 } }),
    [
      { minAvailable: "50%" },
      { minAvailable: "150%" },
      { maxUnavailable: 1 },
      { minAvailable: null, maxUnavailable: 1 },
      { selector: { matchExpressions: [{ key: "a", operator: "In" }] } },
      { unhealthyPodEvictionPolicy: "Bogus" },
    ],
  ),
  specChangeScenario(
    namespacedObject("autoscaling/v2", "HorizontalPodAutoscaler", {
      spec: {
        scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name: "x" },
        maxReplicas: 3,
      },
    }),
    [
      { minReplicas: 2 },
      { minReplicas: 5 },
      { maxReplicas: 0 },
      { minReplicas: 0 },
      { metrics: [{ type: "Resource", resource: { name: "cpu", target: { type: "Bogus" } } }] },
      { behavior: { scaleDown: { stabilizationWindowSeconds: 5000 } } },
    ],
  ),
  scenario("changes to a role binding", async (client) => {
    const binding = namespacedObject(`${RBAC_GROUP}/v1`, "RoleBinding", {
      roleRef: { kind: "Role", name: "x", apiGroup: RBAC_GROUP },
      subjects: [{ kind: "User", name: "a" }],
    });
    await client.create(binding);
    await client.patch(binding, { merge: { roleRef: { name: "y" } } });
    await client.patch(binding, { merge: { subjects: [{ kind: "Bogus", name: "a" }] } });
    await client.patch(binding, { merge: { subjects: [{ kind: "ServiceAccount", name: "a" }] } });
    await client.create({ ...binding, metadata: { name: "y" }, roleRef: {} });
    await client.create(namespacedObject(`${RBAC_GROUP}/v1`, "Role", { rules: [{ verbs: [] }] }));
    await client.create(
      namespacedObject(`${RBAC_GROUP}/v1`, "Role", {
        rules: [{ nonResourceURLs: ["/"], verbs: ["get"] }],
      }),
    );
  }),
  scenario("changes to a StorageClass and an IngressClass", async (client) => {
    const storageClass = clusterScopedObject("storage.k8s.io/v1", "StorageClass", {
      provisioner: "a.b/c",
    });
    await client.create(storageClass);
    await forEachInOrder<JsonObject>(
      [
        { provisioner: "d.e/f" },
        { reclaimPolicy: "Retain" },
        { volumeBindingMode: "WaitForFirstConsumer" },
        { allowVolumeExpansion: true },
        { parameters: { a: "b" } },
      ],
      async (merge) => client.patch(storageClass, { merge }),
    );
    const ingressClass = clusterScopedObject("networking.k8s.io/v1", "IngressClass", {
      spec: { controller: "example.com/c" },
    });
    await client.create(ingressClass);
    await client.patch(ingressClass, { merge: { spec: { controller: "example.com/d" } } });
  }),
]);
