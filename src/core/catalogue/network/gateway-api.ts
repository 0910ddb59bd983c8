import type { Integration } from "../schema/integration.ts";

const ROUTE = {
  ready: "all(status.parents, condition(Accepted))",
  progressing: "any(status.parents, !condition(ResolvedRefs))",
  failed: `any(status.parents, condition(PartiallyInvalid) || conditions[type=Accepted].reason in ["NotAllowedByListeners", "NoMatchingListenerHostname", "UnsupportedValue", "IncompatibleFilters"])`,
} as const;

export const GATEWAY_API: Integration = {
  name: "Gateway API",
  sources: ["https://github.com/kubernetes-sigs/gateway-api/tree/HEAD/apis/v1"],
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
    { kind: "HTTPRoute.gateway.networking.k8s.io", ...ROUTE },
    { kind: "GRPCRoute.gateway.networking.k8s.io", ...ROUTE },
    { kind: "TLSRoute.gateway.networking.k8s.io", ...ROUTE },
    { kind: "TCPRoute.gateway.networking.k8s.io", ...ROUTE },
    { kind: "UDPRoute.gateway.networking.k8s.io", ...ROUTE },
  ],
};
