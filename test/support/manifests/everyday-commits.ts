import type { Json, JsonObject } from "../../../src/core/model/object/json.ts";

interface Notes {
  /** The row of the manual's table that says why Lockstep refuses it. */
  readonly difference?: string;
  /** A take-over rewrites the list, and reports that once. */
  readonly hasRepeats?: true;
  /** Why kubectl and Helm 3 end with another object. */
  readonly endsOtherwise?: string;
}

/** Two versions of one object. The test adds the name. */
export interface EverydayCommit extends Notes {
  readonly what: string;
  readonly before: JsonObject;
  readonly after: JsonObject;
}

type Build = (part: JsonObject) => JsonObject;
type Change = readonly [what: string, before: JsonObject, after: JsonObject, notes?: Notes];

function changesOf(build: Build, ...changes: readonly Change[]): readonly EverydayCommit[] {
  return changes.map(([what, before, after, notes]) => ({
    what,
    before: build(before),
    after: build(after),
    ...notes,
  }));
}

function kind(apiVersion: string, name: string, common: JsonObject = {}): Build {
  return (part) => ({ apiVersion, kind: name, ...common, ...part });
}

function specOf(apiVersion: string, name: string, common: JsonObject = {}): Build {
  return (spec) => ({ apiVersion, kind: name, spec: { ...common, ...spec } });
}

const LABELS = { app: "web" };
const SELECTOR = { matchLabels: LABELS };
const CONTAINER = { name: "web", image: "web:1.0.0" };

function template(spec: JsonObject = {}, metadata: JsonObject = {}): JsonObject {
  return { metadata: { labels: LABELS, ...metadata }, spec: { containers: [CONTAINER], ...spec } };
}

const WORKLOAD = { replicas: 0, selector: SELECTOR, template: template() };
const deployment = specOf("apps/v1", "Deployment", WORKLOAD);

function pod(spec: JsonObject): JsonObject {
  return deployment({ template: template(spec) });
}

function container(fields: JsonObject): JsonObject {
  return pod({ containers: [{ ...CONTAINER, ...fields }] });
}

function env(...items: readonly Json[]): JsonObject {
  return { env: items };
}

function ports(...items: readonly Json[]): JsonObject {
  return { ports: items };
}

function volume(source: JsonObject): JsonObject {
  return { volumes: [{ name: "data", ...source }] };
}

function claims(extra: JsonObject): JsonObject {
  const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
  return { volumeClaimTemplates: [{ metadata: { name: "data" }, spec, ...extra }] };
}

function backend(port: JsonObject): JsonObject {
  return { defaultBackend: { service: { name: "web", port } } };
}

function roleRef(name: string): JsonObject {
  return { roleRef: { apiGroup: RBAC, kind: "ClusterRole", name } };
}

function aggregated(role: string): JsonObject {
  const matchLabels = { [`${RBAC}/aggregate-to-${role}`]: "true" };
  return { rules: [], aggregationRule: { clusterRoleSelectors: [{ matchLabels }] } };
}

const RBAC = "rbac.authorization.k8s.io";
const READER = { subjects: [{ kind: "ServiceAccount", name: "reader", namespace: "default" }] };
const HTTP = { httpGet: { path: "/", port: 80 } };
const EXEC = { exec: { command: ["true"] } };
const PLAIN = { name: "A", value: "1" };
const FROM_FIELD = { name: "A", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } };
const FROM_SECRET = {
  name: "A",
  valueFrom: { secretKeyRef: { name: "s", key: "k", optional: true } },
};
const CONFIG = { configMap: { name: "c", optional: true } };
const LIMITS = { resources: { limits: { cpu: "1" } } };
const BALANCER = { type: "LoadBalancer", externalTrafficPolicy: "Local" };
const EXTERNAL = { type: "ExternalName", externalName: "db.example" };
const RULE = { apiGroups: [""], resources: ["pods"], verbs: ["get"] };
const NO_NODE = template({ nodeSelector: { pool: "none" } });

