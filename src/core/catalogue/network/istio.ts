import type { Integration } from "../schema/integration.ts";

export const ISTIO: Integration = {
  name: "Istio",
  sources: [
    "https://istio.io/docs/reference/config/config-status",
    "https://github.com/istio/api/blob/001ca68fb1a774a8c2e760d0d49d8a9b26598509/operator/v1alpha1/operator.proto",
    "https://github.com/istio/api/tree/HEAD/kubernetes",
    "https://github.com/istio/istio/issues/45204",
  ],
  health: [
    {
      kind: "IstioOperator.install.istio.io",
      ready: `status.status == "HEALTHY"`,
      failed: `status.status == "ERROR"`,
    },
    // Istio writes no status by default, so an object without one is ready. There is no `failed`
    // rule, because a validation error is often only a reference to an object that is about to be
    // created.
    {
      kind: "*.istio.io",
      ready: `!any(status.validationMessages, level in ["ERROR", "Error"])`,
      progressing: "!condition(Reconciled)",
      observedGeneration: "ignored",
    },
  ],
  secrets: {
    references: [
      {
        kinds: [
          "Gateway.networking.istio.io",
          "DestinationRule.networking.istio.io",
          "Sidecar.networking.istio.io",
        ],
        secrets: [
          "spec.**.tls.credentialName",
          "spec.**.tls.credentialNames[]",
          "spec.**.tls.caCertCredentialName",
        ],
      },
      { kinds: ["*.extensions.istio.io"], secrets: ["spec.**.imagePullSecret"] },
    ],
  },
  ownership: {
    allow: [
      {
        manager: "pilot-discovery",
        kinds: ["ValidatingWebhookConfiguration.admissionregistration.k8s.io"],
        paths: ["/webhooks/*/failurePolicy"],
        reason: "istiod makes its webhook fail closed once it is ready",
      },
    ],
  },
};
