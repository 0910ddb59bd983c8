// Charts with the shape of a platform's published charts, such as kube-prometheus-stack and Kyverno.

import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { crdText, sentenceOf } from "./generated-crds.ts";

type Files = Readonly<Record<string, string>>;

/**
 * It has CRDs in a subchart's `crds/`, objects of their kinds, three more subcharts and a generated password.
 * The value `prometheusOperator.podAnnotations` changes only its Deployment `<release>-operator`.
 */
export const LARGEST_CHART = "monitoring";
/** It has six small objects, and may be installed many times. */
export const SMALL_CHART = "app";

const MONITORING_GROUP = "monitoring.coreos.com";
/** The size of each CRD in kB. */
const MONITORING_KINDS = {
  Prometheus: 830,
  PrometheusAgent: 700,
  Alertmanager: 620,
  AlertmanagerConfig: 780,
  ThanosRuler: 590,
  ScrapeConfig: 690,
  ServiceMonitor: 75,
  PodMonitor: 75,
  Probe: 70,
  PrometheusRule: 12,
};

/**
 * The files of eight charts, by chart name and path. They depend only on `scale`.
 * @param scale Multiplies the bytes of CRDs, rules and dashboards, but not the number of objects. At 1,
 * the charts render about 13 MB, with 65 CRDs.
 */
export function generateCharts(scale = 1): ReadonlyMap<string, Files> {
  function crds(name: string, count: number, kilobytes: number): readonly string[] {
    // The first two are much larger than the rest, as in the published charts.
    return range(count).map((index) => {
      const share = index < 2 ? 0.2 : 0.6 / (count - 2);
      const bytes = kilobytes * 1000 * share * scale;
      return crdText({ group: `${name}.example.com`, kind: `Kind${index}`, bytes });
    });
  }
  const policyCrds = chart("crds", crdTemplates(crds("policies", 11, 3_350)));
  return new Map(
    Object.entries({
      certificates: {
        ...components("controller", "injector", "webhook"),
        ...crdTemplates(crds("certificates", 6, 1_000)),
      },
      secrets: {
        ...components("controller", "issuer", "webhook"),
        "templates/crds.yaml": crds("secrets", 25, 1_930).join("---\n"),
        "templates/monitor.yaml": ifServed(
          `${MONITORING_GROUP}/v1`,
          serviceMonitor("controller"),
          ".Values.monitor",
        ),
      },
      policies: {
        ...components("admission", "background", "cleanup", "reports"),
        ...below("charts/crds", policyCrds),
        "templates/config.yaml": CONFIG_WITH_LOOKUP,
      },
      ingress: components("controller"),
      rollouts: { ...components("controller"), ...crdTemplates(crds("rollouts", 5, 1_050)) },
      workflows: {
        ...components("controller", "server"),
        ...crdTemplates(crds("workflows", 8, 850)),
      },
      [LARGEST_CHART]: monitoringFiles(scale),
      [SMALL_CHART]: {
        "templates/web.yaml": [account("web"), service("web"), workload("web", 2)].join("---\n"),
        "templates/cache.yaml": [
          `${head("v1", "ConfigMap", "cache")}data:\n  cache.conf: maxmemory 64mb\n`,
          service("cache"),
          workload("cache"),
        ].join("---\n"),
      },
    }).map(([name, files]) => [name, chart(name, files)]),
  );
}

/** Writes each chart of `generateCharts` to a folder of its name. */
export async function writeCharts(folder: string, scale = 1): Promise<void> {
  for (const [name, files] of generateCharts(scale)) {
    for (const [path, text] of Object.entries(files)) {
      await mkdir(dirname(join(folder, name, path)), { recursive: true });
      await writeFile(join(folder, name, path), text);
    }
  }
}

