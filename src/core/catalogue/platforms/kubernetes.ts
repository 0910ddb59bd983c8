import type { Integration } from "../schema/integration.ts";

const WHEN_DELETED = "spec.persistentVolumeClaimRetentionPolicy.whenDeleted";

export const KUBERNETES: Integration = {
  name: "Kubernetes",
  sources: [
    "https://kubernetes.io/docs/concepts/workloads/controllers/statefulset/#persistentvolumeclaim-retention",
    "https://kubernetes.io/docs/concepts/storage/persistent-volumes/#reclaiming",
  ],
  apply: {
    neverRecreate: [
      {
        kind: "CustomResourceDefinition.apiextensions.k8s.io",
        reason: "all objects of its kind would be deleted too",
      },
      { kind: "Namespace", reason: "everything in it would be deleted too" },
      {
        kind: "PersistentVolume",
        unless: `spec.persistentVolumeReclaimPolicy == "Retain"`,
        reason: "its storage would be deleted too, unless its reclaim policy is Retain",
      },
      {
        kind: "PersistentVolumeClaim",
        unless: `status.phase == "Pending" && !exists(spec.volumeName)`,
        reason: "its volume would be deleted too, unless the reclaim policy is Retain",
      },
      {
        kind: "StatefulSet.apps",
        unless: `!exists(${WHEN_DELETED}) || ${WHEN_DELETED} != "Delete"`,
        reason: `its PersistentVolumeClaims would be deleted too (${WHEN_DELETED}: Delete)`,
      },
    ],
  },
};
