import { compareScenarios } from "./harness/compare-servers.ts";
import { defaultsScenario } from "./objects/defaults-scenario.ts";
import {
  clusterScopedObject,
  configMap,
  container,
  namespacedObject,
  secret,
  service,
  template,
} from "./objects/objects.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses. `$ns` stands for the scenario's namespace.

compareScenarios("defaults", [
  defaultsScenario("a ConfigMap", configMap({ a: "1" })),
  defaultsScenario("a Secret", secret({ a: "YQ==" })),
  defaultsScenario("a Secret with stringData", {
    ...secret({ b: "Yg==" }),
    stringData: { a: "a", b: "c" },
  }),
  defaultsScenario("a Service", service([{ port: 80 }])),
  defaultsScenario(
    "a Service without selector or address",
    namespacedObject("v1", "Service", {
      spec: { clusterIP: "None", ports: [{ port: 80, name: "a", targetPort: "b" }] },
    }),
  ),
  defaultsScenario("a NodePort Service", service([{ port: 80 }], { type: "NodePort" })),
  defaultsScenario("a LoadBalancer Service", service([{ port: 80 }], { type: "LoadBalancer" })),
  defaultsScenario(
    "an ExternalName Service",
    namespacedObject("v1", "Service", {
      spec: { type: "ExternalName", externalName: "example.com" },
    }),
  ),
  defaultsScenario(
    "a claim",
    namespacedObject("v1", "PersistentVolumeClaim", {
      spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
    }),
  ),
  defaultsScenario(
    "a volume",
    clusterScopedObject("v1", "PersistentVolume", {
      spec: {
        capacity: { storage: "1Gi" },
        accessModes: ["ReadWriteOnce"],
        hostPath: { path: "/x" },
      },
    }),
  ),
  defaultsScenario("a service account", namespacedObject("v1", "ServiceAccount", {})),
  defaultsScenario(
    "an Ingress",
    namespacedObject("networking.k8s.io/v1", "Ingress", {
      spec: {
        rules: [
          {
            host: "a.example",
            http: {
              paths: [
                {
                  path: "/",
                  pathType: "Prefix",
                  backend: { service: { name: "x", port: { number: 80 } } },
                },
              ],
            },
          },
        ],
      },
    }),
  ),
  defaultsScenario(
    "a network policy",
    namespacedObject("networking.k8s.io/v1", "NetworkPolicy", {
      spec: { podSelector: {}, ingress: [{ from: [{ podSelector: {} }], ports: [{ port: 80 }] }] },
    }),
  ),
  defaultsScenario(
    "an egress network policy",
    namespacedObject("networking.k8s.io/v1", "NetworkPolicy", {
      spec: { podSelector: {}, egress: [{}] },
    }),
  ),
  defaultsScenario(
    "a disruption budget",
    namespacedObject("policy/v1", "PodDisruptionBudget", {
      spec: { minAvailable: 1, selector: { matchLabels: { app: "x" } } },
    }),
  ),
  defaultsScenario(
    "an autoscaler",
    namespacedObject("autoscaling/v2", "HorizontalPodAutoscaler", {
      spec: {
        scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name: "x" },
        maxReplicas: 3,
      },
    }),
  ),
  defaultsScenario(
    "a Role",
    namespacedObject("rbac.authorization.k8s.io/v1", "Role", {
      rules: [{ apiGroups: [""], resources: ["pods"], verbs: ["get"] }],
    }),
  ),
  defaultsScenario(
    "a RoleBinding",
    namespacedObject("rbac.authorization.k8s.io/v1", "RoleBinding", {
      roleRef: { kind: "Role", name: "x", apiGroup: "rbac.authorization.k8s.io" },
      subjects: [
        { kind: "User", name: "a" },
        { kind: "ServiceAccount", name: "b", namespace: "c" },
      ],
    }),
  ),
  defaultsScenario(
    "a ClusterRole",
    clusterScopedObject("rbac.authorization.k8s.io/v1", "ClusterRole", {
      rules: [{ nonResourceURLs: ["/x"], verbs: ["get"] }],
    }),
  ),
  defaultsScenario(
    "a Lease",
    namespacedObject("coordination.k8s.io/v1", "Lease", {
      spec: {
        holderIdentity: "a",
        leaseDurationSeconds: 15,
        renewTime: "2024-01-01T00:00:00.000000Z",
      },
    }),
  ),
  defaultsScenario(
    "an Event",
    namespacedObject("v1", "Event", {
      involvedObject: { kind: "Pod", name: "x", namespace: "$ns" },
      reason: "R",
      message: "m",
      type: "Normal",
      source: { component: "c" },
    }),
  ),
  defaultsScenario(
    "a priority class",
    clusterScopedObject("scheduling.k8s.io/v1", "PriorityClass", { value: 5 }),
  ),
  defaultsScenario(
    "a storage class",
    clusterScopedObject("storage.k8s.io/v1", "StorageClass", { provisioner: "example.com/p" }),
  ),
  defaultsScenario(
    "an ingress class",
    clusterScopedObject("networking.k8s.io/v1", "IngressClass", {
      spec: { controller: "example.com/c" },
    }),
  ),
  defaultsScenario("a Namespace", clusterScopedObject("v1", "Namespace", {})),
  defaultsScenario("a Node", clusterScopedObject("v1", "Node", {})),
  defaultsScenario(
    "Endpoints",
    namespacedObject("v1", "Endpoints", {
      subsets: [{ addresses: [{ ip: "10.1.0.1" }], ports: [{ port: 80 }] }],
    }),
  ),
  defaultsScenario(
    "an endpoint slice",
    namespacedObject("discovery.k8s.io/v1", "EndpointSlice", {
      addressType: "IPv4",
      endpoints: [{ addresses: ["10.1.0.1"] }],
      ports: [{ port: 80 }],
    }),
  ),
  defaultsScenario(
    "a quota",
    namespacedObject("v1", "ResourceQuota", { spec: { hard: { pods: "5" } } }),
  ),
  defaultsScenario(
    "a limit range",
    namespacedObject("v1", "LimitRange", {
      spec: { limits: [{ type: "Container", max: { cpu: "2" } }] },
    }),
  ),
  defaultsScenario(
    "a pod template",
    namespacedObject("v1", "PodTemplate", { template: template([container("a")]) }),
  ),
]);
