import type { Integration } from "../schema/integration.ts";

const KINDS = [
  "App.kappctrl.k14s.io",
  "PackageInstall.packaging.carvel.dev",
  "PackageRepository.packaging.carvel.dev",
];

const RECONCILE_HEALTH = {
  ready: "condition(ReconcileSucceeded)",
  failed: "condition(ReconcileFailed)",
} as const;

export const KAPP_CONTROLLER: Integration = {
  name: "kapp-controller",
  sources: [
    "https://github.com/carvel-dev/kapp-controller/blob/HEAD/pkg/apis/kappctrl/v1alpha1/status.go",
    "https://github.com/carvel-dev/kapp-controller/tree/HEAD/config",
  ],
  health: KINDS.map((kind) => ({ kind, ...RECONCILE_HEALTH })),
  associations: ["App.kappctrl.k14s.io", "PackageInstall.packaging.carvel.dev"].map((kind) => ({
    kind,
    field: "spec.serviceAccountName",
    target: "ServiceAccount",
    gate: "exists",
    optional: true,
  })),
  secrets: {
    references: [
      {
        kinds: KINDS,
        secrets: ["spec.**.secretRef", "spec.**.*SecretRef"],
        configMaps: ["spec.**.configMapRef"],
      },
    ],
  },
};
