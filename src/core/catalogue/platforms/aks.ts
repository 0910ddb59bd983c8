import type { Integration } from "../schema/integration.ts";

export const AKS: Integration = {
  name: "Azure Kubernetes Service",
  sources: ["https://github.com/Azure/AKS/issues/1771"],
  ownership: {
    allow: [
      {
        manager: "admissionsenforcer",
        kinds: [
          "MutatingWebhookConfiguration.admissionregistration.k8s.io",
          "ValidatingWebhookConfiguration.admissionregistration.k8s.io",
        ],
        paths: ["/webhooks/*/namespaceSelector"],
        addsOnly: true,
        reason: "it keeps webhooks out of the platform's namespaces",
      },
    ],
  },
};
