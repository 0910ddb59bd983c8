import { stringify } from "yaml";
import { type JsonObject, objectAt } from "../../../src/core/model/object/json.ts";
import { deployment } from "../manifests/kube-manifests.ts";

// Manifests that the tests of drift pull requests edit by hand.

/** One YAML file for each object, by the given names. */
export function yamlFiles(objects: Readonly<Record<string, JsonObject>>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(objects).map(([name, object]) => [`${name}.yaml`, stringify(object)]),
  );
}

/** A Deployment whose only container has these further fields. */
export function withContainer(name: string, fields: JsonObject, metadata: JsonObject = {}) {
  const containers = [{ name: "web", image: "web:1.0.0", ...fields }];
  return deployment(name, { metadata, pod: { containers } });
}

export function containerOf(workload: JsonObject): JsonObject | undefined {
  return objectAt(workload, "spec", "template", "spec", "containers", 0);
}

export function ingress(...paths: readonly string[]): JsonObject {
  const backend = { service: { name: "web", port: { number: 80 } } };
  const http = { paths: paths.map((path) => ({ path, pathType: "Prefix", backend })) };
  return {
    apiVersion: "networking.k8s.io/v1",
    kind: "Ingress",
    metadata: { name: "web" },
    spec: { rules: [{ host: "shop.example", http }] },
  };
}

/** An overlay whose Deployment `web` reads a generated ConfigMap with `LEVEL=info`. */
export const GENERATOR_OVERLAY = {
  "kustomization.yaml": `resources: [web.yaml]
configMapGenerator:
  - name: settings
    literals:
      - LEVEL=info
`,
  ...yamlFiles({
    web: withContainer("web", { envFrom: [{ configMapRef: { name: "settings" } }] }),
  }),
};

/** A chart whose pods restart by a checksum of its ConfigMap. No value sets `BATCH_SIZE`. */
export const CHECKSUM_CHART = {
  "Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
  "values.yaml": "level: info\npodAnnotations: {}\n",
  "templates/settings.yaml": `apiVersion: v1
kind: ConfigMap
metadata: { name: settings }
data:
  LEVEL: {{ .Values.level }}
`,
  "templates/web.yaml": `apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  selector: { matchLabels: { app: web } }
  template:
    metadata:
      labels: { app: web }
      annotations:
        checksum/config: {{ include (print .Template.BasePath "/settings.yaml") . | sha256sum }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      containers:
        - name: web
          image: web:1.0.0
          env: [{ name: BATCH_SIZE, value: "10" }]
          envFrom: [{ configMapRef: { name: settings } }]
`,
};