function monitoringFiles(scale: number): Files {
  const crds = Object.entries(MONITORING_KINDS).map(([kind, kilobytes]) => [
    `crds/${kind.toLowerCase()}.yaml`,
    crdText({ group: MONITORING_GROUP, kind, bytes: kilobytes * 1000 * scale }),
  ]);
  const servers = ["Prometheus", "Alertmanager"].map(
    (kind) =>
      `${head(`${MONITORING_GROUP}/v1`, kind, kind.toLowerCase())}spec:\n  replicas: 1\n  version: v3.0.0\n`,
  );
  const targets = range(10).map((index) => `target-${index}`);
  return {
    ...below("charts/crds", chart("crds", Object.fromEntries(crds))),
    ...below(
      "charts/dashboards",
      chart("dashboards", {
        "templates/secret.yaml": PASSWORD,
        "templates/server.yaml": component("dashboards", PASSWORD_CHECKSUM),
      }),
    ),
    ...below("charts/state", chart("state", components("state"))),
    ...below(
      "charts/nodes",
      chart("nodes", {
        "templates/exporter.yaml": workload("nodes")
          .replace("kind: Deployment", "kind: DaemonSet")
          .replace("  replicas: 1\n", ""),
        "templates/monitor.yaml": ifServed(`${MONITORING_GROUP}/v1`, serviceMonitor("nodes")),
      }),
    ),
    "values.yaml": "prometheusOperator:\n  podAnnotations: {}\n",
    "templates/operator.yaml": component(
      "operator",
      "{{- toYaml .Values.prometheusOperator.podAnnotations | nindent 8 }}",
    ),
    "templates/servers.yaml": servers.join("---\n"),
    "templates/targets.yaml": targets
      .flatMap((name) => [service(name), serviceMonitor(name)])
      .join("---\n"),
    ...Object.fromEntries([
      ...range(35).map((index) => [`templates/rules/${index}.yaml`, rules(index, scale)]),
      ...range(30).map((index) => [`templates/dashboards/${index}.yaml`, dashboard(index, scale)]),
    ]),
  };
}

/** Adds what every chart has, and declares the subcharts in `files`. */
function chart(name: string, files: Files): Files {
  const dependencies = Object.keys(files)
    .flatMap((path) => /^charts\/([^/]+)\/Chart\.yaml$/.exec(path)?.[1] ?? [])
    .map((subchart) => ({ name: subchart, version: "1.0.0" }));
  return {
    "Chart.yaml": `apiVersion: v2\nname: ${name}\nversion: 1.0.0\ndependencies: ${JSON.stringify(dependencies)}\n`,
    "values.yaml": "{}\n",
    "templates/_helpers.tpl": `{{- define "labels" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | trunc 63 }}
{{- end }}
`,
    ...files,
  };
}

function below(folder: string, files: Files): Files {
  return Object.fromEntries(
    Object.entries(files).map(([path, text]) => [`${folder}/${path}`, text]),
  );
}

function crdTemplates(crds: readonly string[]): Files {
  const labels = 'metadata:\n  labels: {{- include "labels" . | nindent 4 }}\n';
  return Object.fromEntries(
    crds.map((text, index) => [`templates/crd-${index}.yaml`, text.replace("metadata:\n", labels)]),
  );
}

function head(apiVersion: string, kind: string, name: string): string {
  return `apiVersion: ${apiVersion}
kind: ${kind}
metadata:
  name: {{ .Release.Name }}-${name}
  labels: {{- include "labels" . | nindent 4 }}
`;
}

function ifServed(api: string, text: string, condition = "true"): string {
  return `{{- if and ${condition} (.Capabilities.APIVersions.Has "${api}") }}\n${text}{{- end }}\n`;
}

function components(...names: readonly string[]): Files {
  return Object.fromEntries(names.map((name) => [`templates/${name}.yaml`, component(name)]));
}

