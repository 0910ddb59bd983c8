import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { AUTOSCALING } from "../cluster/server-features.ts";
import { configMapManifest, deployment, service } from "../manifests/kube-manifests.ts";
import { template } from "../manifests/workload-manifests.ts";
import { elasticObject } from "../rollout/elastic-objects.ts";

/** An object's first manifest, and merge patches for its possible changes. */
export interface ObjectTemplate {
  readonly body: JsonObject;
  /** A valid change, for the second of the test's two commits. */
  readonly next: JsonObject;
  /**
   * A change that the server rejects. Some are rejected only as an update of an existing object.
   */
  readonly refused: JsonObject;
  /** Foreign edits of the live object, which change, add or remove a field. */
  readonly edits: {
    readonly change: JsonObject;
    readonly add: JsonObject;
    readonly remove: JsonObject;
  };
}

/**
 * The new object's name, and the names of earlier objects that it can refer to. A name is empty if
 * there is no such object. A required reference then names the missing object `nobody`.
 */
export interface ObjectNames {
  readonly name: string;
  /** A Deployment or StatefulSet. */
  readonly workload: string;
  /** A ConfigMap. */
  readonly configMap: string;
  readonly role: string;
  readonly elasticsearch: string;
}

/** A foreign edit that adds a label, for kinds that have no other suitable field. */
export const ADD_LABEL: JsonObject = { metadata: { labels: { theirs: "9" } } };
const UNKNOWN_FIELD: JsonObject = { nobodyKnowsThis: "1" };

/** A generator for each namespaced kind. */
export const OBJECT_TEMPLATES = {
  ConfigMap: ({ name }) => ({
    body: configMapManifest(name, { mode: "1", kept: "x" }),
    next: { data: { mode: "2", kept: null } },
    refused: UNKNOWN_FIELD,
    edits: { ...changeAndRemoveEdits("data", "mode"), add: { data: { theirs: "9" } } },
  }),
  Secret: ({ name }) => ({
    body: { apiVersion: "v1", kind: "Secret", metadata: { name }, stringData: { mode: "1" } },
    next: { stringData: { mode: "2" } },
    refused: { type: "kubernetes.io/tls" },
    edits: { ...changeAndRemoveEdits("data", "mode", "OQ=="), add: { data: { theirs: "OQ==" } } },
  }),
  ServiceAccount: ({ name }) => ({
    body: { ...emptyObject("v1", "ServiceAccount", name), automountServiceAccountToken: false },
    next: { metadata: { labels: { tier: "2" } } },
    refused: UNKNOWN_FIELD,
    edits: {
      change: { automountServiceAccountToken: true },
      add: ADD_LABEL,
      remove: { automountServiceAccountToken: null },
    },
  }),
  Service: ({ name }) => ({
    body: service(name, { sessionAffinity: "ClientIP" }),
    next: { spec: { ports: [{ port: 81 }] } },
    refused: { spec: { clusterIP: "999.0.0.1" } },
    edits: {
      change: { spec: { sessionAffinity: "None" } },
      add: {
        spec: {
          ports: [
            { port: 80, name: "a" },
            { port: 99, name: "b" },
          ],
        },
      },
      remove: { spec: { selector: null } },
    },
  }),
  Deployment: ({ name, configMap: configMapName }) => ({
    body: deployment(name, {
      spec: { revisionHistoryLimit: 5 },
      ...podUsingConfigMap("web", configMapName),
    }),
    next: { spec: { template: template(name, "1.1.0") } },
    refused: { spec: { selector: { matchLabels: { app: "other" } } } },
    edits: workloadEdits(),
  }),
  StatefulSet: ({ name }) => ({
    body: {
      ...emptyObject("apps/v1", "StatefulSet", name),
      spec: {
        replicas: 1,
        serviceName: name,
        revisionHistoryLimit: 5,
        selector: { matchLabels: { app: name } },
        template: template(name, "1.0.0"),
      },
    },
    next: { spec: { template: template(name, "1.1.0") } },
    refused: { spec: { serviceName: "other", selector: { matchLabels: { app: "other" } } } },
    edits: workloadEdits(),
  }),
  Job: ({ name }) => ({
    body: {
      ...emptyObject("batch/v1", "Job", name),
      spec: { backoffLimit: 1, template: template(name, "1.0.0", { restartPolicy: "Never" }) },
    },
    // The template is immutable, so the Job is recreated if Git allows it, and rejected otherwise.
    next: { spec: { template: template(name, "1.1.0", { restartPolicy: "Never" }) } },
    refused: { spec: { completions: -1 } },
    edits: { change: { spec: { backoffLimit: 3 } }, add: ADD_LABEL, remove: ADD_LABEL },
  }),
  Role: ({ name }) => ({
    body: { ...emptyObject("rbac.authorization.k8s.io/v1", "Role", name), rules: [rule("get")] },
    next: { rules: [rule("get", "list")] },
    refused: { rules: [{ apiGroups: [""], resources: ["pods"] }] },
    edits: { change: { rules: [rule("watch")] }, add: ADD_LABEL, remove: { rules: null } },
  }),
  RoleBinding: ({ name, role }) => ({
    body: {
      ...emptyObject("rbac.authorization.k8s.io/v1", "RoleBinding", name),
      roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "Role", name: role || "nobody" },
      subjects: [subject("one")],
    },
    next: { subjects: [subject("one"), subject("two")] },
    refused: { roleRef: { name: "another" } },
    edits: {
      change: { subjects: [subject("mallory")] },
      add: ADD_LABEL,
      remove: { subjects: null },
    },
  }),
  HorizontalPodAutoscaler: ({ name, workload }) => ({
    body: {
      ...emptyObject(AUTOSCALING, "HorizontalPodAutoscaler", name),
      spec: {
        minReplicas: 1,
        maxReplicas: 3,
        scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name: workload || "nobody" },
      },
    },
    next: { spec: { maxReplicas: 4 } },
    refused: { spec: { maxReplicas: 0 } },
    edits: {
      change: { spec: { maxReplicas: 9 } },
      add: { spec: { behavior: { scaleDown: { stabilizationWindowSeconds: 9 } } } },
      remove: { spec: { minReplicas: null } },
    },
  }),
  PodDisruptionBudget: ({ name, workload }) => ({
    body: {
      ...emptyObject("policy/v1", "PodDisruptionBudget", name),
      spec: { minAvailable: 1, selector: { matchLabels: { app: workload || "nobody" } } },
    },
    next: { spec: { minAvailable: 0 } },
    refused: { spec: { maxUnavailable: 1 } },
    edits: { change: { spec: { minAvailable: 9 } }, add: ADD_LABEL, remove: ADD_LABEL },
  }),
  NetworkPolicy: ({ name }) => ({
    body: {
      ...emptyObject("networking.k8s.io/v1", "NetworkPolicy", name),
      spec: { podSelector: { matchLabels: { app: name } }, policyTypes: ["Ingress"] },
    },
    next: { spec: { policyTypes: ["Ingress", "Egress"] } },
    refused: { spec: { policyTypes: ["Sideways"] } },
    edits: {
      change: { spec: { podSelector: { matchLabels: { app: "all" } } } },
      add: { spec: { ingress: [{}] } },
      remove: { spec: { podSelector: { matchLabels: null } } },
    },
  }),
  Elasticsearch: ({ name }) => elasticTemplate("Elasticsearch", name, {}),
  Kibana: ({ name, elasticsearch }) =>
    elasticTemplate("Kibana", name, { elasticsearchRef: { name: elasticsearch || "nobody" } }),
  /** A kind that is not served. */
  Gadget: ({ name }) => ({
    body: { ...emptyObject("nowhere.example.com/v1", "Gadget", name), spec: { size: 1 } },
    next: { spec: { size: 2 } },
    refused: UNKNOWN_FIELD,
    edits: { change: ADD_LABEL, add: ADD_LABEL, remove: ADD_LABEL },
  }),
} as const satisfies Record<string, (names: ObjectNames) => ObjectTemplate>;

