import type { Integration } from "../schema/integration.ts";

export const APICAST: Integration = {
  name: "APIcast",
  sources: [
    "https://github.com/3scale/apicast-operator/blob/HEAD/controllers/apps/apicast_controller_status.go",
    "https://github.com/3scale/apicast-operator/tree/HEAD/config/crd/bases",
    "https://github.com/3scale/apicast-operator/blob/HEAD/controllers/apps/apicast_utils.go",
  ],
  health: [
    // "ReconcilliationError" is the operator's own spelling.
    {
      kind: "APIcast.apps.3scale.net",
      version: { declared: "spec.image" },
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
  ownership: {
    allow: [
      {
        manager: "*",
        kinds: ["APIcast.apps.3scale.net"],
        paths: [
          "/metadata/labels/secret.apicast.apps.3scale.net~1*",
          "/metadata/annotations/apicast.apps.3scale.net~1*",
        ],
        addsOnly: true,
        reason: "the watched Secrets and the operator's version",
      },
    ],
  },
};
