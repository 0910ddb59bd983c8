import type { Integration } from "../schema/integration.ts";

const SERVER = {
  ready: "condition(Available)",
  progressing: "status.updatedReplicas < status.replicas || status.paused",
  failed: "!condition(Reconciled)",
} as const;

export const PROMETHEUS: Integration = {
  name: "Prometheus operator",
  sources: [
    "https://github.com/prometheus-operator/prometheus-operator/tree/HEAD/pkg/apis/monitoring/v1",
  ],
  health: [
    { kind: "Prometheus.monitoring.coreos.com", ...SERVER },
    { kind: "PrometheusAgent.monitoring.coreos.com", ...SERVER },
    { kind: "Alertmanager.monitoring.coreos.com", ...SERVER },
    { kind: "ThanosRuler.monitoring.coreos.com", ...SERVER },
    // Monitors, probes and rules have a status only behind a feature gate.
    {
      kind: "*.monitoring.coreos.com",
      ready: "true",
      failed: "any(status.bindings, !condition(Accepted))",
    },
  ],
};
