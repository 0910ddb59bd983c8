import type { Integration } from "../schema/integration.ts";

/**
 * Health for issuers. Only these reasons count as failures, because the others also occur while a
 * required Secret is still being issued.
 */
const ISSUER_HEALTH = {
  ready: "condition(Ready)",
  failed: `status.conditions[type=Ready].reason in ["InvalidConfig", "InvalidURL", "ErrInvalidKeyPair"]`,
} as const;

const ISSUER_SECRETS = [
  "spec.**.*SecretRef",
  "spec.**.secretRef",
  "spec.**.secretName",
  "spec.venafi.*.credentialsRef",
];

export const CERT_MANAGER: Integration = {
  name: "cert-manager",
  sources: [
    "https://github.com/cert-manager/cert-manager/tree/HEAD/pkg/apis/certmanager/v1",
    "https://github.com/cert-manager/cert-manager/tree/HEAD/deploy/crds",
    "https://github.com/cert-manager/cert-manager/blob/HEAD/pkg/util/useragent.go",
    "https://github.com/cert-manager/cert-manager/tree/HEAD/pkg/issuer",
  ],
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
    { kind: "Issuer.cert-manager.io", ...ISSUER_HEALTH },
    { kind: "ClusterIssuer.cert-manager.io", ...ISSUER_HEALTH },
  ],
  associations: [
    {
      kind: "Certificate.cert-manager.io",
      field: "spec.issuerRef",
      target: "Issuer.cert-manager.io",
      gate: "ready",
      optional: true,
    },
  ],
  secrets: {
    references: [
      { kinds: ["Certificate.cert-manager.io"], secrets: ["spec.keystores.*.passwordSecretRef"] },
      { kinds: ["Issuer.cert-manager.io"], secrets: ISSUER_SECRETS },
      // These references resolve in cert-manager's cluster resource namespace, assumed to be
      // `cert-manager`.
      {
        kinds: ["ClusterIssuer.cert-manager.io"],
        secrets: ISSUER_SECRETS,
        namespace: "cert-manager",
      },
    ],
  },
  ownership: {
    allow: [
      {
        manager: "cert-manager*",
        kinds: ["Secret"],
        addsOnly: true,
        reason: "the issued certificate and its metadata",
      },
      {
        manager: "cert-manager*",
        kinds: ["Ingress.networking.k8s.io"],
        paths: ["/spec/rules"],
        // Only for an Ingress that has this annotation in Git.
        annotation: "acme.cert-manager.io/http01-edit-in-place",
        reason: "the path of an HTTP-01 challenge",
      },
    ],
  },
};
