import type { Integration } from "../schema/integration.ts";

/**
 * A store has no `failed` rule, because its only error, InvalidProviderConfig, also covers
 * credentials that do not exist yet.
 */
const STORE_HEALTH = { ready: "condition(Ready)" } as const;

export const EXTERNAL_SECRETS: Integration = {
  name: "External Secrets",
  sources: [
    "https://github.com/external-secrets/external-secrets/tree/HEAD/apis/externalsecrets",
    "https://github.com/external-secrets/external-secrets/tree/HEAD/deploy/crds",
    "https://github.com/external-secrets/external-secrets/blob/HEAD/pkg/controllers/externalsecret/externalsecret_controller.go",
    "https://github.com/external-secrets/external-secrets/tree/HEAD/pkg/controllers",
  ],
  health: [
    {
      kind: "ExternalSecret.external-secrets.io",
      ready: "condition(Ready)",
      failed: `status.conditions[type=Ready].reason in ["SecretSyncedError", "ResourceSyncedError"]`,
    },
    {
      kind: "PushSecret.external-secrets.io",
      ready: "condition(Ready)",
      failed: `status.conditions[type=Ready].reason == "Errored"`,
    },
    {
      kind: "ClusterExternalSecret.external-secrets.io",
      ready: "condition(Ready)",
      progressing: "condition(NotReady)",
      failed: "exists(status.failedNamespaces[0])",
    },
    {
      kind: "ClusterPushSecret.external-secrets.io",
      ready: "condition(Ready)",
      failed: "exists(status.failedNamespaces[0])",
    },
    { kind: "SecretStore.external-secrets.io", ...STORE_HEALTH },
    { kind: "ClusterSecretStore.external-secrets.io", ...STORE_HEALTH },
    { kind: "*.generators.external-secrets.io", ready: "true" },
  ],
  associations: [
    {
      kind: "ExternalSecret.external-secrets.io",
      field: "spec.secretStoreRef",
      target: "SecretStore.external-secrets.io",
      gate: "ready",
      optional: true,
    },
    {
      kind: "PushSecret.external-secrets.io",
      field: "spec.secretStoreRefs[]",
      target: "SecretStore.external-secrets.io",
      gate: "ready",
      optional: true,
    },
    ...["spec.data[].sourceRef.storeRef", "spec.dataFrom[].sourceRef.storeRef"].map((field) => ({
      kind: "ExternalSecret.external-secrets.io",
      field,
      target: "SecretStore.external-secrets.io",
      gate: "ready",
      optional: true,
    })),
    {
      kind: "ExternalSecret.external-secrets.io",
      field: "spec.dataFrom[].sourceRef.generatorRef",
      target: "Password.generators.external-secrets.io",
      gate: "exists",
      optional: true,
    },
  ],
  secrets: {
    references: [
      {
        kinds: ["ExternalSecret.external-secrets.io", "PushSecret.external-secrets.io"],
        secrets: ["spec.**.templateFrom[].secret"],
        configMaps: ["spec.**.templateFrom[].configMap"],
      },
      { kinds: ["PushSecret.external-secrets.io"], secrets: ["spec.selector.secret"] },
      {
        kinds: [
          "SecretStore.external-secrets.io",
          "ClusterSecretStore.external-secrets.io",
          "*.generators.external-secrets.io",
        ],
        secrets: [
          "spec.**.*SecretRef",
          "spec.**.*SecretRef.*Id",
          "spec.**.*Secret",
          "spec.**.secretRef",
          "spec.**.secretRef.*Id",
          "spec.**.secretRef.*ID",
          "spec.**.secretRef.*Key",
          "spec.**.secretRef.accessType",
          "spec.**.secretRef.accessTypeParam",
          "spec.**.secretRef.credentials",
          "spec.**.secretRef.fingerprint",
          "spec.**.secretRef.privatekey",
          "spec.**.*Token",
          "spec.**.token",
          "spec.**.*AuthCredentials.*",
          "spec.**.*KeyRef",
          "spec.**.*CertRef",
          "spec.**.authRef",
          "spec.**.userRef",
          "spec.**.passcodeRef",
          "spec.**.roleRef",
          "spec.**.clientCert",
          "spec.**.clientCertificate",
          "spec.**.clientKey",
          "spec.**.privateKey",
          "spec.**.basic.password",
          "spec.**.secret",
          "spec.**.caProvider",
        ],
        configMaps: ["spec.**.caProvider", "spec.**.credConfig"],
      },
    ],
  },
  ownership: {
    allow: [
      {
        manager: "externalsecrets.external-secrets.io/*",
        kinds: ["Secret"],
        addsOnly: true,
        reason: "keys merged into an existing Secret",
      },
      {
        manager: "*",
        kinds: ["Secret"],
        paths: ["/metadata/labels/reconcile.external-secrets.io~1*"],
        addsOnly: true,
        reason: "the label by which it watches a Secret",
      },
    ],
  },
};
