import type { Integration } from "../schema/integration.ts";

const WHEN_DELETED = "spec.persistentVolumeClaimRetentionPolicy.whenDeleted";

export const KUBERNETES: Integration = {
  name: "Kubernetes",
  sources: [
    "https://kubernetes.io/docs/concepts/workloads/controllers/statefulset/#persistentvolumeclaim-retention",
  ],
  apply: {
    neverRecreate: [
      {
        kind: "StatefulSet.apps",
        unless: `!exists(${WHEN_DELETED}) || ${WHEN_DELETED} != "Delete"`,
        reason: `its PersistentVolumeClaims would be deleted too (${WHEN_DELETED}: Delete)`,
      },
    ],
  },
};
