import type { Integration } from "../schema/integration.ts";

const ROUTE_KINDS = ["HTTP", "GRPC", "TLS", "TCP", "UDP"].map(
  (name) => `${name}Route.gateway.networking.k8s.io`,
);

const ROUTE_HEALTH = {
  ready: "all(status.parents, condition(Accepted))",
  progressing: "any(status.parents, !condition(ResolvedRefs) || !condition(Programmed))",
  failed: `any(status.parents, condition(PartiallyInvalid) || conditions[type=Accepted].reason in ["NotAllowedByListeners", "NoMatchingListenerHostname", "UnsupportedValue", "IncompatibleFilters"])`,
} as const;

export const GATEWAY_API: Integration = {
  name: "Gateway API",
  sources: [
    "https://github.com/kubernetes-sigs/gateway-api/tree/HEAD/apis/v1",
    "https://github.com/kubernetes-sigs/gateway-api/tree/HEAD/config/crd/standard",
  ],
  health: [
    {
      kind: "GatewayClass.gateway.networking.k8s.io",
      ready: "condition(Accepted)",
      failed: `!condition(Accepted) && !(status.conditions[type=Accepted].reason in ["Pending", "Waiting"])`,
    },
    {
      kind: "Gateway.gateway.networking.k8s.io",
      ready: "condition(Programmed)",
      progressing:
        "any(status.listeners, !condition(Accepted) || !condition(Programmed) || !condition(ResolvedRefs) || condition(Conflicted))",
      failed: `!condition(Accepted) && status.conditions[type=Accepted].reason != "Pending"`,
    },
    ...ROUTE_KINDS.map((kind) => ({ kind, ...ROUTE_HEALTH })),
    {
      kind: "BackendTLSPolicy.gateway.networking.k8s.io",
      ready: "all(status.ancestors, condition(Accepted))",
      progressing: "any(status.ancestors, !condition(ResolvedRefs))",
      failed: `any(status.ancestors, conditions[type=Accepted].reason in ["Invalid", "Conflicted"])`,
    },
  ],
  associations: [
    {
      kind: "Gateway.gateway.networking.k8s.io",
      field: "spec.gatewayClassName",
      target: "GatewayClass.gateway.networking.k8s.io",
      gate: "exists",
      optional: true,
    },
    ...ROUTE_KINDS.map((kind) => ({
      kind,
      field: "spec.parentRefs[]",
      target: "Gateway.gateway.networking.k8s.io",
      gate: "exists",
      optional: true,
    })),
    ...ROUTE_KINDS.map((kind) => ({
      kind,
      field: "spec.rules[].backendRefs[]",
      target: "Service",
      gate: "exists",
      optional: true,
    })),
  ],
  secrets: {
    references: [
      // Lockstep does not label these with their Secrets' uids, because some implementations copy
      // labels to their pod templates.
      {
        kinds: [
          "Gateway.gateway.networking.k8s.io",
          "ListenerSet.gateway.networking.k8s.io",
          "BackendTLSPolicy.gateway.networking.k8s.io",
        ],
        secrets: [
          "spec.listeners[].tls.certificateRefs[]",
          "spec.tls.backend.clientCertificateRef",
          "spec.**.caCertificateRefs[]",
        ],
        configMaps: ["spec.**.caCertificateRefs[]"],
        uidLabel: false,
      },
    ],
  },
};
