import type { Integration } from "../schema/integration.ts";

export const OPENTELEMETRY: Integration = {
  name: "OpenTelemetry",
  sources: [
    "https://github.com/open-telemetry/opentelemetry-operator/tree/HEAD/internal/status/collector",
    "https://github.com/open-telemetry/opentelemetry-operator/tree/HEAD/config/crd/bases",
  ],
  health: [
    // Ready says that the workload was written, not that its pods run.
    {
      kind: "OpenTelemetryCollector.opentelemetry.io",
      version: { declared: "spec.image", container: "otc-container" },
      ready: `spec.mode == "sidecar" || spec.replicas == 0 || complete(status.scale.statusReplicas)`,
      progressing: "!condition(Ready)",
      failed: `status.conditions[type=Ready].reason == "ReconcileError"`,
    },
    { kind: "Instrumentation.opentelemetry.io", ready: "true" },
  ],
  secrets: {
    references: [
      // The operator copies labels to its pod templates.
      {
        kinds: [
          "OpenTelemetryCollector.opentelemetry.io",
          "TargetAllocator.opentelemetry.io",
          "OpAMPBridge.opentelemetry.io",
          "Instrumentation.opentelemetry.io",
        ],
        secrets: ["spec.**.secretName", "spec.**.secretKeyRef", "spec.**.envFrom.secretRef"],
        configMaps: [
          "spec.configmaps[]",
          "spec.volumes[].configMap",
          "spec.exporter.tls.configMapName",
          "spec.**.configMapKeyRef",
          "spec.**.envFrom.configMapRef",
        ],
        uidLabel: false,
      },
    ],
  },
};
