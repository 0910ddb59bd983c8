import type { Integration } from "../schema/integration.ts";

export const ROOK: Integration = {
  name: "Rook",
  sources: [
    "https://github.com/rook/rook/blob/HEAD/pkg/apis/ceph.rook.io/v1/types.go",
    "https://github.com/rook/rook/blob/HEAD/pkg/operator/ceph/controller/conditions.go",
    "https://github.com/rook/rook/blob/HEAD/pkg/operator/k8sutil/status.go",
    "https://github.com/rook/rook/tree/HEAD/deploy/examples",
  ],
  health: [
    {
      kind: "CephCluster.ceph.rook.io",
      version: { declared: "spec.cephVersion.image" },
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
  associations: [
    {
      kind: "CephObjectStoreUser.ceph.rook.io",
      field: "spec.store",
      target: "CephObjectStore.ceph.rook.io",
      gate: "ready",
      optional: true,
    },
    {
      kind: "CephFilesystemSubVolumeGroup.ceph.rook.io",
      field: "spec.filesystemName",
      target: "CephFilesystem.ceph.rook.io",
      gate: "ready",
      optional: true,
    },
    {
      kind: "CephBlockPoolRadosNamespace.ceph.rook.io",
      field: "spec.blockPoolName",
      target: "CephBlockPool.ceph.rook.io",
      gate: "ready",
      optional: true,
    },
  ],
  secrets: {
    references: [
      {
        kinds: ["CephCluster.ceph.rook.io", "CephObjectStore.ceph.rook.io"],
        secrets: ["spec.**.*SecretName"],
      },
      {
        kinds: ["CephObjectStore.ceph.rook.io"],
        secrets: [
          "spec.gateway.sslCertificateRef",
          "spec.gateway.caBundleRef",
          "spec.gateway.rgwConfigFromSecret.*",
        ],
      },
      {
        kinds: [
          "CephBlockPool.ceph.rook.io",
          "CephFilesystem.ceph.rook.io",
          "CephRBDMirror.ceph.rook.io",
          "CephObjectStore.ceph.rook.io",
        ],
        secrets: ["spec.**.peers.secretNames[]"],
      },
      { kinds: ["CephObjectStoreUser.ceph.rook.io"], secrets: ["spec.keys[].*KeyRef"] },
      { kinds: ["CephBucketTopic.ceph.rook.io"], secrets: ["spec.endpoint.kafka.*SecretRef"] },
      {
        kinds: ["CephNFS.ceph.rook.io", "CephObjectStore.ceph.rook.io"],
        secrets: ["spec.**.secret"],
        configMaps: ["spec.**.configMap"],
      },
      { kinds: ["CephNVMeOFGateway.ceph.rook.io"], configMaps: ["spec.configMapRef"] },
    ],
  },
  ownership: {
    allow: [
      {
        manager: "rook",
        kinds: ["ObjectBucketClaim.objectbucket.io"],
        paths: ["/spec/bucketName", "/spec/objectBucketName"],
        addsOnly: true,
        reason: "the name of the provisioned bucket",
      },
    ],
  },
};
