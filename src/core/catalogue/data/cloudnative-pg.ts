import type { Integration } from "../schema/integration.ts";

const DECLARED = { ready: "status.applied" } as const;

export const CLOUDNATIVE_PG: Integration = {
  name: "CloudNativePG",
  sources: [
    "https://github.com/cloudnative-pg/cloudnative-pg/tree/HEAD/api/v1",
    "https://github.com/cloudnative-pg/cloudnative-pg/blob/HEAD/pkg/reconciler/hibernation/status.go",
  ],
  health: [
    {
      kind: "Cluster.postgresql.cnpg.io",
      ready: "condition(Ready)",
      progressing: `status.phase != "Cluster in healthy state" || status.readyInstances < spec.instances || condition("cnpg.io/hibernation")`,
      failed: `status.phase in ["Cluster is unrecoverable and needs manual intervention", "Cluster has incomplete or invalid image catalog", "Invalid cluster definition"]`,
    },
    {
      kind: "Backup.postgresql.cnpg.io",
      ready: `status.phase == "completed"`,
      failed: `status.phase in ["failed", "walArchivingFailing", "invalid backup definition"]`,
    },
    { kind: "ScheduledBackup.postgresql.cnpg.io", ready: "true" },
    {
      kind: "Pooler.postgresql.cnpg.io",
      ready: "status.instances >= spec.instances || spec.instances == 0",
      progressing: `status.phase != "active"`,
      failed: `status.phase == "failed"`,
    },
    { kind: "Database.postgresql.cnpg.io", ...DECLARED },
    { kind: "Publication.postgresql.cnpg.io", ...DECLARED },
    { kind: "Subscription.postgresql.cnpg.io", ...DECLARED },
  ],
};