export type TemplateKind = keyof typeof OBJECT_TEMPLATES;

/** An object with only an apiVersion, kind and name. */
export function emptyObject(apiVersion: string, kind: string, name: string): JsonObject {
  return { apiVersion, kind, metadata: { name } };
}

function changeAndRemoveEdits(
  field: string,
  key: string,
  value = "9",
): Omit<ObjectTemplate["edits"], "add"> {
  return { change: { [field]: { [key]: value } }, remove: { [field]: { [key]: null } } };
}

function workloadEdits(): ObjectTemplate["edits"] {
  return {
    change: { spec: { revisionHistoryLimit: 9 } },
    add: { spec: { template: { metadata: { annotations: { theirs: "9" } } } } },
    remove: { spec: { revisionHistoryLimit: null } },
  };
}

function podUsingConfigMap(container: string, name: string): { readonly pod?: JsonObject } {
  if (name === "") return {};
  const envFrom = [{ configMapRef: { name } }];
  return { pod: { containers: [{ name: container, image: "web:1.0.0", envFrom }] } };
}

function rule(...verbs: readonly string[]): JsonObject {
  return { apiGroups: [""], resources: ["pods"], verbs: [...verbs] };
}

function subject(name: string): JsonObject {
  return { apiGroup: "rbac.authorization.k8s.io", kind: "User", name };
}

function elasticTemplate(
  kind: "Elasticsearch" | "Kibana",
  name: string,
  reference: JsonObject,
): ObjectTemplate {
  return {
    body: elasticObject(kind, { name }, { version: "8.19.2", ...reference }),
    next: { spec: { version: "9.1.0" } },
    refused: { spec: { version: 9 } },
    edits: {
      change: { spec: { version: "8.19.1" } },
      add: ADD_LABEL,
      remove: { spec: { version: null } },
    },
  };
}
