import type { Integration } from "../schema/integration.ts";

/** The summary condition is Ready in v1beta1, and Available for most kinds in v1beta2. */
const COMMON_HEALTH = {
  ready: "condition(Ready) || (!exists(status.conditions[type=Ready]) && condition(Available))",
  progressing: `condition(RollingOut) || condition(ScalingUp) || condition(ScalingDown) || condition(Paused) || status.updatedReplicas < status.replicas || status.upToDateReplicas < status.replicas || status.phase in ["Pending", "Provisioning", "ScalingUp", "ScalingDown"]`,
  failed: `status.phase == "Failed" || exists(status.failureReason)`,
} as const;

export const CLUSTER_API: Integration = {
  name: "Cluster API",
  sources: ["https://github.com/kubernetes-sigs/cluster-api/tree/HEAD/api/core/v1beta2"],
  health: [
    { kind: "Cluster.cluster.x-k8s.io", ...COMMON_HEALTH },
    { kind: "Machine.cluster.x-k8s.io", ...COMMON_HEALTH },
    { kind: "MachineDeployment.cluster.x-k8s.io", ...COMMON_HEALTH },
    { kind: "MachinePool.cluster.x-k8s.io", ...COMMON_HEALTH },
    { kind: "KubeadmControlPlane.controlplane.cluster.x-k8s.io", ...COMMON_HEALTH },
    { kind: "MachineHealthCheck.cluster.x-k8s.io", ready: "condition(RemediationAllowed)" },
  ],
  associations: [
    {
      kind: "MachineDeployment.cluster.x-k8s.io",
      field: "spec.clusterName",
      target: "Cluster.cluster.x-k8s.io",
      gate: "exists",
      optional: true,
    },
    {
      kind: "Cluster.cluster.x-k8s.io",
      field: "spec.controlPlaneRef",
      target: "KubeadmControlPlane.controlplane.cluster.x-k8s.io",
      gate: "exists",
      optional: true,
    },
  ],
  secrets: {
    references: [
      {
        kinds: ["KubeadmControlPlane.controlplane.cluster.x-k8s.io"],
        secrets: ["spec.kubeadmConfigSpec.**.secret"],
      },
      // Lockstep does not label these with their Secrets' uids, because labels can propagate to
      // machines.
      { kinds: ["*.bootstrap.cluster.x-k8s.io"], secrets: ["spec.**.secret"], uidLabel: false },
      {
        kinds: [
          "Machine.cluster.x-k8s.io",
          "MachineDeployment.cluster.x-k8s.io",
          "MachinePool.cluster.x-k8s.io",
        ],
        secrets: ["spec.**.bootstrap.dataSecretName"],
        uidLabel: false,
      },
      {
        kinds: ["ClusterResourceSet.addons.cluster.x-k8s.io"],
        secrets: ["spec.resources[]"],
        configMaps: ["spec.resources[]"],
      },
    ],
  },
  ownership: {
    allow: [
      {
        manager: "capi-*",
        addsOnly: true,
        reason: "what its controllers apply, such as the references of a topology",
      },
      {
        manager: "*",
        paths: ["/metadata/labels/cluster.x-k8s.io~1cluster-name"],
        addsOnly: true,
        reason: "the Cluster that an object belongs to",
      },
    ],
  },
};
