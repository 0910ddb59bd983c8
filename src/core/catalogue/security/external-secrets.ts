import type { Integration } from "../schema/integration.ts";

const STORE = {
  ready: "condition(Ready)",
  failed: `status.conditions[type=Ready].reason == "InvalidStoreConfiguration"`,
} as const;

export const EXTERNAL_SECRETS: Integration = {
  name: "External Secrets",
  sources: [
    "https://github.com/external-secrets/external-secrets/tree/HEAD/apis/externalsecrets",
    "https://github.com/external-secrets/external-secrets/tree/HEAD/deploy/crds",
    "https://github.com/external-secrets/external-secrets/blob/HEAD/pkg/controllers/externalsecret/externalsecret_controller.go",
  ],
  health: [
    {
      kind: "ExternalSecret.external-secrets.io",
      ready: "condition(Ready)",
      failed: `status.conditions[type=Ready].reason == "SecretSyncedError"`,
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
    },
    { kind: "SecretStore.external-secrets.io", ...STORE },
    { kind: "ClusterSecretStore.external-secrets.io", ...STORE },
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
        kinds: ["SecretStore.external-secrets.io", "ClusterSecretStore.external-secrets.io"],
        secrets: [
          "spec.provider.**.*SecretRef",
          "spec.provider.**.*SecretRef.*Id",
          "spec.provider.**.*SecretRef.*Secret",
          "spec.provider.**.secretRef",
          "spec.provider.**.*Token",
        ],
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
