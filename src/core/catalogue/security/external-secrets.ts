import type { Integration } from "../schema/integration.ts";

const STORE = {
  ready: "condition(Ready)",
  failed: `status.conditions[type=Ready].reason == "InvalidStoreConfiguration"`,
} as const;

export const EXTERNAL_SECRETS: Integration = {
  name: "External Secrets",
  sources: ["https://github.com/external-secrets/external-secrets/tree/HEAD/apis/externalsecrets"],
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
};
