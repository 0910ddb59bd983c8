import type { Integration } from "../schema/integration.ts";

const STATIC = { ready: "!exists(status.conditions[type=Ready]) || condition(Ready)" } as const;

export const FLUX: Integration = {
  name: "Flux",
  sources: [
    "https://github.com/fluxcd/pkg/blob/HEAD/apis/meta/conditions.go",
    "https://github.com/fluxcd/helm-controller/blob/HEAD/api/v2/condition_types.go",
    "https://github.com/fluxcd/source-controller",
  ],
  health: [
    {
      kind: "HelmRelease.helm.toolkit.fluxcd.io",
      ready: "condition(Ready)",
      failed: `status.conditions[type=Ready].reason in ["InstallFailed", "UpgradeFailed", "TestFailed", "RollbackSucceeded", "RollbackFailed"]`,
    },
    // An OCI repository is never reconciled.
    {
      kind: "HelmRepository.source.toolkit.fluxcd.io",
      ready: `spec.type == "oci" || (condition(Ready) && status.observedGeneration >= metadata.generation)`,
      observedGeneration: "ignored",
    },
    { kind: "Alert.notification.toolkit.fluxcd.io", ...STATIC },
    { kind: "Provider.notification.toolkit.fluxcd.io", ...STATIC },
    { kind: "*.toolkit.fluxcd.io", ready: "condition(Ready)" },
  ],
};
