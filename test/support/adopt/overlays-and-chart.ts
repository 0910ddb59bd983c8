const WEB = `apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  labels: { team: red, tier: front }
spec:
  replicas: 1
  selector: { matchLabels: { app: web } }
  template:
    metadata:
      labels: { app: web }
    spec:
      containers:
        - name: web
          image: registry.example:5000/web:1.0.0
          args: [serve, --workers=2]
          env:
            - { name: LEVEL, value: info }
            - { name: REGION, value: north }
          resources:
            limits: { memory: 64Mi }
        - name: proxy
          image: proxy:1.0.0
`;

const SETTINGS =
  "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: settings }\ndata:\n  colour: blue\n  size: small\n";

/** Two overlays of one base. The names in `prod` start with `shop-`. */
export const OVERLAYS = {
  "base/kustomization.yaml": "resources: [web.yaml, settings.yaml]\n",
  "base/web.yaml": WEB,
  "base/settings.yaml": SETTINGS,
  "staging/kustomization.yaml": "resources: [../base]\n",
  "prod/kustomization.yaml": `# Production
namePrefix: shop-
resources:
  - ../base
labels:
  - pairs: { stage: prod }
images:
  - name: proxy
    newTag: 1.1.0 # pinned
patches:
  - path: memory.yaml
`,
  "prod/memory.yaml": `apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  template:
    spec:
      containers:
        - name: web
          resources:
            limits:
              memory: 128Mi # measured
`,
};

/** The same objects as a chart with two environments. */
export const CHART = {
  "chart/Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\nappVersion: 1.0.0\n",
  "chart/values.yaml": `replicaCount: 1
workers: 2
stage: prod
logLevel: info
image: { repository: "registry.example:5000/web", tag: "" }
proxy: { image: "proxy:1.0.0" }
podAnnotations: {}
extraEnv: [{ name: REGION, value: north }]
resources: { limits: { memory: 64Mi } }
settings: { colour: blue, size: small }
`,
  "chart/values-staging.yaml": "stage: staging\n",
  "chart/values-prod.yaml": "# Production\nresources:\n  limits:\n    memory: 128Mi # measured\n",
  "chart/templates/settings.yaml": `apiVersion: v1
kind: ConfigMap
metadata:
  name: shop-settings
  labels: { stage: {{ .Values.stage }} }
data: {{ toJson .Values.settings }}
`,
  "chart/templates/web.yaml": `apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop-web
  labels: { team: red, tier: front, stage: {{ .Values.stage }} }
spec:
  replicas: {{ .Values.replicaCount }}
  selector: { matchLabels: { app: web } }
  template:
    metadata:
      labels: { app: web }
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      containers:
        - name: web
          image: {{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
          args: [serve, --workers={{ .Values.workers }}]
          env:
            - { name: LEVEL, value: {{ quote .Values.logLevel }} }
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          resources: {{ toJson .Values.resources }}
        - name: proxy
          image: {{ .Values.proxy.image }}
`,
};
