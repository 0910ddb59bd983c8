import type { Integration } from "../schema/integration.ts";

const SNAPSHOT = { ready: "status.readyToUse", failed: "exists(status.error.message)" } as const;

export const VOLUME_SNAPSHOTS: Integration = {
  name: "Volume snapshots",
  sources: [
    "https://github.com/kubernetes-csi/external-snapshotter/blob/HEAD/client/apis/volumesnapshot/v1/types.go",
  ],
  health: [
    { kind: "VolumeSnapshot.snapshot.storage.k8s.io", ...SNAPSHOT },
    { kind: "VolumeSnapshotContent.snapshot.storage.k8s.io", ...SNAPSHOT },
  ],
  associations: [
    {
      kind: "VolumeSnapshot.snapshot.storage.k8s.io",
      field: "spec.volumeSnapshotClassName",
      target: "VolumeSnapshotClass.snapshot.storage.k8s.io",
      gate: "exists",
      optional: true,
    },
  ],
};
