import type { Integration } from "../schema/integration.ts";

export const ROOK: Integration = {
  name: "Rook",
  sources: [
    "https://github.com/rook/rook/blob/HEAD/pkg/apis/ceph.rook.io/v1/types.go",
    "https://github.com/rook/rook/blob/HEAD/pkg/operator/ceph/controller/conditions.go",
    "https://github.com/rook/rook/blob/HEAD/pkg/operator/k8sutil/status.go",
  ],
  health: [
    {
      kind: "CephCluster.ceph.rook.io",
      ready: `status.phase in ["Ready", "Connected"] && status.ceph.health in ["HEALTH_OK", "HEALTH_WARN"]`,
      progressing: "condition(Progressing)",
      failed: `status.phase == "Failure" || status.state == "Error"`,
    },
    { kind: "CephCOSIDriver.ceph.rook.io", ready: "true" },
    {
      kind: "*.ceph.rook.io",
      ready: `status.phase in ["Ready", "Connected"]`,
      failed: `status.phase in ["Failure", "Failed", "ReconcileFailed"]`,
      observedGeneration: "optional",
    },
  ],
};
