import type { Integration } from "../schema/integration.ts";

export const OLM: Integration = {
  name: "Operator Lifecycle Manager",
  sources: [
    "https://github.com/operator-framework/api/tree/HEAD/pkg/operators",
    "https://github.com/operator-framework/api/tree/HEAD/crds",
  ],
  health: [
    // With manual approval, a pending upgrade does not make the installed version unhealthy.
    {
      kind: "Subscription.operators.coreos.com",
      ready: `exists(status.installedCSV) && (status.state == "AtLatestKnown" || status.conditions[type=InstallPlanPending].reason == "RequiresApproval")`,
      progressing: "condition(ResolutionFailed)",
      failed: `status.state == "UpgradeFailed" || condition(InstallPlanFailed)`,
    },
    {
      kind: "ClusterServiceVersion.operators.coreos.com",
      ready: `status.phase == "Succeeded"`,
      failed: `status.phase == "Failed"`,
    },
    {
      kind: "CatalogSource.operators.coreos.com",
      ready: `status.connectionState.lastObservedState == "READY"`,
      failed: `status.reason == "SpecInvalidError"`,
    },
    {
      kind: "OperatorGroup.operators.coreos.com",
      ready: "exists(status.lastUpdated)",
      progressing: "condition(MultipleOperatorGroup) || condition(OperatorGroupServiceAccount)",
    },
  ],
  secrets: {
    references: [
      {
        kinds: ["CatalogSource.operators.coreos.com"],
        secrets: ["spec.secrets[]"],
        configMaps: ["spec.configMap"],
      },
      {
        kinds: ["Subscription.operators.coreos.com"],
        secrets: [
          "spec.config.volumes[].secret",
          "spec.**.secretKeyRef",
          "spec.**.envFrom.secretRef",
        ],
        configMaps: [
          "spec.config.volumes[].configMap",
          "spec.**.configMapKeyRef",
          "spec.**.envFrom.configMapRef",
        ],
      },
    ],
  },
  ownership: {
    allow: [
      {
        manager: "*",
        paths: [
          "/metadata/labels/olm.operatorgroup.uid~1*",
          "/metadata/labels/operators.coreos.com~1*",
          "/metadata/annotations/olm.providedAPIs",
        ],
        addsOnly: true,
        reason: "membership of an operator or an OperatorGroup",
      },
    ],
  },
};
