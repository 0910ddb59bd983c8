import type { Integration } from "../schema/integration.ts";

const RECONCILED = {
  ready: "condition(ReconcileSucceeded)",
  failed: "condition(ReconcileFailed)",
} as const;

export const KAPP_CONTROLLER: Integration = {
  name: "kapp-controller",
  sources: [
    "https://github.com/carvel-dev/kapp-controller/blob/HEAD/pkg/apis/kappctrl/v1alpha1/status.go",
  ],
  health: [
    { kind: "App.kappctrl.k14s.io", ...RECONCILED },
    { kind: "PackageInstall.packaging.carvel.dev", ...RECONCILED },
    { kind: "PackageRepository.packaging.carvel.dev", ...RECONCILED },
  ],
};
