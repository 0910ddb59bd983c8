import type { Integration } from "../schema/integration.ts";
import { POD_CONFIG_MAP_FIELDS, POD_SECRET_FIELDS } from "../schema/pod-fields.ts";

export const PERCONA: Integration = {
  name: "Percona",
  sources: [
    "https://github.com/percona/percona-xtradb-cluster-operator/tree/HEAD/pkg/apis/pxc/v1",
    "https://github.com/percona/percona-server-mongodb-operator/tree/HEAD/pkg/apis/psmdb/v1",
    "https://github.com/percona/percona-xtradb-cluster-operator/tree/HEAD/deploy",
    "https://github.com/percona/percona-server-mongodb-operator/tree/HEAD/deploy",
    "https://github.com/percona/percona-xtradb-cluster-operator/tree/HEAD/pkg/controller/pxc",
    "https://github.com/percona/percona-server-mongodb-operator/tree/HEAD/pkg/controller/perconaservermongodb",
  ],
  health: [
    { kind: "PerconaServerMongoDB.psmdb.percona.com", version: { declared: "spec.image" } },
    {
      kind: "PerconaXtraDBCluster.pxc.percona.com",
      version: { declared: "spec.pxc.image" },
      ready: `status.state == "ready"`,
      failed: `status.state == "error"`,
    },
    // Backups and restores.
    {
      kind: "*.pxc.percona.com",
      ready: `status.state == "Succeeded"`,
      failed: `status.state == "Failed"`,
    },
    {
      kind: "*.psmdb.percona.com",
      ready: `status.state == "ready"`,
      failed: `status.state in ["error", "rejected"]`,
    },
    {
      kind: "PerconaServerMongoDBClusterSync.psmdb.percona.com",
      ready: `status.state in ["running", "finalized"]`,
      failed: `status.state == "failed"`,
    },
  ],
  associations: [
    {
      kind: "PerconaXtraDBClusterBackup.pxc.percona.com",
      field: "spec.pxcCluster",
      target: "PerconaXtraDBCluster.pxc.percona.com",
      gate: "ready",
      optional: true,
    },
    {
      kind: "PerconaServerMongoDBBackup.psmdb.percona.com",
      field: "spec.clusterName",
      target: "PerconaServerMongoDB.psmdb.percona.com",
      gate: "ready",
      optional: true,
    },
  ],
  secrets: {
    references: [
      {
        kinds: [
          "PerconaXtraDBCluster.pxc.percona.com",
          "PerconaXtraDBClusterRestore.pxc.percona.com",
        ],
        secrets: [
          "spec.secretsName",
          "spec.**.*SecretName",
          "spec.**.*Secret",
          "spec.users[].passwordSecretRef",
        ],
      },
      {
        kinds: [
          "PerconaServerMongoDB.psmdb.percona.com",
          "PerconaServerMongoDBRestore.psmdb.percona.com",
        ],
        secrets: ["spec.secrets.*", "spec.**.*Secret", "spec.users[].passwordSecretRef"],
        configMaps: ["spec.**.configMapRef"],
      },
      {
        kinds: ["*.pxc.percona.com", "*.psmdb.percona.com"],
        secrets: [...POD_SECRET_FIELDS, "spec.**.caBundle", "spec.source.credentialsSecret"],
        configMaps: POD_CONFIG_MAP_FIELDS,
        // This applies only to this entry's fields. References in the entries above get uid labels.
        uidLabel: false,
      },
    ],
  },
  ownership: {
    allow: [
      {
        manager: "percona-*",
        kinds: ["Secret"],
        paths: ["/data/*"],
        addsOnly: true,
        reason: "the generated passwords of system users",
      },
      {
        manager: "percona-*",
        kinds: ["PerconaXtraDBCluster.pxc.percona.com", "PerconaServerMongoDB.psmdb.percona.com"],
        paths: ["/spec/crVersion"],
        addsOnly: true,
        reason: "the operator version that the cluster was created with",
      },
      {
        manager: "percona-*",
        kinds: ["PerconaXtraDBCluster.pxc.percona.com", "PerconaServerMongoDB.psmdb.percona.com"],
        paths: ["/spec/image", "/spec/*/image"],
        reason: "an automatic upgrade under spec.upgradeOptions, which a revert would downgrade",
      },
    ],
  },
  apply: {
    neverRecreate: [
      {
        kind: "PerconaXtraDBCluster.pxc.percona.com",
        unless: `!exists(metadata.finalizers) || !(metadata.finalizers contains "percona.com/delete-pxc-pvc" || metadata.finalizers contains "delete-pxc-pvc")`,
        reason: "its PersistentVolumeClaims would be deleted too",
      },
      {
        kind: "PerconaServerMongoDB.psmdb.percona.com",
        unless: `!exists(metadata.finalizers) || !(metadata.finalizers contains "percona.com/delete-psmdb-pvc" || metadata.finalizers contains "delete-psmdb-pvc")`,
        reason: "its PersistentVolumeClaims would be deleted too",
      },
    ],
  },
};
