import type { Integration } from "../schema/integration.ts";

/** Health for kinds that may have no Ready condition. Without one, they count as ready. */
const OPTIONAL_READY_HEALTH = {
  ready: "!exists(status.conditions[type=Ready]) || condition(Ready)",
} as const;

export const FLUX: Integration = {
  name: "Flux",
  sources: [
    "https://github.com/fluxcd/pkg/blob/HEAD/apis/meta/conditions.go",
    "https://github.com/fluxcd/helm-controller/blob/HEAD/api/v2/condition_types.go",
    "https://github.com/fluxcd/source-controller",
    "https://github.com/controlplaneio-fluxcd/flux-operator/tree/HEAD/config/data/flux",
  ],
  health: [
    {
      kind: "HelmRelease.helm.toolkit.fluxcd.io",
      ready: "condition(Ready)",
      failed: `status.conditions[type=Ready].reason in ["InstallFailed", "UpgradeFailed", "TestFailed", "RollbackSucceeded", "RollbackFailed", "UninstallFailed"]`,
    },
    // A HelmRepository of type `oci` is never reconciled, so it has no status.
    {
      kind: "HelmRepository.source.toolkit.fluxcd.io",
      ready: `spec.type == "oci" || (condition(Ready) && status.observedGeneration >= metadata.generation)`,
      observedGeneration: "ignored",
    },
    { kind: "Alert.notification.toolkit.fluxcd.io", ...OPTIONAL_READY_HEALTH },
    { kind: "Provider.notification.toolkit.fluxcd.io", ...OPTIONAL_READY_HEALTH },
    { kind: "*.toolkit.fluxcd.io", ready: "condition(Ready)" },
  ],
  associations: [
    {
      kind: "HelmRelease.helm.toolkit.fluxcd.io",
      field: "spec.chart.spec.sourceRef",
      target: "HelmRepository.source.toolkit.fluxcd.io",
      gate: "ready",
      optional: true,
    },
    {
      kind: "HelmRelease.helm.toolkit.fluxcd.io",
      field: "spec.chartRef",
      target: "OCIRepository.source.toolkit.fluxcd.io",
      gate: "ready",
      optional: true,
    },
    {
      kind: "Kustomization.kustomize.toolkit.fluxcd.io",
      field: "spec.sourceRef",
      target: "GitRepository.source.toolkit.fluxcd.io",
      gate: "ready",
      optional: true,
    },
  ],
  secrets: {
    references: [
      {
        kinds: ["HelmRelease.helm.toolkit.fluxcd.io"],
        secrets: [
          "spec.valuesFrom[]",
          "spec.kubeConfig.secretRef",
          "spec.chart.spec.verify.secretRef",
        ],
        configMaps: ["spec.valuesFrom[]", "spec.kubeConfig.configMapRef"],
      },
      {
        kinds: ["Kustomization.kustomize.toolkit.fluxcd.io"],
        secrets: ["spec.postBuild.substituteFrom[]", "spec.*.secretRef"],
        configMaps: ["spec.postBuild.substituteFrom[]", "spec.kubeConfig.configMapRef"],
      },
      {
        kinds: [
          "GitRepository.source.toolkit.fluxcd.io",
          "HelmRepository.source.toolkit.fluxcd.io",
          "OCIRepository.source.toolkit.fluxcd.io",
          "Bucket.source.toolkit.fluxcd.io",
          "HelmChart.source.toolkit.fluxcd.io",
          "Provider.notification.toolkit.fluxcd.io",
          "Receiver.notification.toolkit.fluxcd.io",
          "ImageRepository.image.toolkit.fluxcd.io",
          "ImageUpdateAutomation.image.toolkit.fluxcd.io",
        ],
        secrets: ["spec.**.secretRef", "spec.**.*SecretRef"],
      },
    ],
  },
  ownership: {
    allow: [
      {
        manager: "*",
        paths: ["/metadata/annotations/reconcile.fluxcd.io~1*"],
        addsOnly: true,
        reason: "a request to reconcile",
      },
    ],
  },
};
