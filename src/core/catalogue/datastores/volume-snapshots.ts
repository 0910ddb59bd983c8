import type { Integration } from "../schema/integration.ts";

const SNAPSHOT_HEALTH = {
  ready: "status.readyToUse",
  failed: "exists(status.error.message)",
} as const;

export const VOLUME_SNAPSHOTS: Integration = {
  name: "Volume snapshots",
  sources: [
    "https://github.com/kubernetes-csi/external-snapshotter/blob/HEAD/client/apis/volumesnapshot/v1/types.go",
    "https://github.com/kubernetes-csi/external-snapshotter/tree/HEAD/pkg/common-controller",
  ],
  health: [
    { kind: "VolumeSnapshot.snapshot.storage.k8s.io", ...SNAPSHOT_HEALTH },
    { kind: "VolumeSnapshotContent.snapshot.storage.k8s.io", ...SNAPSHOT_HEALTH },
  ],
  associations: [
    {
      kind: "VolumeSnapshot.snapshot.storage.k8s.io",
      field: "spec.volumeSnapshotClassName",
      target: "VolumeSnapshotClass.snapshot.storage.k8s.io",
      gate: "exists",
      optional: true,
    },
    // The snapshot reports an error if its VolumeSnapshotContent does not exist yet.
    {
      kind: "VolumeSnapshot.snapshot.storage.k8s.io",
      field: "spec.source.volumeSnapshotContentName",
      target: "VolumeSnapshotContent.snapshot.storage.k8s.io",
      gate: "exists",
      optional: true,
    },
  ],
  ownership: {
    allow: [
      {
        manager: "snapshot-controller",
        kinds: [
          "VolumeSnapshot.snapshot.storage.k8s.io",
          "VolumeSnapshotContent.snapshot.storage.k8s.io",
        ],
        paths: [
          "/spec/volumeSnapshotClassName",
          "/spec/volumeSnapshotRef/uid",
          "/metadata/annotations/snapshot.storage.kubernetes.io~1*",
        ],
        addsOnly: true,
        reason: "the default class, and the binding of a snapshot to its content",
      },
    ],
  },
};
