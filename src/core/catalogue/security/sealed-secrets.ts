import type { Integration } from "../schema/integration.ts";

export const SEALED_SECRETS: Integration = {
  name: "Sealed Secrets",
  sources: [
    "https://github.com/bitnami-labs/sealed-secrets/blob/HEAD/pkg/apis/sealedsecrets/v1alpha1/types.go",
  ],
  health: [
    { kind: "SealedSecret.bitnami.com", ready: "condition(Synced)", failed: "!condition(Synced)" },
  ],
};
