import type { Integration } from "../schema/integration.ts";
import { POD_CONFIG_MAP_FIELDS, POD_SECRET_FIELDS } from "../schema/pod-fields.ts";

const EVENTING_HEALTH = { ready: "condition(Ready)" } as const;

export const KNATIVE: Integration = {
  name: "Knative",
  sources: [
    "https://github.com/knative/specs/blob/HEAD/specs/common/error-signalling.md",
    "https://github.com/knative/pkg/blob/HEAD/webhook/resourcesemantics/defaulting/defaulting.go",
    "https://github.com/knative/serving/tree/HEAD/config/core/webhooks",
    "https://github.com/knative/serving/tree/HEAD/config/core/300-resources",
    "https://github.com/knative/eventing/tree/HEAD/config/core/resources",
  ],
  health: [
    // Ready is Unknown during a rollout, so False means failure.
    { kind: "*.serving.knative.dev", ready: "condition(Ready)", failed: "!condition(Ready)" },
    // These have no `failed` rule, because Ready is also False while the broker or sink is
    // starting.
    { kind: "*.eventing.knative.dev", ...EVENTING_HEALTH },
    { kind: "*.messaging.knative.dev", ...EVENTING_HEALTH },
    { kind: "*.sources.knative.dev", ...EVENTING_HEALTH },
    { kind: "*.flows.knative.dev", ...EVENTING_HEALTH },
    { kind: "*.sinks.knative.dev", ...EVENTING_HEALTH },
  ],
  ownership: {
    allow: [
      {
        manager: "webhook",
        kinds: [
          "MutatingWebhookConfiguration.admissionregistration.k8s.io",
          "ValidatingWebhookConfiguration.admissionregistration.k8s.io",
        ],
        paths: [
          "/webhooks/[name=*.knative.dev]/rules",
          "/webhooks/[name=*.knative.dev]/namespaceSelector",
          "/webhooks/[name=*.knative.dev]/objectSelector",
          "/webhooks/[name=*.knative.dev]/clientConfig/service/path",
          "/webhooks/[name=*.knative.dev]/matchPolicy",
          "/webhooks/[name=*.knative.dev]/reinvocationPolicy",
        ],
        // The release manifests have rules and selectors too, which the webhook replaces.
        reason: "its webhooks register themselves",
      },
      {
        manager: "webhook",
        kinds: ["CustomResourceDefinition.apiextensions.k8s.io"],
        paths: ["/spec/conversion/webhook/clientConfig/service/path"],
        addsOnly: true,
        reason: "its webhooks register themselves",
      },
    ],
  },
  associations: [
    {
      kind: "Trigger.eventing.knative.dev",
      field: "spec.broker",
      target: "Broker.eventing.knative.dev",
      gate: "exists",
      optional: true,
    },
    {
      kind: "DomainMapping.serving.knative.dev",
      field: "spec.ref",
      target: "Service.serving.knative.dev",
      gate: "ready",
      optional: true,
    },
  ],
  secrets: {
    references: [
      {
        kinds: ["*.serving.knative.dev"],
        secrets: POD_SECRET_FIELDS,
        configMaps: POD_CONFIG_MAP_FIELDS,
      },
      { kinds: ["Broker.eventing.knative.dev"], configMaps: ["spec.config"], uidLabel: false },
      {
        kinds: ["IntegrationSource.sources.knative.dev", "IntegrationSink.sinks.knative.dev"],
        secrets: ["spec.**.secret.ref"],
        uidLabel: false,
      },
      {
        kinds: ["JobSink.sinks.knative.dev"],
        secrets: POD_SECRET_FIELDS,
        configMaps: POD_CONFIG_MAP_FIELDS,
        uidLabel: false,
      },
    ],
  },
};