/** A controller with its rights. */
function component(name: string, annotations?: string): string {
  const rbac = "rbac.authorization.k8s.io";
  const roles = ["Role", "ClusterRole"].flatMap((kind) => [
    `${head(`${rbac}/v1`, kind, name)}rules:
  - apiGroups: [""]
    resources: [configmaps, events, pods]
    verbs: [get, list, watch]
`,
    `${head(`${rbac}/v1`, `${kind}Binding`, name)}roleRef:
  apiGroup: ${rbac}
  kind: ${kind}
  name: {{ .Release.Name }}-${name}
subjects:
  - kind: ServiceAccount
    name: {{ .Release.Name }}-${name}
    namespace: {{ .Release.Namespace }}
`,
  ]);
  const budget = ifServed(
    "policy/v1/PodDisruptionBudget",
    `${head("policy/v1", "PodDisruptionBudget", name)}spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: {{ .Release.Name }}-${name}
`,
    '(semverCompare ">=1.21-0" .Capabilities.KubeVersion.Version)',
  );
  const objects = [account(name), ...roles, service(name), workload(name, 1, annotations), budget];
  return objects.join("---\n");
}

function account(name: string): string {
  return head("v1", "ServiceAccount", name);
}

function service(name: string): string {
  return `${head("v1", "Service", name)}spec:
  selector:
    app: {{ .Release.Name }}-${name}
  ports:
    - name: http
      port: 8080
`;
}

function serviceMonitor(name: string): string {
  return `${head(`${MONITORING_GROUP}/v1`, "ServiceMonitor", name)}spec:\n  endpoints:\n    - port: http\n`;
}

function workload(name: string, replicas = 1, annotations = "{}"): string {
  return `${head("apps/v1", "Deployment", name)}spec:
  replicas: ${replicas}
  selector:
    matchLabels:
      app: {{ .Release.Name }}-${name}
  template:
    metadata:
      labels:
        app: {{ .Release.Name }}-${name}
        {{- include "labels" . | nindent 8 }}
      annotations: ${annotations}
    spec:
      nodeSelector:
        kubernetes.io/os: linux
      containers:
        - name: main
          image: registry.example/${name}:1.0.0
          args: [--port=8080, "--namespace={{ .Release.Namespace }}"]
          ports:
            - containerPort: 8080
          readinessProbe:
            httpGet:
              path: /ready
              port: 8080
          resources:
            requests:
              cpu: 10m
              memory: 32Mi
`;
}

function rules(file: number, scale: number): string {
  const alerts = range(Math.ceil(12 * scale)).map(
    (index) => `        - alert: Alert${file}x${index}
          expr: |-
            sum by (namespace) (rate(errors_${index}_total{job="{{ .Release.Name }}"}[5m]))
            > 0.05
          for: {{ dig "Alert${index}" "for" "15m" (.Values.rules | default dict) }}
          annotations:
            description: In {{\`{{ $labels.namespace }}\`}} ${sentenceOf(file + index)}
`,
  );
  return `${head(`${MONITORING_GROUP}/v1`, "PrometheusRule", `rules-${file}`)}spec:
  groups:
    - name: group-${file}
      rules:
${alerts.join("")}`;
}

/** Its text has a character above Latin-1, for which V8 stores a whole string at two bytes a character. */
function dashboard(file: number, scale: number): string {
  const panels = range(Math.ceil(80 * scale)).map((id) => ({
    id,
    title: `${sentenceOf(file + id)} — p99`,
    gridPos: { h: 7, w: 12, x: 0, y: 7 * id },
    targets: [{ expr: `sum(rate(requests_${id}_total[5m]))` }],
  }));
  return `${head("v1", "ConfigMap", `dashboard-${file}`)}data:
  dashboard.json: |-
    {{\`${JSON.stringify({ panels })}\`}}
`;
}

const PASSWORD = `{{- $live := lookup "v1" "Secret" .Release.Namespace (printf "%s-admin" .Release.Name) }}
${head("v1", "Secret", "admin")}data:
  password: {{ if $live }}{{ $live.data.password }}{{ else }}{{ randAlphaNum 40 | b64enc }}{{ end }}
`;

const PASSWORD_CHECKSUM = `
        checksum/secret: {{ include (print .Template.BasePath "/secret.yaml") . | sha256sum }}`;

const CONFIG_WITH_LOOKUP = `${head("v1", "ConfigMap", "config")}data:
  hasRegistry: {{ lookup "v1" "Secret" .Release.Namespace "registry" | empty | not | quote }}
`;

function range(length: number): number[] {
  return Array.from({ length }, (_, index) => index);
}
