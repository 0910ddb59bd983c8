import { stringify } from "yaml";

// One application in three forms. The overlay generates the ConfigMap, and the chart has its checksum.

function deployment(name: string) {
  const container = {
    name,
    image: `registry.example/${name}:1.0.0`,
    args: ["serve", "--workers=2"],
    env: [
      { name: "LEVEL", value: "info" },
      { name: "DB_PASSWORD", valueFrom: { secretKeyRef: { name: "db", key: "password" } } },
      { name: "CACHE_TTL", value: "60" },
    ],
    envFrom: [{ configMapRef: { name: "settings" } }],
    resources: { limits: { memory: "64Mi" } },
    readinessProbe: { httpGet: { path: "/ready", port: 8080 } },
  };
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name, labels: { team: "red", tier: "front" } },
    spec: {
      replicas: 1,
      selector: { matchLabels: { app: name } },
      template: { metadata: { labels: { app: name } }, spec: { containers: [container] } },
    },
  };
}

const SERVICE = {
  apiVersion: "v1",
  kind: "Service",
  metadata: { name: "web" },
  spec: { selector: { app: "web" }, ports: [{ name: "http", port: 80, targetPort: 8080 }] },
};
const PATH = {
  path: "/",
  pathType: "Prefix",
  backend: { service: { name: "web", port: { number: 80 } } },
};
const INGRESS = {
  apiVersion: "networking.k8s.io/v1",
  kind: "Ingress",
  metadata: { name: "web" },
  spec: { rules: [{ host: "shop.example", http: { paths: [PATH] } }] },
};
const SECRET = {
  apiVersion: "v1",
  kind: "Secret",
  metadata: { name: "db" },
  stringData: { password: "the-password-in-git" },
};
const DATA = { colour: "blue", size: "small", "app.conf": "listen 80;\nworkers 2;\n" };
const SETTINGS = {
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name: "settings" },
  data: DATA,
};

function yamlOf(...objects: readonly object[]): string {
  return objects.map((each) => stringify(each)).join("---\n");
}

const OBJECTS = yamlOf(deployment("web"), deployment("worker"), SERVICE, INGRESS, SECRET);

function valuesOf(name: string) {
  const { metadata, spec } = deployment(name);
  const { image, args, env, resources, readinessProbe } = spec.template.spec.containers[0];
  const empty = { podAnnotations: {}, initContainers: [], volumes: [], volumeMounts: [] };
  const { labels } = metadata;
  return { replicas: 1, labels, image, args, env, resources, readinessProbe, ...empty };
}

const WORKLOADS = `{{- range $name := list "web" "worker" }}{{ with index $.Values $name }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{ toJson .labels }}
spec:
  replicas: {{ .replicas }}
  selector: { matchLabels: { app: {{ $name }} } }
  template:
    metadata:
      labels: { app: {{ $name }} }
      annotations:
        checksum/config: {{ toJson $.Values.settings | sha256sum }}
        {{- with .podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- with .initContainers }}
      initContainers: {{ toJson . }}
      {{- end }}
      {{- with .volumes }}
      volumes: {{ toJson . }}
      {{- end }}
      containers:
        - name: {{ $name }}
          image: {{ .image }}
          args: {{ toJson .args }}
          env: {{ toJson .env }}
          envFrom: [{ configMapRef: { name: settings } }]
          resources: {{ toJson .resources }}
          {{- with .readinessProbe }}
          readinessProbe: {{ toJson . }}
          {{- end }}
          {{- with .volumeMounts }}
          volumeMounts: {{ toJson . }}
          {{- end }}
{{- end }}{{ end }}
`;

const NETWORK = `apiVersion: v1
kind: Service
metadata: { name: web }
spec:
  selector: { app: web }
  ports: {{ toJson .Values.service.ports }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: { name: web }
spec:
  rules:
    - host: {{ .Values.ingress.host }}
      http:
        paths:
          {{- range .Values.ingress.paths }}
          - { path: {{ .path }}, pathType: Prefix, backend: { service: { name: web, port: { number: 80 } } } }
          {{- end }}
`;

export const SHOP_SOURCES = {
  "plain files": { "shop.yaml": OBJECTS, "settings.yaml": yamlOf(SETTINGS) },
  "an overlay": {
    "base/kustomization.yaml": "resources: [shop.yaml]\n",
    "base/shop.yaml": OBJECTS,
    "prod/kustomization.yaml": stringify({
      resources: ["../base"],
      configMapGenerator: [
        {
          name: "settings",
          literals: ["colour=blue"],
          envs: ["settings.env"],
          files: ["app.conf"],
        },
      ],
    }),
    "prod/settings.env": "size=small\n",
    "prod/app.conf": DATA["app.conf"],
  },
  "a chart": {
    "chart/Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
    "chart/values.yaml": stringify({
      web: valuesOf("web"),
      worker: valuesOf("worker"),
      settings: DATA,
      service: { ports: SERVICE.spec.ports },
      ingress: { host: "shop.example", paths: [{ path: "/" }] },
    }),
    "chart/templates/workloads.yaml": WORKLOADS,
    "chart/templates/network.yaml": NETWORK,
    "chart/templates/secret.yaml": yamlOf(SECRET),
    "chart/templates/settings.yaml":
      "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: settings }\ndata: {{ toJson .Values.settings }}\n",
  },
};
