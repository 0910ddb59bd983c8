import type { Integration } from "../schema/integration.ts";

const EVENTING = { ready: "condition(Ready)" } as const;

export const KNATIVE: Integration = {
  name: "Knative",
  sources: [
    "https://github.com/knative/specs/blob/HEAD/specs/common/error-signalling.md",
    "https://github.com/knative/pkg/blob/HEAD/webhook/resourcesemantics/defaulting/defaulting.go",
  ],
  health: [
    // Ready is Unknown during a rollout.
    { kind: "*.serving.knative.dev", ready: "condition(Ready)", failed: "!condition(Ready)" },
    // These also report False while their broker or sink is starting.
    { kind: "*.eventing.knative.dev", ...EVENTING },
    { kind: "*.messaging.knative.dev", ...EVENTING },
    { kind: "*.sources.knative.dev", ...EVENTING },
    { kind: "*.flows.knative.dev", ...EVENTING },
  ],
  ownership: {
    allow: [
      {
        manager: "webhook",
        kinds: [
          "MutatingWebhookConfiguration.admissionregistration.k8s.io",
          "ValidatingWebhookConfiguration.admissionregistration.k8s.io",
          "CustomResourceDefinition.apiextensions.k8s.io",
        ],
        paths: [
          "/webhooks/[name=*.knative.dev]/rules",
          "/webhooks/[name=*.knative.dev]/namespaceSelector",
          "/webhooks/[name=*.knative.dev]/objectSelector",
          "/webhooks/[name=*.knative.dev]/clientConfig/service/path",
          "/spec/conversion/webhook/clientConfig/service/path",
        ],
        addsOnly: true,
        reason: "its webhooks register themselves",
      },
    ],
  },
};
