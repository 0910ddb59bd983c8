import type { Integration } from "../schema/integration.ts";

export const OPENTELEMETRY: Integration = {
  name: "OpenTelemetry",
  sources: [
    "https://github.com/open-telemetry/opentelemetry-operator/tree/HEAD/internal/status/collector",
    "https://github.com/open-telemetry/opentelemetry-operator/tree/HEAD/config/crd/bases",
    "https://github.com/open-telemetry/opentelemetry-operator/tree/HEAD/internal/instrumentation/upgrade",
  ],
  health: [
    // The Ready condition means only that the operator wrote the workload, so `ready` checks the
    // pods. `complete` is true for a count such as `3/3`.
    {
      kind: "OpenTelemetryCollector.opentelemetry.io",
      version: { declared: "spec.image", container: "otc-container" },
      ready: `spec.mode == "sidecar" || spec.replicas == 0 || complete(status.scale.statusReplicas)`,
      progressing: "!condition(Ready)",
      failed: `status.conditions[type=Ready].reason == "ReconcileError"`,
    },
    { kind: "Instrumentation.opentelemetry.io", ready: "true" },
    // The status shows only that the operator has written the workload.
    { kind: "TargetAllocator.opentelemetry.io", ready: "exists(status.version)" },
  ],
  secrets: {
    references: [
      {
        kinds: [
          "OpenTelemetryCollector.opentelemetry.io",
          "TargetAllocator.opentelemetry.io",
          "OpAMPBridge.opentelemetry.io",
          "Instrumentation.opentelemetry.io",
        ],
        secrets: [
          "spec.**.secretName",
          "spec.**.secretKeyRef",
          "spec.**.secret",
          "spec.**.*Certificate.*Secret",
          "spec.**.envFrom.secretRef",
        ],
        configMaps: [
          "spec.configmaps[]",
          "spec.**.configMap",
          "spec.exporter.tls.configMapName",
          "spec.**.configMapKeyRef",
          "spec.**.envFrom.configMapRef",
        ],
        // The operator copies labels to its pod templates, so a label with a Secret's uid would
        // restart the pods.
        uidLabel: false,
      },
    ],
  },
  ownership: {
    allow: [
      {
        manager: "manager",
        kinds: ["Instrumentation.opentelemetry.io"],
        paths: [
          "/spec/*/image",
          "/metadata/annotations/instrumentation.opentelemetry.io~1default-*",
        ],
        addsOnly: true,
        reason: "the default images after an upgrade of the operator",
      },
    ],
  },
};
