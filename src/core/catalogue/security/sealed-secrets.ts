import type { Integration } from "../schema/integration.ts";

export const SEALED_SECRETS: Integration = {
  name: "Sealed Secrets",
  sources: [
    "https://github.com/bitnami-labs/sealed-secrets/blob/HEAD/pkg/apis/sealedsecrets/v1alpha1/types.go",
    "https://github.com/bitnami-labs/sealed-secrets/blob/HEAD/pkg/controller/controller.go",
  ],
  health: [
    { kind: "SealedSecret.bitnami.com", ready: "condition(Synced)", failed: "!condition(Synced)" },
  ],
  ownership: {
    allow: [
      {
        manager: "controller",
        kinds: ["Secret"],
        paths: ["/data", "/metadata/labels", "/metadata/annotations"],
        // If both set a key, the SealedSecret's value replaces the Secret's.
        annotation: "sealedsecrets.bitnami.com/patch",
        reason: "keys patched into an existing Secret",
      },
    ],
  },
  secrets: {
    references: [
      // A SealedSecret depends on the Secret of the same name only if that Secret has the patch
      // annotation. Any other Secret of that name is its output, or is about to be replaced by it.
      {
        kinds: ["SealedSecret.bitnami.com"],
        secrets: ["metadata.name"],
        annotation: "sealedsecrets.bitnami.com/patch",
      },
    ],
  },
};