// biome-ignore format: a table
export const BUILT_IN_COMMITS: readonly EverydayCommit[] = [
  ...changesOf(container,
    ["a new image", {}, { image: "web:1.1.0" }],
    ["a variable goes from value to valueFrom", env(PLAIN), env(FROM_FIELD)],
    ["a variable goes from valueFrom to value", env(FROM_FIELD), env(PLAIN)],
    ["a variable changes its source", env(FROM_FIELD), env(FROM_SECRET)],
    ["a variable loses its value", env(PLAIN), env({ name: "A", value: null })],
    ["a variable has an empty value beside valueFrom", env(PLAIN), env({ ...FROM_FIELD, value: "" })],
    ["a variable is set twice", env(PLAIN, { name: "A", value: "2" }), env(PLAIN, { name: "A", value: "3" }), { hasRepeats: true }],
    ["a variable extends itself", env(PLAIN, { name: "A", value: "$(A):2" }), env(PLAIN, { name: "A", value: "$(A):2" }), { difference: "A list item that is repeated with other content" }],
    ["variables change their order", env(PLAIN, { name: "B" }), env({ name: "B" }, PLAIN)],
    ["the variables become null", env(PLAIN), { env: null }],
    ["a probe goes from HTTP to a command", { livenessProbe: HTTP }, { livenessProbe: EXEC }],
    ["a probe goes from HTTP to gRPC", { readinessProbe: HTTP }, { readinessProbe: { grpc: { port: 80 } } }],
    ["a probe's old handler is set to null", { livenessProbe: HTTP }, { livenessProbe: { ...EXEC, httpGet: null } }],
    ["a probe is removed", { livenessProbe: HTTP }, {}],
    ["a probe becomes null", { livenessProbe: HTTP }, { livenessProbe: null }],
    ["a hook changes its handler", { lifecycle: { preStop: HTTP } }, { lifecycle: { preStop: EXEC } }],
    ["a port changes its number", ports({ name: "http", containerPort: 80 }), ports({ name: "http", containerPort: 81 })],
    ["a port has a null protocol", ports({ containerPort: 80, protocol: null }), ports({ containerPort: 81, protocol: null })],
    ["a port has an empty protocol", ports({ containerPort: 80, protocol: "" }), ports({ name: "http", containerPort: 80, protocol: "" })],
    ["a port is listed with and without a name", ports({ containerPort: 80 }, { name: "http", containerPort: 80, protocol: "TCP" }), ports({ containerPort: 81 }, { name: "http", containerPort: 81, protocol: "TCP" }), { hasRepeats: true }],
    ["a port has two names", ports({ name: "a", containerPort: 80 }, { name: "b", containerPort: 80 }), ports({ name: "a", containerPort: 80 }, { name: "b", containerPort: 80 }), { difference: "A list item that is repeated with other content" }],
    ["resources become empty", LIMITS, { resources: {} }],
    ["quantities are numbers", LIMITS, { resources: { limits: { cpu: 0.5, memory: 1_000_000_000 } } }],
    ["a limit becomes null", LIMITS, { resources: { limits: { cpu: null, memory: "1Gi" } } }, { endsOtherwise: "They drop the limit, and an apply stores zero." }],
    ["a limit becomes null beside a request", LIMITS, { resources: { limits: { cpu: null }, requests: { cpu: "1" } } }],
    ["a container is renamed", {}, { name: "main" }],
    ["an unknown field has no value", { hostname: null }, { hostname: null, image: "web:1.1.0" }],
    ["an unknown field has a value", {}, { hostname: "web" }, { difference: "A field that the kind does not have" }],
  ),
  ...changesOf(pod,
    ["a volume goes from emptyDir to a ConfigMap", volume({ emptyDir: {} }), volume(CONFIG)],
    ["a volume goes from a ConfigMap to a Secret", volume(CONFIG), volume({ secret: { secretName: "s", optional: true } })],
    ["a volume goes from hostPath to emptyDir", volume({ hostPath: { path: "/data" } }), volume({ emptyDir: {} })],
    ["a volume gets its first source", volume({}), volume(CONFIG)],
    ["an emptyDir loses its settings", volume({ emptyDir: { medium: "Memory" } }), volume({ emptyDir: {} })],
    ["the service account is removed", { serviceAccountName: "default" }, {}, { endsOtherwise: "They keep a default that no longer fits." }],
    ["the service account becomes null", { serviceAccountName: "default" }, { serviceAccountName: null }, { endsOtherwise: "They keep a default that no longer fits." }],
    ["the service account becomes empty", { serviceAccountName: "default" }, { serviceAccountName: "" }, { endsOtherwise: "They keep a default that no longer fits." }],
    ["a pull secret has no name", { imagePullSecrets: [{ name: null }] }, { imagePullSecrets: [{ name: null }], hostname: "web" }],
    ["a pull secret is empty", { imagePullSecrets: [{}] }, { imagePullSecrets: [{}], hostname: "web" }],
    ["an address has two host aliases", { hostAliases: [{ ip: "192.0.2.1", hostnames: ["a"] }, { ip: "192.0.2.1", hostnames: ["b"] }] }, { hostAliases: [{ ip: "192.0.2.1", hostnames: ["a"] }, { ip: "192.0.2.1", hostnames: ["c"] }] }, { hasRepeats: true }],
    ["a pull secret is null", { imagePullSecrets: [null] }, { imagePullSecrets: [{ name: "a" }] }],
    ["a node selector changes its key", { nodeSelector: { a: "1" } }, { nodeSelector: { b: "1" } }],
    ["the security context becomes empty", { securityContext: { runAsUser: 1 } }, { securityContext: {} }],
    ["the host's network is turned off", { hostNetwork: true }, { hostNetwork: false }],
  ),
  ...changesOf(deployment,
    ["a Deployment changes to Recreate", {}, { strategy: { type: "Recreate" } }],
    ["a Deployment changes from a tuned rolling update to Recreate", { strategy: { rollingUpdate: { maxSurge: 2 } } }, { strategy: { type: "Recreate" } }],
    ["a Deployment changes from Recreate to the default", { strategy: { type: "Recreate" } }, {}],
    ["a template has a null timestamp and null annotations", {}, { template: template({}, { creationTimestamp: null, annotations: null }) }],
    ["a selector changes", {}, { selector: { matchLabels: { app: "new" } }, template: template({}, { labels: { app: "new" } }) }, { difference: "A change of an immutable field" }],
  ),
  ...changesOf(specOf("apps/v1", "StatefulSet", { ...WORKLOAD, serviceName: "web" }),
    ["a StatefulSet changes to OnDelete", {}, { updateStrategy: { type: "OnDelete" } }],
    ["a claim template gains its kind and an empty status", claims({}), claims({ apiVersion: "v1", kind: "PersistentVolumeClaim", status: {} })],
  ),
  ...changesOf(specOf("apps/v1", "DaemonSet", { selector: SELECTOR, template: NO_NODE }),
    ["a DaemonSet changes to OnDelete", {}, { updateStrategy: { type: "OnDelete" } }, { endsOtherwise: "They keep a default that no longer fits." }],
    ["a DaemonSet starts to surge", {}, { updateStrategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } } }],
  ),
  ...changesOf(specOf("batch/v1", "CronJob", { suspend: true, jobTemplate: { spec: { template: template({ restartPolicy: "Never" }) } } }),
    ["a CronJob gets a new schedule", { schedule: "0 0 * * *" }, { schedule: "0 1 * * *", timeZone: "Etc/UTC" }],
  ),
  ...changesOf(specOf("v1", "Service", { selector: LABELS, ports: [{ name: "http", port: 80 }] }),
    ["a Service becomes a NodePort", {}, { type: "NodePort" }],
    ["a NodePort becomes a ClusterIP", { type: "NodePort" }, { type: "ClusterIP" }],
    ["a NodePort becomes a ClusterIP with a null node port", { type: "NodePort" }, ports({ name: "http", port: 80, nodePort: null })],
    ["a NodePort changes its port", { type: "NodePort" }, { type: "NodePort", ...ports({ name: "http", port: 81 }) }],
    ["a LoadBalancer becomes a ClusterIP", BALANCER, {}],
    ["a Service has a node port of zero", { type: "NodePort" }, { type: "NodePort", ...ports({ name: "http", port: 80, nodePort: 0 }) }],
    ["a LoadBalancer becomes a NodePort", BALANCER, { type: "NodePort" }],
    ["a Service becomes an ExternalName", {}, EXTERNAL],
    ["a headless Service becomes an ExternalName", { clusterIP: "None" }, EXTERNAL],
    ["an ExternalName becomes a ClusterIP", EXTERNAL, {}],
    ["a Service has an empty clusterIP", { clusterIP: "" }, { clusterIP: "", publishNotReadyAddresses: true }],
    ["a Service loses its session affinity", { sessionAffinity: "ClientIP" }, {}],
    ["a Service gets a UDP port with the same number", {}, ports({ name: "http", port: 80 }, { name: "quic", port: 80, protocol: "UDP" }), { endsOtherwise: "They merge ports by number alone." }],
    ["a Service's port has a null protocol", ports({ port: 80, protocol: null }), ports({ port: 80, protocol: null, targetPort: 81 })],
    ["a Service loses its selector", {}, { selector: null }],
  ),
  ...changesOf(kind("v1", "ConfigMap"),
    ["a key moves to binaryData", { data: { a: "1" } }, { binaryData: { a: "MQ==" } }],
    ["a ConfigMap loses all keys", { data: { a: "1" } }, { data: null }],
    ["an exported object has the server's metadata", { data: { a: "1" } }, { data: { a: "2" }, metadata: { creationTimestamp: "2020-01-01T00:00:00Z", generation: 3, selfLink: "/x" } }],
    ["a label has no value", { metadata: { labels: { a: "1" } } }, { metadata: { labels: { a: null } } }],
    ["a finalizer is listed twice", { metadata: { finalizers: ["example.org/a", "example.org/a"] } }, { metadata: { finalizers: ["example.org/a", "example.org/a"] }, data: { a: "1" } }, { hasRepeats: true }],
  ),
  ...changesOf(kind("v1", "Secret"),
    ["a Secret goes from data to stringData", { data: { a: "MQ==" } }, { stringData: { a: "2" } }],
    ["a Secret's value has line breaks in its base64", { data: { a: "MQ==" } }, { data: { a: "MTIz\nNDU2\n" } }],
  ),
  ...changesOf(kind("v1", "ServiceAccount"),
    ["an account lists a Secret twice", { secrets: [{ name: "a" }, { name: "a" }] }, { secrets: [{ name: "a" }, { name: "a" }], automountServiceAccountToken: false }, { hasRepeats: true }],
  ),
  ...changesOf(kind(`${RBAC}/v1`, "Role"),
    ["a Role loses all rules", { rules: [RULE] }, { rules: [] }],
  ),
  ...changesOf(kind(`${RBAC}/v1`, "ClusterRole"),
    ["a ClusterRole becomes aggregated", { rules: [RULE] }, aggregated("view")],
    ["an aggregated ClusterRole with empty rules gets another selector", aggregated("edit"), aggregated("view")],
    ["a ClusterRole names a namespace", { rules: [RULE] }, { rules: [RULE, RULE], metadata: { namespace: "default" } }],
  ),
  ...changesOf(kind(`${RBAC}/v1`, "RoleBinding", READER),
    ["a RoleBinding gets another role", roleRef("view"), roleRef("system:discovery")],
    ["a RoleBinding loses its subjects", roleRef("view"), { ...roleRef("view"), subjects: null }],
    ["a RoleBinding leaves its role's group empty", { roleRef: { apiGroup: "", kind: "ClusterRole", name: "view" } }, { roleRef: { apiGroup: "", kind: "ClusterRole", name: "view" }, subjects: [] }],
  ),
  ...changesOf(kind(`${RBAC}/v1`, "ClusterRoleBinding", READER),
    ["a ClusterRoleBinding gets another role", roleRef("system:basic-user"), roleRef("system:discovery")],
  ),
  ...changesOf(specOf("v1", "PersistentVolumeClaim", { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } }),
    ["a claim has keys without a value", { storageClassName: null, volumeName: null }, { storageClassName: null, volumeMode: null }],
  ),
  ...changesOf(specOf("policy/v1", "PodDisruptionBudget", { selector: SELECTOR }),
    ["a budget goes from minAvailable to maxUnavailable", { minAvailable: 1 }, { maxUnavailable: 1 }],
  ),
  ...changesOf(specOf("autoscaling/v2", "HorizontalPodAutoscaler", { maxReplicas: 3, scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name: "absent" } }),
    ["an autoscaler loses its behavior", { behavior: { scaleDown: { stabilizationWindowSeconds: 60 } } }, {}],
  ),
  ...changesOf(specOf("networking.k8s.io/v1", "Ingress"),
    ["an Ingress names its port", backend({ number: 80 }), backend({ name: "http" })],
  ),
  ...changesOf(specOf("networking.k8s.io/v1", "NetworkPolicy"),
    ["a policy comes to select all pods", { podSelector: SELECTOR }, { podSelector: {} }],
  ),
];

