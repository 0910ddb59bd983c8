import type { Integration } from "../schema/integration.ts";
import { POD_CONFIG_MAP_FIELDS, POD_SECRET_FIELDS } from "../schema/pod-fields.ts";

/**
 * Health for packages. The Healthy condition is false, with the same reason, both while a package
 * starts and when it has failed. So `failed` checks the message.
 */
const PACKAGE_HEALTH = {
  ready: "condition(Installed) && condition(Healthy)",
  failed: `status.conditions[type=Healthy].message contains "incompatible Crossplane version"`,
} as const;

const PROVIDER_CONFIG_HEALTH = { ready: "true" } as const;

const MANAGED_RESOURCE_HEALTH = {
  progressing: "condition(Synced) && !exists(status.conditions[type=Ready])",
  failed: `condition(Ready) && status.conditions[type=Synced].reason == "ReconcileError"`,
  observedGeneration: "optional",
} as const;

export const CROSSPLANE: Integration = {
  name: "Crossplane",
  sources: [
    "https://github.com/crossplane/crossplane/blob/HEAD/apis/core/v2/condition.go",
    "https://github.com/crossplane/crossplane/blob/HEAD/apis/pkg/v1/conditions.go",
    "https://github.com/crossplane/crossplane/tree/HEAD/cluster/crds",
    "https://github.com/crossplane/crossplane-runtime/blob/HEAD/pkg/meta/meta.go",
    "https://github.com/crossplane/crossplane-runtime/blob/HEAD/pkg/reconciler/managed/api.go",
    "https://github.com/crossplane/crossplane/tree/HEAD/internal/controller/pkg",
    "https://github.com/crossplane-contrib/provider-helm/tree/HEAD/package/crds",
    "https://github.com/crossplane-contrib/provider-upjet-aws/blob/HEAD/examples/rds/v1beta1/instance.yaml",
  ],
  health: [
    { kind: "Provider.pkg.crossplane.io", ...PACKAGE_HEALTH },
    { kind: "Configuration.pkg.crossplane.io", ...PACKAGE_HEALTH },
    { kind: "Function.pkg.crossplane.io", ...PACKAGE_HEALTH },
    { kind: "ProviderConfig.*.crossplane.io", ...PROVIDER_CONFIG_HEALTH },
    { kind: "ProviderConfig.*.upbound.io", ...PROVIDER_CONFIG_HEALTH },
    { kind: "ClusterProviderConfig.*.crossplane.io", ...PROVIDER_CONFIG_HEALTH },
    { kind: "ClusterProviderConfig.*.upbound.io", ...PROVIDER_CONFIG_HEALTH },
    // ReconcileError counts as a failure only once Ready is true. Before that, it can mean an
    // unresolved reference.
    { kind: "*.crossplane.io", ...MANAGED_RESOURCE_HEALTH },
    { kind: "*.upbound.io", ...MANAGED_RESOURCE_HEALTH },
  ],
  associations: [
    ...["Provider.pkg.crossplane.io", "Function.pkg.crossplane.io"].map((kind) => ({
      kind,
      field: "spec.runtimeConfigRef",
      target: "DeploymentRuntimeConfig.pkg.crossplane.io",
      gate: "exists",
      optional: true,
    })),
    ...["aws.upbound.io", "azure.upbound.io", "gcp.upbound.io", "helm.crossplane.io"].map(
      (group) => ({
        kind: `*.${group}`,
        field: "spec.providerConfigRef",
        target: `ProviderConfig.${group}`,
        gate: "exists",
        optional: true,
      }),
    ),
  ],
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
  secrets: {
    references: [
      {
        kinds: ["*.crossplane.io", "*.upbound.io"],
        secrets: [
          "spec.*.secretRef",
          "spec.pipeline[].credentials[].secretRef",
          "spec.forProvider.**.*SecretRef",
          "spec.initProvider.**.*SecretRef",
          "spec.forProvider.**.secretKeyRef",
        ],
        configMaps: ["spec.forProvider.**.configMapKeyRef"],
      },
      // These references resolve in Crossplane's own namespace, assumed to be `crossplane-system`.
      {
        kinds: ["*.pkg.crossplane.io"],
        secrets: [
          "spec.packagePullSecrets[]",
          "spec.**.pullSecretRef",
          "spec.**.key.secretRef",
          ...POD_SECRET_FIELDS,
        ],
        configMaps: POD_CONFIG_MAP_FIELDS,
        namespace: "crossplane-system",
      },
    ],
  },
};
