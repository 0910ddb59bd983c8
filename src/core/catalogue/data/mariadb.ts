import type { Integration } from "../schema/integration.ts";

const TASK = {
  ready: `condition(Complete) || status.conditions[type=Complete].reason in ["CronJobScheduled", "CronJobRunning"]`,
  failed: `status.conditions[type=Complete].reason in ["JobFailed", "SnapshotFailed"]`,
} as const;

export const MARIADB: Integration = {
  name: "MariaDB",
  sources: [
    "https://github.com/mariadb-operator/mariadb-operator/blob/HEAD/api/v1alpha1/condition_types.go",
    "https://github.com/mariadb-operator/mariadb-operator/tree/HEAD/pkg/condition",
  ],
  health: [
    {
      kind: "MariaDB.k8s.mariadb.com",
      ready: "condition(Ready)",
      progressing: "!condition(Updated) || !condition(StorageResized)",
    },
    // Complete is also true for a Job that has failed.
    { kind: "Backup.k8s.mariadb.com", ...TASK },
    { kind: "PhysicalBackup.k8s.mariadb.com", ...TASK },
    { kind: "Restore.k8s.mariadb.com", ...TASK },
    { kind: "SqlJob.k8s.mariadb.com", ...TASK },
  ],
};
