import type { Integration } from "../schema/integration.ts";

const SERVER_KINDS = [
  "Prometheus.monitoring.coreos.com",
  "PrometheusAgent.monitoring.coreos.com",
  "Alertmanager.monitoring.coreos.com",
  "ThanosRuler.monitoring.coreos.com",
];

const SERVER_HEALTH = {
  version: { declared: "spec.version" },
  ready: "condition(Available)",
  progressing: "status.updatedReplicas < status.replicas || status.paused",
  failed: "!condition(Reconciled)",
} as const;

export const PROMETHEUS: Integration = {
  name: "Prometheus operator",
  sources: [
    "https://github.com/prometheus-operator/prometheus-operator/tree/HEAD/pkg/apis/monitoring/v1",
    "https://github.com/prometheus-operator/prometheus-operator/tree/HEAD/example/prometheus-operator-crd",
  ],
  health: [
    ...SERVER_KINDS.map((kind) => ({ kind, ...SERVER_HEALTH })),
    // Monitors, probes and rules count as ready at once, because they have a status only if a
    // feature gate of the operator is on.
    {
      kind: "*.monitoring.coreos.com",
      ready: "true",
      failed: "any(status.bindings, !condition(Accepted))",
    },
  ],
  secrets: {
    references: [
      {
        kinds: [
          ...SERVER_KINDS,
          "ServiceMonitor.monitoring.coreos.com",
          "PodMonitor.monitoring.coreos.com",
          "Probe.monitoring.coreos.com",
          "ScrapeConfig.monitoring.coreos.com",
          "AlertmanagerConfig.monitoring.coreos.com",
        ],
        secrets: [
          "spec.**.secret",
          "spec.**.*Secret",
          "spec.**.basicAuth.*",
          "spec.**.authorization.credentials",
          "spec.**.accessKey",
          "spec.**.secretKey",
          "spec.**.proxyConnectHeader.*",
        ],
        configMaps: ["spec.**.configMap"],
      },
      {
        kinds: SERVER_KINDS,
        secrets: [
          "spec.secrets[]",
          "spec.*Configs",
          "spec.alertmanagersConfig",
          "spec.queryConfig",
          "spec.imagePullSecrets[]",
          "spec.**.tracingConfig",
          "spec.**.objectStorageConfig",
          "spec.**.secretKeyRef",
          "spec.**.envFrom.secretRef",
        ],
        configMaps: [
          "spec.configMaps[]",
          "spec.**.configMapKeyRef",
          "spec.**.envFrom.configMapRef",
        ],
      },
      {
        kinds: ["AlertmanagerConfig.monitoring.coreos.com"],
        secrets: [
          "spec.receivers[].*.apiURL",
          "spec.receivers[].*.apiKey",
          "spec.receivers[].*.routingKey",
          "spec.receivers[].*.serviceKey",
          "spec.receivers[].*.userKey",
          "spec.receivers[].*.token",
          "spec.receivers[].*.tokenID",
          "spec.receivers[].*.botToken",
          "spec.receivers[].*.authPassword",
          "spec.receivers[].*.webhookUrl",
          "spec.receivers[].*.webhookURL",
        ],
      },
      {
        kinds: ["Alertmanager.monitoring.coreos.com"],
        secrets: [
          "spec.alertmanagerConfiguration.global.*ApiKey",
          "spec.alertmanagerConfiguration.global.*ApiUrl",
          "spec.alertmanagerConfiguration.global.*.apiKey",
          "spec.alertmanagerConfiguration.global.*.authPassword",
          "spec.alertmanagerConfiguration.global.*.token",
          "spec.alertmanagerConfiguration.global.*.tokenID",
          "spec.alertmanagerConfiguration.global.*.webhookURL",
        ],
      },
      {
        kinds: ["ScrapeConfig.monitoring.coreos.com"],
        secrets: ["spec.*.tokenRef", "spec.*.password", "spec.*.consumerKey"],
      },
    ],
  },
};
