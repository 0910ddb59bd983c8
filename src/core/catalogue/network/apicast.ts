import type { Integration } from "../schema/integration.ts";

export const APICAST: Integration = {
  name: "APIcast",
  sources: [
    "https://github.com/3scale/apicast-operator/blob/HEAD/controllers/apps/apicast_controller_status.go",
    "https://github.com/3scale/apicast-operator/tree/HEAD/config/crd/bases",
  ],
  health: [
    // The operator spells the reason this way.
    {
      kind: "APIcast.apps.3scale.net",
      ready: "condition(Ready)",
      failed: `status.conditions[type=Ready].reason == "ReconcilliationError"`,
    },
  ],
  secrets: {
    references: [
      {
        kinds: ["APIcast.apps.3scale.net"],
        secrets: [
          "spec.adminPortalCredentialsRef",
          "spec.embeddedConfigurationSecretRef",
          "spec.httpsCertificateSecretRef",
          "spec.caCertificateSecretRef",
          "spec.customPolicies[].secretRef",
          "spec.customEnvironments[].secretRef",
          "spec.openTracing.tracingConfigSecretRef",
          "spec.openTelemetry.tracingConfigSecretRef",
          "spec.exposedHost.tls[].secretName",
        ],
      },
    ],
  },
};
