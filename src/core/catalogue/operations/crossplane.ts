import type { Integration } from "../schema/integration.ts";

const PACKAGE = { ready: "condition(Installed) && condition(Healthy)" } as const;

const PROVIDER_CONFIG = { ready: "true" } as const;

const MANAGED = {
  progressing: "condition(Synced) && !exists(status.conditions[type=Ready])",
  failed: `condition(Ready) && status.conditions[type=Synced].reason == "ReconcileError"`,
  observedGeneration: "optional",
} as const;

export const CROSSPLANE: Integration = {
  name: "Crossplane",
  sources: [
    "https://github.com/crossplane/crossplane-runtime/blob/HEAD/apis/common/v1/condition.go",
    "https://github.com/crossplane/crossplane/blob/HEAD/apis/pkg/v1/conditions.go",
    "https://github.com/crossplane/crossplane/tree/HEAD/cluster/crds",
    "https://github.com/crossplane/crossplane-runtime/blob/HEAD/pkg/meta/meta.go",
    "https://github.com/crossplane/crossplane-runtime/blob/HEAD/pkg/reconciler/managed/api.go",
  ],
  health: [
    { kind: "Provider.pkg.crossplane.io", ...PACKAGE },
    { kind: "Configuration.pkg.crossplane.io", ...PACKAGE },
    { kind: "Function.pkg.crossplane.io", ...PACKAGE },
    { kind: "ProviderConfig.*.crossplane.io", ...PROVIDER_CONFIG },
    { kind: "ProviderConfig.*.upbound.io", ...PROVIDER_CONFIG },
    { kind: "ClusterProviderConfig.*.crossplane.io", ...PROVIDER_CONFIG },
    { kind: "ClusterProviderConfig.*.upbound.io", ...PROVIDER_CONFIG },
    // Before a resource is ready, ReconcileError also stands for a reference that is not resolved yet.
    { kind: "*.crossplane.io", ...MANAGED },
    { kind: "*.upbound.io", ...MANAGED },
  ],
  associations: ["Provider.pkg.crossplane.io", "Function.pkg.crossplane.io"].map((kind) => ({
    kind,
    field: "spec.runtimeConfigRef",
    target: "DeploymentRuntimeConfig.pkg.crossplane.io",
    gate: "exists",
    optional: true,
  })),
  ownership: {
    allow: [
      {
        manager: "*",
        paths: [
          "/metadata/annotations/crossplane.io~1external-*",
          "/metadata/labels/crossplane.io~1composite",
        ],
        addsOnly: true,
        reason: "the only record of the external resource",
      },
      {
        manager: "managed.crossplane.io/*",
        paths: ["/spec"],
        addsOnly: true,
        reason: "resolved references",
      },
      {
        manager: "apiextensions.crossplane.io/*",
        paths: ["/spec"],
        addsOnly: true,
        reason: "references to composed resources",
      },
    ],
  },
};