/** The schema of the custom kind that `customCommits` writes. */
export const PLUGIN_SCHEMA: JsonObject = {
  type: "object",
  properties: {
    version: { type: "string" },
    note: { type: "string" },
    mode: { type: "string", enum: ["a", "b"] },
    size: { type: "integer", default: 1 },
    limit: { type: "integer", nullable: true },
    args: { type: "array", items: { type: "string" } },
    config: { type: "object", additionalProperties: { type: "string" } },
    steps: {
      type: "array",
      items: { type: "object", properties: { name: { type: "string" }, run: { type: "string" } } },
    },
  },
};

export function customCommits(apiVersion: string): readonly EverydayCommit[] {
  const unset = { note: null, mode: null, size: null, args: null, config: null };
  const set = { note: "a", mode: "a", size: 2, args: ["a"], config: { a: "1" } };
  // biome-ignore format: a table
  return changesOf(specOf(apiVersion, "Plugin", { version: "1.0.0" }),
    ["a custom resource has keys without a value", unset, { ...unset, version: "1.1.0" }],
    ["a custom resource's values become null", set, unset],
    ["a custom resource's nulls get values", unset, set],
    ["a nullable field keeps its null", { limit: null, note: null }, { limit: null, note: null, version: "1.1.0" }],
    ["nulls are in a list's items and in a map", { steps: [{ name: "a", run: null }] }, { steps: [{ name: "b", run: null }], config: { "a.b/c": null, d: "1" } }],
    ["a custom resource's map becomes empty", set, { config: {}, args: [] }],
    ["a custom resource's map keeps only a null", set, { config: { a: null } }],
    ["a custom resource's unknown field has no value", { other: null }, { other: null, version: "1.1.0" }],
  );
}
