import type { Integration } from "../schema/integration.ts";

const ISSUER = { ready: "condition(Ready)" } as const;

export const CERT_MANAGER: Integration = {
  name: "cert-manager",
  sources: ["https://github.com/cert-manager/cert-manager/tree/HEAD/pkg/apis/certmanager/v1"],
  health: [
    {
      kind: "Certificate.cert-manager.io",
      ready: "condition(Ready)",
      failed: "!condition(Ready) && !condition(Issuing) && exists(status.lastFailureTime)",
    },
    {
      kind: "CertificateRequest.cert-manager.io",
      ready: "condition(Ready)",
      failed: `condition(Denied) || condition(InvalidRequest) || status.conditions[type=Ready].reason == "Failed"`,
    },
    { kind: "Issuer.cert-manager.io", ...ISSUER },
    { kind: "ClusterIssuer.cert-manager.io", ...ISSUER },
  ],
};
