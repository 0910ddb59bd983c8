import type { Integration } from "../schema/integration.ts";

/**
 * Health for backups, restores and SQL jobs. The Complete condition is also true for a failed Job,
 * so `failed` checks its reason. A failed scheduled run has the same reason as a successful one
 * (CronJobScheduled), so only the message identifies it.
 */
const TASK_HEALTH = {
  ready: `condition(Complete) || status.conditions[type=Complete].reason in ["CronJobScheduled", "CronJobRunning"]`,
  failed: `status.conditions[type=Complete].reason in ["JobFailed", "SnapshotFailed"] || any(status.conditions, reason == "CronJobScheduled" && message == "Failed")`,
} as const;

export const MARIADB: Integration = {
  name: "MariaDB",
  sources: [
    "https://github.com/mariadb-operator/mariadb-operator/blob/HEAD/api/v1alpha1/condition_types.go",
    "https://github.com/mariadb-operator/mariadb-operator/tree/HEAD/pkg/condition",
    "https://github.com/mariadb-operator/mariadb-operator/tree/HEAD/config/crd/bases",
    "https://github.com/mariadb-operator/mariadb-operator/tree/HEAD/internal/controller",
  ],
  health: [
    {
      kind: "MariaDB.k8s.mariadb.com",
      version: { declared: "spec.image", container: "mariadb" },
      ready: "condition(Ready)",
      progressing: "!condition(Updated) || !condition(StorageResized)",
      failed: `any(status.conditions, reason in ["InitError", "ScaleOutError", "ReplicaRecoverError", "ReplayBinlogsError"])`,
    },
    { kind: "Backup.k8s.mariadb.com", ...TASK_HEALTH },
    { kind: "PhysicalBackup.k8s.mariadb.com", ...TASK_HEALTH },
    { kind: "Restore.k8s.mariadb.com", ...TASK_HEALTH },
    { kind: "SqlJob.k8s.mariadb.com", ...TASK_HEALTH },
    // These have no `failed` rule, because they also report the reason Failed while they only wait
    // for their MariaDB.
    { kind: "Database.k8s.mariadb.com", ready: "condition(Ready)" },
    { kind: "User.k8s.mariadb.com", ready: "condition(Ready)" },
    { kind: "Grant.k8s.mariadb.com", ready: "condition(Ready)" },
    { kind: "Connection.k8s.mariadb.com", ready: "condition(Ready)" },
    { kind: "PointInTimeRecovery.k8s.mariadb.com", ready: "true" },
  ],
  associations: [
    ...[
      "Database.k8s.mariadb.com",
      "User.k8s.mariadb.com",
      "Grant.k8s.mariadb.com",
      "Connection.k8s.mariadb.com",
      "SqlJob.k8s.mariadb.com",
      "Backup.k8s.mariadb.com",
      "PhysicalBackup.k8s.mariadb.com",
    ].map((kind) => ({
      kind,
      field: "spec.mariaDbRef",
      target: "MariaDB.k8s.mariadb.com",
      gate: "ready",
      optional: true,
    })),
    ...["MaxScale.k8s.mariadb.com", "Restore.k8s.mariadb.com"].map((kind) => ({
      kind,
      field: "spec.mariaDbRef",
      target: "MariaDB.k8s.mariadb.com",
      gate: "exists",
      optional: true,
    })),
  ],
  secrets: {
    references: [
      {
        kinds: [
          "MariaDB.k8s.mariadb.com",
          "ExternalMariaDB.k8s.mariadb.com",
          "PointInTimeRecovery.k8s.mariadb.com",
          "MaxScale.k8s.mariadb.com",
          "User.k8s.mariadb.com",
          "Connection.k8s.mariadb.com",
          "SqlJob.k8s.mariadb.com",
          "Backup.k8s.mariadb.com",
          "PhysicalBackup.k8s.mariadb.com",
          "Restore.k8s.mariadb.com",
        ],
        secrets: [
          "spec.**.*SecretKeyRef",
          "spec.**.*SecretRef",
          "spec.**.storageAccountKey",
          "spec.volumes[].secret",
          "spec.**.secretKeyRef",
          "spec.**.imagePullSecrets[]",
          "spec.**.envFrom.secretRef",
        ],
        configMaps: [
          "spec.*ConfigMapKeyRef",
          "spec.volumes[].configMap",
          "spec.**.configMapKeyRef",
          "spec.**.envFrom.configMapRef",
        ],
      },
    ],
  },
  ownership: {
    allow: [
      {
        manager: "mariadb-operator",
        kinds: ["MariaDB.k8s.mariadb.com"],
        paths: ["/spec/replication/primary/podIndex", "/spec/galera/primary/podIndex"],
        reason: "the primary after a failover",
      },
      {
        manager: "mariadb-operator",
        kinds: ["MariaDB.k8s.mariadb.com", "MaxScale.k8s.mariadb.com"],
        paths: ["/spec"],
        addsOnly: true,
        reason: "defaults, such as the names of generated Secrets",
      },
    ],
  },
  apply: {
    neverRecreate: [
      {
        kind: "MariaDB.k8s.mariadb.com",
        unless: `!exists(spec.storage.pvcRetentionPolicy.whenDeleted) || spec.storage.pvcRetentionPolicy.whenDeleted != "Delete"`,
        reason: "its PersistentVolumeClaims would be deleted too",
      },
    ],
  },
};
